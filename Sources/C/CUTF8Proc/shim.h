// Imports the system's utf8proc, for Unicode normalization of file names.
#include <utf8proc.h>
