// Imports the system's nghttp2, for the framing, header compression and flow control of HTTP/2.
#include <nghttp2/nghttp2.h>
