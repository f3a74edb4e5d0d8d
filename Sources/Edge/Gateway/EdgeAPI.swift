import HTTPSyntax

/// One of the HTTP APIs that share an edge's listeners.
///
/// To add an API, conform to this protocol and add it to the lists in `EdgeNode`. Bucket names
/// have at least three characters, so shorter first path segments can't collide with S3.
package protocol EdgeAPI: Sendable {
    /// The offset in bytes of the bucket name in this API's paths, or `nil` (the default) if the
    /// API serves drives.
    ///
    /// Requests for buckets are subject to the bucket's CORS rules and may have a
    /// `Content-Encoding`.
    static var bucketNameOffset: Int? { get }

    /// Declares the credential of a request that `handles(_:)` accepted, and what its answer
    /// depends on. By default, it is neither public nor reusable.
    static func classify(_ head: RequestHead) -> RequestClass

    /// Returns whether a request belongs to this API. It runs for every request, so keep it cheap.
    static func handles(_ head: RequestHead) -> Bool

    /// Returns whether a request may have a compressed body, which `ExchangeBody` then decodes. By
    /// default, none may.
    static func acceptsCompressedBody(_ head: RequestHead) -> Bool

    /// Serves a request that `handles(_:)` accepted.
    ///
    /// - Returns: The stored content for the router to send, or `nil` if the API has responded.
    /// - Throws: Any error, which the router passes to `refuse`.
    func respond(to exchange: APIExchange) async throws -> Download?

    /// Sends the response for an error, in this API's format. See `Refusal.init(of:)`.
    func refuse(_ error: any Error, _ exchange: APIExchange) async
}

extension EdgeAPI {
    package static func classify(_ head: RequestHead) -> RequestClass {
        RequestClass(head, for: Self.self)
    }

    package static var bucketNameOffset: Int? { nil }

    package static func acceptsCompressedBody(_ head: RequestHead) -> Bool { false }

    /// Returns whether a request belongs to this API, taking its host into account.
    ///
    /// - Parameter hostNamesBucket: If `true`, the whole path is an object key, so only APIs
    ///   without a path prefix of their own apply.
    package static func handles(_ head: RequestHead, hostNamesBucket: Bool) -> Bool {
        (!hostNamesBucket || self.bucketNameOffset == 1) && self.handles(head)
    }
}
