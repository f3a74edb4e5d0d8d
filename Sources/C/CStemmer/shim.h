// Imports the system's libstemmer (Snowball), which reduces words to their stems for search.
#include <libstemmer.h>
