import Testing

// Large test targets use these instead of `#expect`, because each macro expansion costs compile
// time.

/// Records an issue with both values unless they are equal.
package func expectEqual<Value: Equatable>(
    _ actual: Value, _ expected: Value, _ context: @autoclosure () -> String = "",
    sourceLocation: SourceLocation = #_sourceLocation
) {
    guard actual != expected else { return }
    let (actual, expected) = ("\(actual)".prefix(4_000), "\(expected)".prefix(4_000))
    Issue.record("expected \(expected), got \(actual) \(context())", sourceLocation: sourceLocation)
}

/// Records an issue with the value unless it is `nil`.
package func expectNil<Value>(
    _ actual: Value?, _ context: @autoclosure () -> String = "",
    sourceLocation: SourceLocation = #_sourceLocation
) {
    guard let text = actual.map({ "\($0)".prefix(4_000) }) else { return }
    Issue.record("expected nil, got \(text) \(context())", sourceLocation: sourceLocation)
}

/// Records an issue unless a condition holds.
package func expectTrue(
    _ condition: Bool, _ context: @autoclosure () -> String = "",
    sourceLocation: SourceLocation = #_sourceLocation
) {
    if !condition { Issue.record("expected true \(context())", sourceLocation: sourceLocation) }
}
