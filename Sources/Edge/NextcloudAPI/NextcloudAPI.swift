// NextcloudAPI serves what the Nextcloud and ownCloud clients need in addition to WebDAV: the OCS
// API, browser sign-in, push notifications, chunked and bulk uploads, previews, trash, versions and
// search. Requests for ordinary files are passed on to `WebDAVAPI`.
//
// Start with `NextcloudAPI`, which routes requests. `DesktopDevice` keeps desktop sync clients from
// deleting changes that they have not seen.

import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Telemetry
import WebDAV

/// The API for Nextcloud and ownCloud clients.
///
/// It must precede `WebDAVAPI` in an edge's list of APIs, because it also takes the requests below
/// `/dav` that need its extensions. It must precede `WebUI` too, for `WizardRequest`.
package struct NextcloudAPI: EdgeAPI {
    let dav: WebDAVAPI
    var urls: DriveURLs { self.dav.gateway.driveURLs }
    let unknown: UnknownEndpoints
    private let logins: LoginOperations

    private static let prefixes = ["/remote.php", "/ocs", "/index.php", "/status.php"]
        .map { Array($0.utf8) }

    /// Responds and returns `true` if the request is for its route.
    private typealias Operation = @Sendable (DAVRequest, NextcloudAPI) async throws -> Bool

    /// What a signed-in client can call, besides previews, `UserCollection` and WebDAV.
    private static let routes: [(name: String, handle: Operation)] = [
        ("ocs", OCSOperations.handle),
        ("avatar", { request, _ in try await AvatarOperations.handle(request) }),
        ("search", { request, _ in try await SearchMethods.handle(request) }),
        ("bulk", { request, _ in try await BulkUpload.handle(request) }),
    ]

    /// Tests require that each of these either moves no content, or ends with a revocation.
    package static let routeNames =
        Self.routes.map(\.name) + ["preview"] + UserCollection.Kind.allCases.map(\.rawValue)

    /// Creates the API on top of `dav`.
    package init(_ dav: WebDAVAPI, logger: Logger) {
        self.dav = dav
        self.unknown = UnknownEndpoints(logger)
        self.logins = LoginOperations(users: dav.users, environment: dav.gateway.environment)
    }

    package static func handles(_ head: RequestHead) -> Bool {
        if self.prefixes.contains(where: head.hasPathPrefix) { return !head.isOnlyForS3 }
        if WizardRequest(head) != nil { return true }
        return WebDAVAPI.handles(head)
            && (!WebDAVAPI.implements(head.method) || ClientQuirks(head).isDesktopSync)
    }

    package func respond(to exchange: APIExchange) async throws -> Download? {
        do {
            if try await self.respondWithoutCredentials(to: exchange) { return nil }
            var request = try await self.dav.authenticate(exchange)
            let quirks = ClientQuirks(exchange.head)
            if quirks.isFileProvider {
                request.makeDevice = { FileProviderDevice($0, in: $1) }
            } else if quirks.isDesktopSync {
                request.makeDevice = { DesktopDevice($0, in: $1) }
            }
            for route in Self.routes { if try await route.handle(request, self) { return nil } }
            if let preview = try await PreviewOperations.find(request) { return preview }
            return try await self.respondWithWebDAV(to: request)
        } catch {
            if error as? DAVProblem == .unknownEndpoint { self.unknown.note(exchange.head) }
            throw error
        }
    }

    /// Serves the endpoints that need no `Authorization` header. Returns `false` for all others.
    private func respondWithoutCredentials(to exchange: APIExchange) async throws -> Bool {
        let head = exchange.head
        let isRead = head.method == .get || head.method == .head
        if head.method == .options {
            await WebDAVAPI.options(exchange)
        } else if isRead, head.path.elementsEqual("/status.php".utf8) {
            let brand = await self.dav.users.directory.brand()
            await OCSOperations.respond(exchange, OCSOperations.status(for: head, brand))
        } else if let wizard = WizardRequest(head) {
            try await wizard.respond(to: exchange, self.logins)
        } else if isRead, head.path.elementsEqual("/index.php/204".utf8) {
            // The mobile apps' connectivity check.
            await exchange.respond(.noContent, exchange.makeHeaders())
        } else if isRead, let id = SyncID.number(inLink: head.path) {
            // The web app looks the item up after sign-in, so this response reveals nothing.
            var headers = exchange.makeHeaders()
            headers.addChecked("Location", "/ui/#/files/:\(id)")
            await exchange.respond(.seeOther, headers)
        } else if isRead, FileTypeIcons.isRequested(by: head) {
            await FileTypeIcons.serve(exchange)
        } else if PushConnection.isRequested(by: head) {
            try await PushConnection.serve(exchange, self.dav)
        } else {
            return try await self.logins.handle(exchange)
        }
        return true
    }

    private func respondWithWebDAV(to request: DAVRequest) async throws -> Download? {
        let segments = try DAVPath.segments(of: request.head.path)
        let collection = try UserCollection(segments: segments, for: request.user)
        let path =
            collection == nil ? try await request.locate(segments: segments, isTarget: true) : nil
        if let path { try OCSShareOperations.checkLeaving(path, request.head) }
        do {
            guard let path else { return try await collection?.respond(to: request) }
            if request.head.method == Method("REPORT") {
                try await SearchMethods.report(request, path)
                return nil
            }
            if !WebDAVAPI.implements(request.head.method) { self.unknown.note(request.head) }
            return try await WebDAVAPI.perform(request, at: path)
        } catch {
            if !DAVProblem(of: error).status.isTransient {
                try await self.noteRefusal(of: request, at: path)
            }
            guard DAVProblem(of: error) == DAVProblem(DriveRefusal.locked) else { throw error }
            var locked = path
            if locked == nil { locked = try? await CopyMoveMethods.destination(request) }
            throw await request.lockedProblem(at: locked)
        }
    }

    // MARK: Errors

    /// Records a desktop client's refused change, at its source and at its destination.
    private func noteRefusal(of request: DAVRequest, at path: DAVPath?) async throws {
        let isMove = request.head.method == Method("MOVE")
        guard isMove || [.put, .delete, Method("MKCOL")].contains(request.head.method),
            ClientQuirks(request.head).isSyncEngine
        else { return }
        func note(_ path: DAVPath?) async throws {
            guard case .item(let drive, let item) = path?.place else { return }
            try await DesktopDevice(request, in: drive).noteRefusal(at: item)
        }
        try await note(path)
        if isMove { try await note(CopyMoveMethods.destination(request)) }
    }

    package func refuse(_ error: any Error, _ exchange: APIExchange) async {
        let problem = DAVProblem(of: error)
        let head = exchange.head
        guard ClientQuirks(head).isDesktopSync else {
            return await self.dav.refuse(problem, exchange)
        }
        // Except for transfers, desktop clients ignore the body and show this header.
        if head.method != .put, head.method != .get {
            exchange.extendHeaders { headers in
                do { try headers.add("OC-ErrorString", problem.message) } catch {
                    // The message quotes a name with control characters. The body still has it.
                }
            }
        }
        let isTemporary = problem.status == .preconditionFailed || problem.status.isTransient
        guard isTemporary, head.method == Method("PROPFIND"), head.headers.text("depth") == "1"
        else { return await self.dav.refuse(problem, exchange) }
        // If a listing fails with a status above 402, the client skips the folder but records the
        // ETags above it, so it never lists the folder again. After a 400 it repeats the sync run.
        let refusal = Refusal(
            .protocolSpecific, status: .badRequest, problem.message, cause: problem.refusal.cause)
        await self.dav.refuse(refusal, exchange)
    }
}
