// Imports the system's zlib, for HTTP bodies in gzip.
#include <zlib.h>
