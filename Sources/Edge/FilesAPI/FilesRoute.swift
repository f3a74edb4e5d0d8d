import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// An endpoint of the files API, and the function that serves it.
///
/// A route declares all that a client may say. Any other parameter, field, body or condition is
/// refused before the function runs, so that none is silently ignored.
package struct FilesRoute: Sendable {
    typealias Operation = @Sendable (FilesRequest) async throws -> Void

    package let method: Method
    /// The segments of `Endpoint.pattern`.
    package let pattern: [Substring]
    /// The endpoint's types, which tests compare with `openapi.yaml`.
    package let types: (request: any Sendable.Type, response: any Sendable.Type)
    let audience: Audience
    /// The names of its query parameters, or `nil` if third parties may add their own.
    package let parameters: [String]?
    /// Whether it is a write that honors `FilesRequest.precondition`.
    package let isConditional: Bool
    /// Whether the body may be compressed with zstd or gzip.
    let acceptsCompressedBody: Bool
    /// Whether users may call it before they have set up two-factor authentication, if that is
    /// required.
    let isForSetup: Bool
    /// Set if the path may have a fingerprint in place of the ID.
    let lookup: Fingerprints.Purpose?
    /// The cluster version that it needs. Until the cluster has that, the route gets 501.
    private(set) var version = ClusterVersion.oldestServed
    let operation: Operation
    /// The function that returns the route's stored content, if it has any. It follows `operation`.
    private(set) var download: (@Sendable (FilesRequest) async throws -> Download?)?

    /// Who may call a route. `FilesAPI` checks it before the operation runs.
    enum Audience {
        case anyone
        /// Any session, and signed URLs. Drives enforce the scope.
        case sessions
        /// Sessions with access to all of their user's files, such as those of sync clients.
        case allFiles
        /// Sessions that may manage the account, which excludes sync clients and app passwords.
        case users
        /// Like `users`, but the password must have been entered in the last ten minutes.
        case recentSignIn
        /// Like `recentSignIn`, for administrators. A group's leader checks their commands again.
        case administrators
    }

    /// Creates a route that takes no body, unless its function reads that itself.
    ///
    /// - Parameters:
    ///   - query: The names of its parameters, separated by spaces.
    ///   - status: The status that goes with a document. A `Void` response is always 204.
    ///   - operation: Returns the response. It returns `nil` if it has parked the request, or has
    ///     responded in another way, such as with CSV or with a job. One that returns `Void` must
    ///     not respond itself.
    init<Request, Response>(
        _ endpoint: Endpoint<Request, Response>, for audience: Audience = .sessions,
        query: String? = "", status: Status = .ok, conditional isConditional: Bool = false,
        readsBody: Bool = false, compressed acceptsCompressedBody: Bool = false,
        setup isForSetup: Bool = false, lookup: Fingerprints.Purpose? = nil,
        _ operation: @escaping @Sendable (FilesRequest) async throws -> Response?
    ) {
        invariant(readsBody == (Request.self != Void.self), "a function reads the declared body")
        self.method = endpoint.method
        self.pattern = endpoint.pattern.splitBytes(separator: "/")
        self.types = (Request.self, Response.self)
        self.audience = audience
        self.acceptsCompressedBody = acceptsCompressedBody
        self.isForSetup = isForSetup || audience == .anyone
        self.lookup = lookup
        self.parameters = query?.splitBytes(separator: " ").map(String.init)
        self.isConditional = isConditional
        self.operation = { request in
            if !readsBody { try await request.requireNoBody() }
            guard let response = try await operation(request) else { return }
            let document = (response as? any JSONConvertible)?.json ?? (response as? JSONValue)
            await request.respond(document == nil ? .noContent : status, document)
        }
    }

    /// Creates a route whose function returns stored content.
    init(
        _ endpoint: Endpoint<Void, RawBody>, query: String, lookup: Fingerprints.Purpose,
        _ download: @escaping @Sendable (FilesRequest) async throws -> Download?
    ) {
        self.init(endpoint, for: .sessions, query: query, lookup: lookup) { _ in }
        self.download = download
    }

    /// Creates a route whose function gets the decoded JSON body.
    init<Request: RequestDocument, Response>(
        _ endpoint: Endpoint<Request, Response>, for audience: Audience = .sessions,
        status: Status = .ok, conditional isConditional: Bool = false,
        maxBytes: Int = FilesRequest.defaultMaxBodyBytes, setup isForSetup: Bool = false,
        lookup: Fingerprints.Purpose? = nil,
        _ operation: @escaping @Sendable (FilesRequest, Request) async throws -> Response?
    ) {
        self.init(
            endpoint, for: audience, status: status, conditional: isConditional, readsBody: true,
            setup: isForSetup, lookup: lookup
        ) { request -> Response? in
            try await operation(request, request.document(maxBytes: maxBytes))
        }
    }

    /// Creates a route whose function sends its own response.
    init<Request>(
        _ endpoint: Endpoint<Request, RawBody>, for audience: Audience = .sessions,
        query: String? = "", readsBody: Bool = false, compressed: Bool = false,
        lookup: Fingerprints.Purpose? = nil, _ operation: @escaping Operation
    ) {
        self.init(
            endpoint, for: audience, query: query, status: .ok, readsBody: readsBody,
            compressed: compressed, lookup: lookup
        ) { request -> RawBody? in
            try await operation(request)
            return nil
        }
    }

    /// Returns the route of a feature whose formats a version has introduced.
    func needing(_ version: ClusterVersion) -> Self {
        var route = self
        route.version = version
        return route
    }
}
