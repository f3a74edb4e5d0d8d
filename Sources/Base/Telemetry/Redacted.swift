/// A wrapper that keeps a key, password or token from being printed, logged or dumped. Every access
/// goes through `secret`, which is easy to search for.
package struct Redacted<Value: Sendable>: Sendable {
    package let secret: Value
    package init(_ secret: Value) { self.secret = secret }
}

extension Redacted: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    package var description: String { "<redacted>" }
    package var debugDescription: String { "<redacted>" }
    /// A mirror without children, so that `dump` shows nothing.
    package var customMirror: Mirror { Mirror(self, children: []) }
}
