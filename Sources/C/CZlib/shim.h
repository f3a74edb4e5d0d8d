// Imports the system's zlib, for gzip compression of HTTP responses.
#include <zlib.h>
