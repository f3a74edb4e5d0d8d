#include "CHooks.h"

#include <stddef.h>

// Only CSimulation sets it. It is hidden, so a shared library can't.
__attribute__((visibility("hidden"))) bool (*holdfast_simulation_hook)(uint32_t hook) = NULL;

bool holdfast_hook_is_on(uint32_t hook) {
    return holdfast_simulation_hook != NULL && holdfast_simulation_hook(hook);
}
