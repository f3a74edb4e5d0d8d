#pragma once

/// A file of the web page, as browsers receive it.
struct PageFile {
    /// Below `/ui/`.
    const char *path;
    /// UTF-8, with a null byte at the end.
    const unsigned char *text;
};

/// All files. The one behind the last has no path.
const struct PageFile *pageFiles(void);
