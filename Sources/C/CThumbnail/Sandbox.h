// The seccomp sandbox in which untrusted images are decoded.
#pragma once
#include <stdbool.h>

/// Restricts the process to computation and its open descriptors, and limits its memory and CPU
/// time. Returns false on failure.
bool enter_sandbox(void);
