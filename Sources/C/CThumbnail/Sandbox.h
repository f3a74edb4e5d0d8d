#pragma once
#include <stdbool.h>

/// Leaves the process nothing but its memory, its processor time and its open descriptors, with a limit on each. False
/// if the system refuses.
bool give_up_rights(void);
