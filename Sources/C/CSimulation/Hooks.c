#include "CHooks.h"

#include <stddef.h>

static _Thread_local holdfast_hook_callback current_callback;
static _Thread_local void *current_context;

void holdfast_simulation_set_hooks(holdfast_hook_callback callback, void *context) {
    current_callback = callback;
    current_context = context;
}

static bool ask(uint32_t hook) {
    return current_callback != NULL && current_callback(current_context, hook);
}

extern bool (*holdfast_simulation_hook)(uint32_t hook);

__attribute__((constructor)) static void install(void) { holdfast_simulation_hook = ask; }
