// The cells of a spreadsheet, for the web app's grid.
#pragma once
#include <stdbool.h>

/// Converts a flat OpenDocument spreadsheet that LibreOffice wrote to the JSON of `pages/grid` in
/// openapi.yaml. Call it once, in the sandbox. Returns false on failure.
///
/// `library` is a handle of LibreOffice, which has loaded libxml2.
bool write_grid(void *library, const char *input, const char *output);
