import Glibc

/// Returns the system's message for an error number, followed by the number.
func errnoDescription(_ errno: Int32) -> String {
    "\(String(cString: strerror(errno))) (errno \(errno))"
}
