// Imports the system's ISA-L, for the arithmetic of erasure codes.
#include <isa-l/erasure_code.h>
