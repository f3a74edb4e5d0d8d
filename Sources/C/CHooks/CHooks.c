#include "CHooks.h"

#include <stddef.h>

// Null unless CSimulation is linked. It is hidden, so a shared library can't supply it either.
extern bool holdfast_simulation_hook(uint32_t hook) __attribute__((weak, visibility("hidden")));

bool holdfast_hook_is_on(uint32_t hook) {
    return holdfast_simulation_hook != NULL && holdfast_simulation_hook(hook);
}
