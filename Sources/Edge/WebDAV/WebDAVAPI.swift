// WebDAV serves drives over WebDAV (RFC 4918, classes 1 and 2) at `/dav`.
//
// Start with `WebDAVAPI`, which routes each HTTP method to `FileMethods`, `PropertyMethods`,
// `CopyMoveMethods` or `LockMethods`. `DAVRequest` and `DAVPath` resolve URLs to items, and
// `ClientQuirks` holds the workarounds for particular clients. `NextcloudAPI` reuses these methods
// below `/remote.php` and extends them through `SyncDevice`.

import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// The WebDAV API of an edge.
package struct WebDAVAPI: EdgeAPI {
    package let gateway: Gateway
    private let mounts: Mounts
    private let selections = SelectionCache()
    package var users: UserAuthenticator { self.gateway.users }

    private static let prefix = Array(DAVPath.drivesPrefix.utf8)

    package init(_ gateway: Gateway, mounts: Mounts) {
        (self.gateway, self.mounts) = (gateway, mounts)
    }

    package static func handles(_ head: RequestHead) -> Bool {
        // Windows sends `OPTIONS /` without credentials before it mounts any path of a server.
        let isProbe = head.method == .options && head.path.elementsEqual("/".utf8)
        return (isProbe || head.hasPathPrefix(self.prefix)) && !head.isOnlyForS3
    }

    /// The paths of this API have no `SyncDevice`, which would have to learn of each download.
    package static func classify(_ head: RequestHead) -> RequestClass {
        var requestClass = RequestClass(head, for: Self.self)
        requestClass.isRepeatableForSession = true
        return requestClass
    }

    package func respond(to exchange: APIExchange) async throws -> Download? {
        guard exchange.head.method != .options else {
            await Self.options(exchange)
            return nil
        }
        let request = try await self.authenticate(exchange)
        let segments = try DAVPath.segments(of: exchange.head.path)
        return try await Self.perform(
            request, at: request.locate(segments: segments, isTarget: true))
    }

    /// Authenticates a request by its `Authorization` header. Cookies are ignored, because
    /// browsers also send them with cross-site requests.
    ///
    /// - Throws: Status 401 if the credentials are missing or wrong.
    package func authenticate(_ exchange: APIExchange) async throws -> DAVRequest {
        guard exchange.head.headers.contains("authorization") else { throw DAVProblem.notSignedIn }
        return try await self.authenticate(
            exchange, UserAuthenticator.credentials(of: exchange.head))
    }

    /// Authenticates a request by a username and password, or without them by its bearer token.
    ///
    /// - Throws: Status 401 if they are wrong.
    package func authenticate(
        _ exchange: APIExchange, _ credentials: (name: String, password: String)?
    ) async throws -> DAVRequest {
        do {
            let user: Authorized<SessionUser>
            if let (name, password) = credentials {
                user = try await self.gateway.authorize(
                    name: name, password: password, label: Self.sessionLabel(exchange.head),
                    for: exchange)
            } else {
                user = try await self.gateway.authorizeSession(of: exchange)
            }
            return DAVRequest(exchange, user, self.mounts, self.users.directory, self.selections)
        } catch let denial as Denial {
            throw DAVProblem(DAVProblem.notSignedIn.refusal.because(denial))
        }
    }

    /// Returns the label of the session that a password opens for this client.
    package static func sessionLabel(_ head: RequestHead) -> String {
        (self.labelPrefix + (head.userAgent ?? "unknown client"))
            .prefix(bytes: 120)
    }

    /// Returns whether a password has opened the session, perhaps for another client at the same
    /// address.
    package static func isOpenedByPassword(_ session: UserSession) -> Bool {
        session.label.hasBytePrefix(self.labelPrefix)
    }

    private static let labelPrefix = "WebDAV: "

    // MARK: Methods

    @Memberwise fileprivate struct Route: Sendable {
        @Label("_") let method: Method
        @Label("_") let operation: @Sendable (DAVRequest, DAVPath) async throws -> Void
    }

    /// The methods that send their own responses, unlike `GET` and `HEAD`.
    private static let routes = [
        Route(Method("PROPFIND"), PropertyMethods.find),
        Route(Method("PROPPATCH"), PropertyMethods.patch),
        Route(.put, FileMethods.put),
        Route(.delete, FileMethods.delete),
        Route(Method("MKCOL"), FileMethods.createFolder),
        Route(Method("COPY"), CopyMoveMethods.transfer),
        Route(Method("MOVE"), CopyMoveMethods.transfer),
        Route(Method("LOCK"), LockMethods.lock),
        Route(Method("UNLOCK"), LockMethods.unlock),
    ]

    /// The value of `Allow`. `NextcloudAPI` serves `REPORT` and `SEARCH` on all WebDAV paths.
    private static let allowedMethods =
        (["OPTIONS", "GET", "HEAD"] + Self.routes.map(\.method.description) + ["REPORT", "SEARCH"])
        .joined(separator: ", ")

    /// Returns whether this API implements an HTTP method.
    package static func implements(_ method: Method) -> Bool {
        [.options, .get, .head].contains(method) || self.routes.contains { $0.method == method }
    }

    /// Performs the request's method on `path`, and responds unless it returns a download.
    ///
    /// - Throws: The error to respond with; status 405 if the method isn't implemented.
    package static func perform(_ request: DAVRequest, at path: DAVPath) async throws -> Download? {
        let method = request.head.method
        if method == .get || method == .head { return try await FileMethods.get(request, path) }
        guard let route = self.routes.first(where: { $0.method == method }) else {
            throw DAVProblem(Refusal.methodNotAllowed(but: self.allowedMethods))
        }
        try await route.operation(request, path)
        return nil
    }

    /// Responds to `OPTIONS`, which needs no credentials.
    package static func options(_ exchange: APIExchange) async {
        var headers = exchange.makeHeaders()
        headers.addChecked("DAV", "1, 2")
        headers.addChecked("Allow", self.allowedMethods)
        // Without this header, Microsoft's clients try another protocol first.
        headers.addChecked("MS-Author-Via", "DAV")
        await exchange.respond(.ok, headers)
    }

    // MARK: Errors

    /// Sends an error response with a WebDAV error document.
    package func refuse(_ error: any Error, _ exchange: APIExchange) async {
        let problem = DAVProblem(of: error)
        if problem.status == .unauthorized {
            exchange.extendHeaders {
                $0.addChecked("WWW-Authenticate", "Basic realm=\"holdfast\", charset=\"UTF-8\"")
            }
        }
        await exchange.refuse(problem.refusal, contentType: XMLWriter.contentType) {
            problem.document
        }
    }
}

extension RequestHead {
    /// Returns whether the path is `prefix` or lies below it.
    package func hasPathPrefix(_ prefix: [UInt8]) -> Bool {
        let path = self.path
        return path.starts(with: prefix)
            && (path.count == prefix.count || path[path.startIndex + prefix.count] == 0x2f)
    }

    /// Whether the request is signed for S3 or is a CORS preflight. Such a request addresses a
    /// bucket, even if the bucket is named like a WebDAV path prefix.
    package var isOnlyForS3: Bool {
        let isPresigned = self.query.map(QueryParameter.split)?.contains {
            let name = String(repairing: $0.name).lowercased()
            return name == "x-amz-signature" || name == "signature"
        }
        return isPresigned == true || self.headers.contains("access-control-request-method")
            || self.headers.first("authorization")?.starts(with: "AWS".utf8) == true
    }
}
