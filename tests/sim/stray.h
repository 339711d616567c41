/* SPDX-License-Identifier: ISC */
/*
 * The oracle's part for the pins of rule 6 (doc/design/SYNC.md 2). A record
 * that is added on another target than the source must stay, and nothing else
 * may need an operator. Both depend on what each mux can know: what has
 * happened to the name since that mux last found its copies equal.
 */
#ifndef SIM_STRAY_H
#define SIM_STRAY_H

#include "history.h"

/* Starts a run. */
void stray_reset(void);
/* Notes the names that the muxes have compared. Call it often. */
void stray_note_passes(void);
/* An RRset has been edited by hand. source is the target with the right to
 * edit, or NULL. */
void stray_note_edit(const struct history *h, const struct server *s,
    const struct server *source);
/* A target's zone has lost data or metadata. */
void stray_note_damage(const struct server *s, unsigned zone);
/* The operator is about to resolve a name. */
void stray_note_decision(unsigned zone, unsigned name);
/* A mux is about to change a target's copy of a name into new. Fails the run if
 * that deletes a stray record that must stay. */
void stray_check_write(const struct server *s, unsigned zone, unsigned name,
    const struct zone_node *new);
/* Judges whether a mux may pin a name on a target that has a marker. */
enum verdict stray_judge_pin(unsigned daemon, const struct server *s,
    unsigned zone, unsigned name);

#endif
