#include "CHooks.h"
#include "CSimulation.h"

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

static _Thread_local holdfast_seal_callback seal_callback;
static _Thread_local void *seal_context;

void holdfast_simulation_observe_seals(holdfast_seal_callback callback, void *context) {
    seal_callback = callback;
    seal_context = context;
}

static void observe(const void *key, const void *nonce, const void *tag) {
    if (seal_callback != NULL) seal_callback(seal_context, key, nonce, tag);
}

extern void (*holdfast_seal_observer)(const void *key, const void *nonce, const void *tag);
extern bool (*holdfast_simulation_hook)(uint32_t hook);

__attribute__((constructor)) static void install(void) {
    holdfast_simulation_hook = ask;
    holdfast_seal_observer = observe;
}
