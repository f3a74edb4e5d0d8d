#pragma once

/// Reads a picture from standard input and writes a small one, as WebP, to standard output: upright, without metadata,
/// at most 256 pixels long and 12 KB large.
///
/// Ends the process: with 0 if it did, with 1 if the input is no picture that can be read within the limits, and with 3
/// if this machine has no libgd or can't take the process's rights away. It gives them up before it reads the first
/// byte, because libraries that decode pictures have faults.
_Noreturn void holdfast_thumbnail_process(void);
