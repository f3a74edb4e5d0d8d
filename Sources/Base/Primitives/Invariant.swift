/// Stops the process if a condition that must always hold is false.
///
/// Unlike `precondition`, it keeps its message in release builds. A node in an unexpected state
/// must not continue to write.
@inline(__always)
public func invariant(
    _ holds: @autoclosure () -> Bool, _ message: @autoclosure () -> String,
    file: StaticString = #fileID, line: UInt = #line
) {
    if !holds() { brokenInvariant(message(), file: file, line: line) }
}

/// Stops the process because it has reached code that should be unreachable.
@inline(never)
public func brokenInvariant(
    _ message: String, file: StaticString = #fileID, line: UInt = #line
) -> Never {
    fatalError("broken invariant: \(message)", file: file, line: line)
}
