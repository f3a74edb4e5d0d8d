import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Telemetry

/// Answers WebDAV (RFC 4918, classes 1 and 2) and the calls of the sync clients that are built on it.
package struct WebDAVAPI: Sendable {
    /// The first names of paths that are for this door.
    private static let prefixes = ["/dav", "/remote.php", "/ocs", "/index.php", "/status.php"]
        .map { Array($0.utf8) }

    /// Whether a request is for this door. A bucket may have one of these names, so requests that only S3 can mean are
    /// not.
    package static func answers(_ head: RequestHead) -> Bool {
        let path = head.path
        let isOurs = self.prefixes.contains {
            path.starts(with: $0)
                && (path.count == $0.count || path[path.startIndex + $0.count] == 0x2f)
        }
        guard isOurs || Self.isProbe(head), !head.headers.contains("access-control-request-method")
        else { return false }
        if let query = head.query {
            let names = QueryParameter.split(query).map {
                String(decoding: $0.name, as: UTF8.self).lowercased()
            }
            if names.contains(where: { $0 == "x-amz-signature" || $0 == "signature" }) {
                return false
            }
        }
        return head.headers.text("authorization")?.hasPrefix("AWS") != true
    }

    /// Windows asks for `OPTIONS /` without credentials before it mounts any path of a server.
    private static func isProbe(_ head: RequestHead) -> Bool {
        head.method == .options && head.path.elementsEqual("/".utf8)
    }

    let drives: DriveAccess
    private let users: UserAuthenticator
    private let locks: Locks
    private let mounts: Mounts
    private let sentFiles: SentFiles
    private let seen = SeenItems()
    private let links: LinkAddresses
    private let logins: LoginOperations
    private let unknown: UnknownCalls

    /// The kinds of the messages in which edges tell each other of locks, sign-ins and links.
    private static let lockNews: UInt16 = 0x0302
    private static let loginNews: UInt16 = 0x0303
    private static let linkNews: UInt16 = 0x0306

    /// - Parameter tellEdges: sends a message of a kind to all other edges. It may get lost.
    package init(
        drives: DriveAccess, users: UserAuthenticator, logger: Logger,
        tellEdges: @escaping @Sendable (UInt16, [UInt8]) -> Void
    ) {
        let environment = drives.environment
        self.drives = drives
        self.users = users
        self.locks = Locks(environment) { tellEdges(Self.lockNews, $0) }
        self.mounts = Mounts(drives)
        self.sentFiles = SentFiles(environment)
        self.links = LinkAddresses(environment) { tellEdges(Self.linkNews, $0) }
        self.unknown = UnknownCalls(logger)
        self.logins = LoginOperations(
            users: users,
            flows: LoginFlows(environment) { tellEdges(Self.loginNews, $0) })
    }

    /// To be called when other edges can be reached.
    package func begin(on loop: any EventLoop) { self.locks.begin(on: loop) }

    /// Takes a message of another edge.
    ///
    /// - Parameter reply: sends a message of the same kind to that edge.
    package func receive(_ message: [UInt8], kind: UInt16, reply: ([UInt8]) -> Void) {
        if kind == Self.lockNews { self.locks.receive(message, reply: reply) }
        if kind == Self.loginNews { self.logins.flows.receive(message) }
        if kind == Self.linkNews { self.links.receive(message) }
    }

    package func respond(to exchange: APIExchange) async {
        do throws(DAVProblem) {
            if Self.isProbe(exchange.head) { return await Self.describe(exchange) }
            if try await ClientCalls.answerStranger(exchange) { return }
            if try await self.logins.answer(exchange) { return }
            if PushConnection.isWanted(by: exchange.head) {
                return try await PushConnection.serve(
                    exchange, self.drives, self.mounts, self.users)
            }
            let signedIn = try await self.user(asking: exchange)
            let request = DAVRequest(
                exchange, self.drives, self.locks, self.mounts, self.sentFiles, self.seen,
                self.links, self.users, signedIn)
            if try await ClientCalls.answer(request, self.unknown) { return }
            if try await PreviewCalls.answer(request) { return }
            if exchange.head.path.elementsEqual("/remote.php/dav/bulk".utf8) {
                return try await BulkUpload.serve(request)
            }
            if try await SearchOperations.answer(request) { return }
            let path = try await request.locate(exchange.head.path)
            do throws(DAVProblem) { try await self.respond(to: request, at: path) } catch {
                try await request.noteRefusal(error, at: path)
                throw error
            }
        } catch {
            if error == .noSuchCall { self.unknown.note(exchange.head) }
            await self.refuse(error, exchange)
        }
    }

    /// Cookies don't count: browsers send them for pages of other sites, too.
    private func user(asking exchange: APIExchange) async throws(DAVProblem) -> SignedInUser {
        guard exchange.head.headers.contains("authorization") else { throw .notSignedIn }
        let user = try await mappingErrors { () throws(Refusal) in
            try await self.users.user(
                askingByName: exchange, label: Self.sessionLabel(exchange.head))
        }
        guard let user else { throw .notSignedIn }
        return user
    }

    /// Of a session that a password opens.
    static func sessionLabel(_ head: RequestHead) -> String {
        "WebDAV: \(head.headers.text("user-agent") ?? "a program without a name")".prefix(bytes: 120)
    }

    private func respond(to request: DAVRequest, at path: DAVPath) async throws(DAVProblem) {
        switch path.place {
        case .upload(let folder, let chunk):
            return try await UploadFolders(request, path).respond(folder, chunk)
        case .trash(let names): return try await TrashFolder(request, path).respond(names)
        case .versions(let names): return try await VersionFolder(request, path).respond(names)
        case .drives, .item: break
        }
        guard let route = Self.routes.first(where: { $0.method == request.head.method }) else {
            self.unknown.note(request.head)
            throw Self.notAllowed
        }
        try await route.operation(request, path)
    }

    // MARK: Operations

    private struct Route: Sendable {
        let method: Method
        let operation: @Sendable (DAVRequest, DAVPath) async throws(DAVProblem) -> Void

        init(
            _ method: String,
            _ operation:
                @escaping @Sendable (DAVRequest, DAVPath) async throws(DAVProblem) -> Void
        ) {
            self.method = Method(method)
            self.operation = operation
        }
    }

    private static let routes = [
        Route("OPTIONS") { (request, _) in await Self.describe(request.exchange) },
        Route("PROPFIND", PropertyOperations.find),
        Route("PROPPATCH", PropertyOperations.patch),
        Route("REPORT", SearchOperations.report),
        Route("GET", FileOperations.get),
        Route("HEAD", FileOperations.get),
        Route("PUT", FileOperations.put),
        Route("DELETE", FileOperations.delete),
        Route("MKCOL", FileOperations.createFolder),
        Route("COPY", TransferOperations.copy),
        Route("MOVE", TransferOperations.move),
        Route("LOCK", LockOperations.lock),
        Route("UNLOCK", LockOperations.unlock),
    ]

    private static let methods = (Self.routes.map(\.method) + [SearchOperations.method])
        .map(\.description).joined(separator: ", ")

    private static var notAllowed: DAVProblem {
        DAVProblem(Refusal.methodNotAllowed(but: Self.methods))
    }

    static func describe(_ exchange: APIExchange) async {
        var headers = exchange.makeHeaders()
        headers.addChecked("DAV", "1, 2")
        headers.addChecked("Allow", Self.methods)
        // Without it, Microsoft's clients try another protocol first.
        headers.addChecked("MS-Author-Via", "DAV")
        await exchange.respond(.ok, headers)
    }

    // MARK: Refusals

    package func refuse(_ refusal: Refusal, _ exchange: APIExchange) async {
        await self.refuse(DAVProblem(refusal), exchange)
    }

    private func refuse(_ problem: DAVProblem, _ exchange: APIExchange) async {
        let quirks = ClientQuirks(exchange.head)
        let problem = quirks.adapt(problem, of: exchange.head)
        exchange.extendHeaders { quirks.explain(problem, of: exchange.head, in: &$0) }
        if problem.status == .unauthorized {
            exchange.extendHeaders {
                $0.addChecked("WWW-Authenticate", "Basic realm=\"holdfast\", charset=\"UTF-8\"")
            }
        }
        await exchange.refuse(problem.refusal, contentType: MultiStatus.contentType) {
            problem.document
        }
    }
}
