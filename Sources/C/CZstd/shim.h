// Imports the system's zstd, for compression of stored data and HTTP bodies.
#include <zstd.h>
