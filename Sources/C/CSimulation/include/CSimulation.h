// Hooks into the Swift runtime that detect tasks escaping from the simulator's executor, which
// would make a run nondeterministic.
#ifndef HOLDFAST_CSIMULATION_H
#define HOLDFAST_CSIMULATION_H

#include <stdint.h>

// Returns a number that identifies the calling thread among all running threads.
uintptr_t holdfast_simulation_thread(void);

// Mark the start and end of a simulation on the calling thread. In between, jobs that the thread
// enqueues on the global pool, a delayed queue or the main actor are counted.
void holdfast_simulation_enter(void);
void holdfast_simulation_leave(void);

// Returns the number of jobs counted on the calling thread since it last entered a simulation.
uint64_t holdfast_simulation_escaped_jobs(void);

typedef void (*holdfast_seal_callback)(
    void *context, const void *key, const void *nonce, const void *tag);

// Sets the callback that follows each AES-GCM encryption on the calling thread, or clears it.
void holdfast_simulation_observe_seals(holdfast_seal_callback callback, void *context);

#endif
