// FilesAPI is the JSON API under `/v1` that the web app, the command line and users' own programs
// call. `ops/reference/openapi.yaml` is its reference. `PresignedTransfers/` is a second API.
//
// Start with `Routes.swift`, which gives each endpoint of APIDocuments its function. `FilesAPI`
// authenticates and routes a request, and passes it to that function as a `FilesRequest`. What it
// returns is the response, and whatever it throws is sent as a problem document.

import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// Serves the files API (`/v1`) and the presigned API.
package struct FilesAPI: EdgeAPI {
    package static let pathPrefix = Array("/v1/".utf8)
    private static let contentPrefix = Array("/v1/content/".utf8)

    package static func handles(_ head: RequestHead) -> Bool {
        head.path.starts(with: Self.pathPrefix) || FilesRoute.isPresignedCall(head)
    }

    package static func classify(_ head: RequestHead) -> RequestClass {
        var requestClass = RequestClass(head, for: Self.self)
        requestClass.isRepeatableForSession = head.path.starts(with: Self.contentPrefix)
        return requestClass
    }

    package static func acceptsCompressedBody(_ head: RequestHead) -> Bool {
        do {
            return try Self.route(head).0.acceptsCompressedBody
        } catch { return false }
    }

    private let gateway: Gateway

    /// Returns whether a web page from another origin may use the session cookie of a request to
    /// this host.
    package typealias SessionSharing =
        @Sendable (_ origin: String, _ isSecure: Bool, _ host: ArraySlice<UInt8>?) -> Bool

    private let mayUseSession: SessionSharing

    package init(_ gateway: Gateway, mayUseSession: @escaping SessionSharing) {
        (self.gateway, self.mayUseSession) = (gateway, mayUseSession)
    }

    package func respond(to exchange: APIExchange) async throws -> Download? {
        if let request = CrossOriginRequest(exchange.head),
            let rule = self.rule(for: request, exchange), rule.allows(request),
            await rule.apply(to: exchange, for: request)
        {
            return nil
        }
        let body = try await self.takeTokenFromBody(of: exchange)
        let caller = try await self.authorize(exchange)
        let (route, captures) = try self.route(exchange, of: caller.holder)
        var request = try FilesRequest(exchange, self.gateway, caller, captures)
        if request.signedIn != nil, let origin = exchange.downloadOrigin() {
            exchange.extendHeaders { $0.addChecked(APIExchange.downloadOriginHeader, origin) }
        }
        request.receivedBody = body
        if route.acceptsCompressedBody { request.timedSince = exchange.loop.now }
        try await request.require(route.audience)
        try request.requireDeclared(by: route)
        try await request.drives.objects.metadata.require(route.version, deadline: request.deadline)
        if let purpose = route.lookup { try await request.resolveFingerprint(for: purpose) }
        do { try await route.operation(request) } catch {
            // A leader refuses an administrator's old session like any other user's.
            if Refusal(of: error) == .notAdministrator {
                try await request.require(.administrators)
            }
            throw error
        }
        return try await route.download?(request)
    }

    private func authorize(_ exchange: APIExchange) async throws -> Authorized<FilesRequest.Caller>
    {
        // A signed URL is the only credential of its request, so all its restrictions apply.
        if SignedURL.isPresent(in: exchange.head.query) {
            return try await self.gateway.authorizeDriveURL(of: exchange).map { .signedURL($0) }
        }
        do {
            return try await self.gateway.authorizeSession(of: exchange, allowsSetup: true)
                .map { .user($0) }
        } catch let denial as Denial {
            return self.gateway.anonymous(exchange).map { .anonymous(denial) }
        }
    }

    /// Returns the request's route, unless its caller may use none like it.
    private func route(
        _ exchange: APIExchange, of caller: FilesRequest.Caller
    ) throws -> (FilesRoute, [String]) {
        switch caller {
        case .signedURL: return try Self.route(exchange.head, hidingOthers: .notSignedIn)
        case .anonymous(let denial):
            // Unauthenticated clients learn only how to sign in.
            let refusal = Refusal.notSignedIn.because(denial)
            let found = try Self.route(exchange.head, hidingOthers: refusal)
            guard found.0.audience == .anyone else { throw refusal }
            // The route needs no credential, so a missing or invalid one is no denial to record.
            exchange.denial = nil
            return found
        case .user(let signedIn):
            let found = try Self.route(exchange.head)
            if signedIn.needsTwoFactor, !found.0.isForSetup { throw Refusal.twoFactorRequired }
            if found.0.audience != .anyone, UserAuthenticator.isFromCookie(exchange.head) {
                try self.checkCookieRequest(exchange)
            }
            return found
        }
    }

    /// Authenticates a call of the presigned API by the `auth_token` in its body. Returns the body
    /// if it was read.
    private func takeTokenFromBody(of exchange: APIExchange) async throws -> [UInt8]? {
        guard FilesRoute.mayHaveTokenInBody(exchange.head) else { return nil }
        let body = try await FilesRequest.jsonBody(
            of: exchange, maxBytes: PresignedOperations.maxBodyBytes)
        let token = try await self.gateway.environment.process(body) {
            try JSONValue.object(FilesRequest.members(of: $0))["auth_token"]
        }
        // Without a token, these calls must not fall back to a cookie.
        guard let token, token != .null else { throw Refusal.notSignedIn }
        try RequestValue.checkLimits(of: token, named: "auth_token")
        guard let token = token.text else {
            throw Refusal.invalid("auth_token", "auth_token must be a string")
        }
        exchange.addBearerToken(token)
        return body
    }

    private static let methods = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"]

    /// Returns the CORS rule for a request, or `nil` if no cross-origin access is allowed.
    private func rule(
        for request: CrossOriginRequest, _ exchange: APIExchange
    ) -> CrossOriginRule? {
        if self.mayUseSession(request.origin, exchange.isSecure, exchange.host) {
            return CrossOriginRule(
                origins: [request.origin], methods: Self.methods, requestHeaders: ["*"],
                exposedHeaders: [
                    "ETag", "Retry-After", "Server-Timing", APIExchange.downloadOriginHeader,
                    PDFPageResponse.countHeader,
                ],
                maxAgeSeconds: 600)
        }
        // A browser adds cookies and Basic credentials by itself. It hides the response from the
        // page, but may cache it, and the page could then ask for it again without credentials.
        let head = exchange.head
        guard !head.headers.contains("cookie"),
            head.hasBearerToken || !head.headers.contains("authorization")
        else { return nil }
        // Otherwise any site could try passwords at a server behind its visitor's firewall.
        guard request.isFromLocalhost || !Self.isForSigningIn(head, method: request.method) else {
            return nil
        }
        // Any other credential is one that the page knows. With "*", the preflight of a request
        // with cookies fails, so `X-Requested-With` still proves that the web app sent it.
        return CrossOriginRule(
            origins: ["*"], methods: Self.methods, requestHeaders: ["*"], exposedHeaders: ["*"],
            maxAgeSeconds: 3_600)
    }

    /// Returns whether a call needs no token, like signing in and resetting a password. The API's
    /// description doesn't count, since it says nothing about the cluster.
    private static func isForSigningIn(_ head: RequestHead, method: String) -> Bool {
        (Self.routes(at: head) ?? []).contains { route, _ in
            route.audience == .anyone && route.method.description == method
                && route.pattern != ["openapi.yaml"]
        }
    }

    /// Returns the routes of a request's path with their captures, or `nil` if it is malformed.
    static func routes(at head: RequestHead) -> [(FilesRoute, [String])]? {
        let (table, prefix) =
            if head.path.starts(with: Self.pathPrefix) {
                (RouteTable.files, Self.pathPrefix.count)
            } else {
                (RouteTable.presigned, FilesRoute.presignedPrefixBytes(of: head.path))
            }
        var path: [String] = []
        for segment in head.path.dropFirst(prefix)
            .split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: true)
        {
            guard let text = PercentCoding.decodeText(segment) else { return nil }
            path.append(text)
        }
        return table.routes(at: path)
    }

    private static func route(
        _ head: RequestHead, hidingOthers refusal: Refusal? = nil
    ) throws -> (FilesRoute, [String]) {
        guard let known = Self.routes(at: head) else {
            throw Refusal.invalid("path", "The URL's path is not percent-encoded UTF-8")
        }
        let found = known.first { $0.0.method == head.method }
        if let found { return found }
        if let refusal { throw refusal }
        guard !known.isEmpty else {
            throw Refusal(.notFound, code: "no-such-endpoint", "The files API has no such endpoint")
        }
        throw Refusal.methodNotAllowed(
            but: known.map { $0.0.method.description }.joined(separator: ", "))
    }

    /// Protects against cross-site request forgery, since browsers add cookies to cross-site
    /// requests.
    private func checkCookieRequest(_ exchange: APIExchange) throws {
        let head = exchange.head
        if head.headers.contains("upgrade") { try self.checkSocket(exchange) }
        // A cross-site request can't set `X-Requested-With` without a preflight.
        let isRead = head.method == .get || head.method == .head
        guard isRead || head.headers.contains("x-requested-with") else {
            throw Refusal(
                .crossSite, code: "forbidden",
                "Write requests that are authenticated by a cookie require the header "
                    + "X-Requested-With", field: "X-Requested-With")
        }
    }

    /// Checks a WebSocket's origin. Browsers let any page open one, and leave this check to the
    /// server.
    private func checkSocket(_ exchange: APIExchange) throws {
        guard let origin = exchange.head.headers.text("origin") else { return }
        guard
            exchange.isOwnOrigin(origin)
                || self.mayUseSession(origin, exchange.isSecure, exchange.host)
        else {
            throw Refusal(
                .crossSite, code: "forbidden",
                "WebSocket connections from \(origin) are not allowed", field: "Origin")
        }
    }

    package func refuse(_ error: any Error, _ exchange: APIExchange) async {
        let refusal = ClusterOperations.explain(
            Refusal(of: error), of: exchange.head, in: self.gateway.cluster)
        if let request = CrossOriginRequest(exchange.head) {
            self.rule(for: request, exchange)?.addMissingHeaders(for: request, to: exchange)
        }
        await exchange.refuse(withProblem: refusal)
    }
}
