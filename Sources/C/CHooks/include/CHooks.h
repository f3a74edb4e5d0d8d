// The switch behind `RarePath` and `PlantedBug`. Only CSimulation can turn it on, so it is always
// off in a program that doesn't link CSimulation.
#ifndef HOLDFAST_CHOOKS_H
#define HOLDFAST_CHOOKS_H

#include <stdbool.h>
#include <stdint.h>

// Returns whether the calling thread's simulation turns this hook on for this call.
bool holdfast_hook_is_on(uint32_t hook);

typedef bool (*holdfast_hook_callback)(void *context, uint32_t hook);

// Sets the callback that decides for the calling thread, or clears it. CSimulation defines it.
void holdfast_simulation_set_hooks(holdfast_hook_callback callback, void *context);

#endif
