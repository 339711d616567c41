/* SPDX-License-Identifier: ISC */
/* Constants of the product that the simulator overrides: see sim.am. */
#ifndef SIM_SETTINGS_H
#define SIM_SETTINGS_H

/* Stamps expire within a run. */
#define SYNC_KEEP_MS 60000

/* A worker starts faster. */
#define SLOT_QUERIES_MAX 64

/* FAULT_OVERFLOW makes the queues of hints small. */
#define HANDOFF_QUEUE_SIZE settings_queue_size
extern unsigned settings_queue_size;

#endif
