/* SPDX-License-Identifier: ISC */
/*
 * An operator who resolves the conflicts at pinned names, with the product's
 * "ddns-muxctl sync ZONE --from TARGET --name NAME". The operator knows what
 * each name should have, and chooses the target that is closest to that.
 */
#ifndef SIM_OPERATOR_H
#define SIM_OPERATOR_H

#include <stdbool.h>

/* Runs the simulation until the commands for all pinned names have ended.
 * Returns whether there was a pin. */
bool operator_resolve_pins(void);

#endif
