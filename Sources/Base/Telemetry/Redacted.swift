/// A wrapper that keeps a key, password or token from being printed, logged or dumped. Every access
/// goes through `secret`, which is easy to search for.
public struct Redacted<Value: Sendable>: Sendable {
    public let secret: Value
    public init(_ secret: Value) { self.secret = secret }
}

extension Redacted: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    public var description: String { "<redacted>" }
    public var debugDescription: String { "<redacted>" }
    /// A mirror without children, so that `dump` shows nothing.
    public var customMirror: Mirror { Mirror(self, children: []) }
}
