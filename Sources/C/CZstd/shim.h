// Imports the system's zstd, for compression of stored data.
#include <zstd.h>
