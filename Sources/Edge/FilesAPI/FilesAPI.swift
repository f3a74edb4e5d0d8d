import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// Answers the files API, `/v1`: JSON for users' own programs, pages and devices. `Routes.swift` lists its
/// operations.
package struct FilesAPI: Sendable {
    package static let pathPrefix = Array("/v1/".utf8)

    /// Whether a request is for this door.
    package static func answers(_ head: RequestHead) -> Bool {
        head.path.starts(with: Self.pathPrefix) || FilesRoute.isReference(head)
    }

    private let drives: DriveAccess
    private let accounts: Accounts
    private let users: UserAuthenticator

    /// Whether pages of another origin may use the session that a request to this host carries.
    package typealias SessionSharing =
        @Sendable (_ origin: String, _ isSecure: Bool, _ host: ArraySlice<UInt8>?) -> Bool

    private let mayUseSession: SessionSharing

    package init(
        drives: DriveAccess, accounts: Accounts, users: UserAuthenticator,
        mayUseSession: @escaping SessionSharing
    ) {
        self.drives = drives
        self.accounts = accounts
        self.users = users
        self.mayUseSession = mayUseSession
    }

    package func respond(to exchange: APIExchange) async {
        if let request = CrossOriginRequest(exchange.head),
            let rule = self.rule(for: request, exchange), rule.allows(request),
            await rule.apply(to: exchange, for: request)
        {
            return
        }
        do throws(Problem) {
            let document = try await Self.takeTokenFromBody(of: exchange)
            let signedIn = try await mappingErrors { () throws(Refusal) in
                try await self.users.user(asking: exchange, deadline: exchange.deadline)
            }
            let (route, captures) = try Self.route(exchange.head, isSignedIn: signedIn != nil)
            var signer: Subject?
            if signedIn == nil, route.audience != .everybody {
                signer = try await self.signer(of: exchange, route, captures)
            }
            if signer == nil, UserAuthenticator.isFromCookie(exchange.head),
                route.audience != .everybody
            {
                try self.checkPage(exchange)
            }
            var request = try FilesRequest(
                exchange, self.drives, self.accounts, self.users, signedIn, signer, captures)
            request.receivedDocument = document
            try await Self.check(request, isFrom: route.audience)
            try await route.operation(request)
        } catch {
            await self.refuse(error, exchange)
        }
    }

    /// Authenticates a textbook call by the `auth_token` in its body. Returns the body if it was read.
    private static func takeTokenFromBody(
        of exchange: APIExchange
    ) async throws(Problem) -> FilesDocument? {
        guard FilesRoute.mayHaveTokenInBody(exchange.head) else { return nil }
        let document = try await FilesRequest.readDocument(
            of: exchange, limitBytes: ReferenceOperations.documentLimitBytes)
        // Without a token, a cookie must not open these calls.
        guard let token = try document.text("auth_token") else { throw .notSignedIn }
        exchange.addBearerToken(token)
        return document
    }

    private static func check(
        _ request: FilesRequest, isFrom audience: FilesRoute.Audience
    ) async throws(Problem) {
        let outOfScope = Problem(
            .forbidden, "forbidden",
            "An app password or a session with a scope can't do this. Sign in with your password")
        switch audience {
        case .everybody, .sessions: return
        case .allFiles:
            // A signed URL has the scope of the session that asked for it.
            guard try request.subject.scope == nil else { throw outOfScope }
        case .users, .recentSignIn:
            guard let session = request.signedIn?.session, session.mayManageAccount else {
                throw outOfScope
            }
            guard audience == .recentSignIn else { return }
            let isRecent = try await mappingErrors { () throws(Refusal) in
                try await request.users.isRecentlyAuthenticated(
                    session, of: request.exchange, deadline: request.exchange.deadline)
            }
            guard isRecent else {
                throw Problem(
                    .forbidden, "reauthentication-required",
                    "Confirm your password to do this, or sign in again")
            }
        }
    }

    private static let uploadsPrefix = Array("/v1/uploads/".utf8)

    /// What a page of another origin may do. Nil: nothing.
    private func rule(
        for request: CrossOriginRequest, _ exchange: APIExchange
    ) -> CrossOriginRule? {
        if self.mayUseSession(request.origin, exchange.request.isSecure, exchange.head.host) {
            return CrossOriginRule(
                origins: [request.origin],
                methods: ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"], requestHeaders: ["*"],
                exposedHeaders: ["Retry-After"], maxAgeSeconds: 600)
        }
        guard exchange.head.path.starts(with: Self.uploadsPrefix) else { return nil }
        // The URLs of chunks are signed, so any page may send them. Ours does when no edge of its host answers. Browsers
        // refuse to send a cookie along where the origin is "*".
        return CrossOriginRule(
            origins: ["*"], methods: ["PUT"], requestHeaders: ["content-type", "x-requested-with"],
            maxAgeSeconds: 3_600)
    }

    /// Authenticates a request by its signed URL. Throws 401 if it has none that is valid.
    private func signer(
        of exchange: APIExchange, _ route: FilesRoute, _ captures: [String]
    ) async throws(Problem) -> Subject {
        let method = exchange.head.method == .head ? Method.get : exchange.head.method
        let session = try await mappingErrors { () throws(DriveError) in
            try await SignedRequests(self.drives).session(
                signing: method.description, String(decoding: exchange.head.target, as: UTF8.self),
                deadline: exchange.deadline
            ) { route.signingDrive(for: captures, user: $0) }
        }
        guard let session else { throw .notSignedIn }
        let signedIn = try await mappingErrors { () throws(Refusal) in
            try await self.users.user(
                withSession: session.token, in: session.user.slot, for: exchange,
                deadline: exchange.deadline)
        }
        guard let signedIn, signedIn.user.name == session.user else { throw .notSignedIn }
        let address = exchange.request.remoteAddress.host
        var subject = signedIn.subject(at: address)
        subject.origin = RequestOrigin(address: address, label: "signed URL")
        return subject
    }

    private static func route(
        _ head: RequestHead, isSignedIn: Bool
    ) throws(Problem) -> (FilesRoute, [String]) {
        let isReference = !head.path.starts(with: Self.pathPrefix)
        let prefix =
            isReference ? FilesRoute.referencePrefixBytes(of: head.path) : Self.pathPrefix.count
        var path: [String] = []
        for segment in head.path.dropFirst(prefix)
            .split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: true)
        {
            guard let text = FilesRequest.text(segment) else {
                throw .invalid("path", "The path of the URL is not percent-encoded UTF-8")
            }
            path.append(text)
        }
        var known = (isReference ? FilesRoute.reference : FilesRoute.all).compactMap { route in
            route.captures(of: path).map { (route, $0) }
        }
        // `trash/restore` is no item of the trash.
        let fewest = known.map(\.1.count).min()
        known.removeAll { $0.1.count != fewest }
        let found = known.first { $0.0.method == head.method }
        if let found { return found }
        // A stranger learns nothing but how to sign in.
        guard isSignedIn else { throw .notSignedIn }
        guard !known.isEmpty else {
            throw Problem(.notFound, "no-such-endpoint", "The files API has no such path")
        }
        var refusal = Refusal(.methodNotAllowed)
        refusal.allowedMethods = known.map { $0.0.method.description }.joined(separator: ", ")
        throw Problem(refusal)
    }

    /// Browsers send cookies with requests that pages of other sites make.
    private func checkPage(_ exchange: APIExchange) throws(Problem) {
        let head = exchange.head
        if head.headers.contains("upgrade") { try self.checkSocket(exchange) }
        // Those pages can't set this field.
        let isRead = head.method == .get || head.method == .head
        guard isRead || head.headers.contains("x-requested-with") else {
            throw Problem(
                .forbidden, "forbidden",
                "Requests that change something with a cookie need the field "
                    + "X-Requested-With", field: "X-Requested-With")
        }
    }

    /// Any page can open a WebSocket and read it: browsers leave this check to the server.
    private func checkSocket(_ exchange: APIExchange) throws(Problem) {
        guard let origin = exchange.head.headers.text("origin") else { return }
        let host = String(decoding: exchange.head.host ?? [], as: UTF8.self)
        let isOwn = origin == "http://\(host)" || origin == "https://\(host)"
        guard
            isOwn
                || self.mayUseSession(origin, exchange.request.isSecure, exchange.head.host)
        else {
            throw Problem(
                .forbidden, "forbidden", "A page of \(origin) can't open this", field: "Origin")
        }
    }

    package func refuse(_ refusal: Refusal, _ exchange: APIExchange) async {
        await self.refuse(Problem(refusal), exchange)
    }

    private func refuse(_ problem: Problem, _ exchange: APIExchange) async {
        if problem.status == .unauthorized {
            exchange.extendHeaders { $0.addChecked("WWW-Authenticate", "Bearer realm=\"holdfast\"") }
        }
        await exchange.refuse(problem.refusal, contentType: "application/problem+json") {
            problem.document(exchange.id)
        }
    }
}
