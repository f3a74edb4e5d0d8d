import HTTPSyntax

/// An operation of the files API. `API` declares them all.
///
/// The server's function takes a `Request` and returns a `Response`, and a client sends the one and
/// gets the other, so neither compiles if they disagree. Each is a document, `Void` for no body, or
/// `RawBody`.
public struct Endpoint<Request: Sendable, Response: Sendable>: Sendable {
    public let method: Method
    /// The path. `{}` stands for one segment, and `{*}` for all remaining ones.
    public let pattern: String

    init(_ method: Method, _ pattern: String) { (self.method, self.pattern) = (method, pattern) }
}

/// Marks a body that has no document type, such as a file. Its sender and receiver code it by hand.
public enum RawBody: Sendable {}
