import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// `LOCK` and `UNLOCK` (RFC 4918 §9.10, §9.11).
enum LockMethods {
    static let defaultSeconds: UInt32 = 600
    static let maxSeconds: UInt32 = 3_600

    static func lock(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        let document = try await request.document()
        var target = try await request.target(path)
        guard let document else { return try await self.renew(target, at: path, request) }
        guard document.fullName == .dav("lockinfo"), let scope = document.first(.dav("lockscope")),
            document.first(.dav("locktype"))?.first(.dav("write")) != nil
        else { throw .malformed("The body must be a lockinfo for a write lock") }
        let isShared = scope.first(.dav("shared")) != nil
        guard isShared != (scope.first(.dav("exclusive")) != nil) else {
            throw .malformed("lockscope must be exclusive or shared")
        }
        let owner = XMLWriter.fragment { xml in
            if let owner = document.first(.dav("owner")) { xml.contents(of: owner) }
        }
        guard owner.utf8.count <= LockMessage.ownerBytes else {
            throw .malformed("The owner can have at most \(LockMessage.ownerBytes) bytes")
        }
        let depth = try request.depth(default: .infinity)
        guard depth != .children else { throw .malformed("Depth must be 0 or infinity for LOCK") }
        try ClientQuirks(request.head).checkCaseConflict(at: target)
        try await request.checkConditions(target)
        let isNew = target.place == nil
        if isNew { target = try await self.createFile(target, request) }
        guard let place = target.place else { throw .noFolder }
        guard place.role >= .editor else { throw DAVProblem(DriveRefusal.forbidden) }
        let seconds = self.seconds(request)
        let environment = request.locks.environment
        let token = LockToken(
            environment.randomBytes(16), of: request.user, on: place.item.number,
            at: environment.wallClock, isDeep: depth == .infinity, isShared: isShared)
        let lock = DAVLock(
            token: token.text, user: request.user, drive: target.drive,
            ancestors: target.ancestors, isDeep: depth == .infinity, isShared: isShared,
            owner: owner, expires: environment.now + .seconds(Int64(seconds)))
        guard request.locks.insert(lock) else {
            var problem = DAVProblem.locked
            problem.condition = "no-conflicting-lock"
            throw problem
        }
        await self.respond(isNew ? .created : .ok, lock, on: target, at: path, request, isNew: true)
    }

    /// Creates the empty file that locking an unmapped URL requires (RFC 4918 §7.3).
    private static func createFile(
        _ target: DAVTarget, _ request: DAVRequest
    ) async throws(DAVProblem) -> DAVTarget {
        guard target.folder != nil else { throw .noFolder }
        try await request.check(target, .membership)
        var upload = FileMethods.upload(to: target, request)
        upload.precondition = .absent
        let stored = try await FileMethods.store(SHA1Body(BytesSource([])), upload, request)
        return DAVTarget(
            drive: target.drive, path: target.path, place: stored, folder: target.folder,
            ancestors: target.ancestors + [stored.item.number])
    }

    private static func renew(
        _ target: DAVTarget, at path: DAVPath, _ request: DAVRequest
    ) async throws(DAVProblem) {
        guard let text = request.head.headers.text("if"), let header = IfHeader(text) else {
            throw .malformed("LOCK needs a body to create a lock, or an If header to refresh one")
        }
        let seconds = self.seconds(request)
        request.recoverLocks(header.tokens, on: target)
        let known = request.locks.with { (table, now) in
            table.locks(on: target.ancestors, in: target.drive, at: now).map(\.token)
        }
        let renewed = header.tokens.first(where: known.contains).flatMap {
            request.locks.renew($0, of: request.user, seconds: seconds)
        }
        guard let renewed else { throw .failed }
        await self.respond(.ok, renewed, on: target, at: path, request, isNew: false)
    }

    static func unlock(_ request: DAVRequest, _ path: DAVPath) async throws(DAVProblem) {
        guard let header = request.head.headers.text("lock-token"), header.hasPrefix("<"),
            header.hasSuffix(">")
        else { throw .malformed("Lock-Token must have the form <opaquelocktoken:...>") }
        let token = String(header.dropFirst().dropLast())
        let target = try await request.target(path)
        guard let place = target.place else { throw .notFound }
        request.recoverLocks([token], on: target)
        let lock = request.locks.with { (table, now) in
            table.locks(on: target.ancestors, in: target.drive, at: now).first { $0.token == token }
        }
        guard let lock else {
            throw DAVProblem(
                .conflict, "The lock has expired or doesn't apply to this item",
                condition: "lock-token-matches-request-uri")
        }
        // Managers may unlock too, since the holder may be gone or have lost access (RFC 4918
        // §6.2).
        let managesItem = place.role == .manager && lock.ancestors.last == place.item.number
        guard lock.user == request.user || managesItem else {
            throw DAVProblem(
                .forbidden, "Only \(lock.user) or a manager of the locked item can unlock it")
        }
        request.locks.remove(token)
        await request.respond(.noContent)
    }

    /// Returns the first valid value of `Timeout`, such as `Infinite, Second-4100000000` (RFC 4918
    /// §10.7), clamped to `maxSeconds`.
    private static func seconds(_ request: DAVRequest) -> UInt32 {
        for word in (request.head.headers.text("timeout") ?? "").split(separator: ",") {
            let word = word.drop { $0 == " " }.lowercased()
            if word == "infinite" { return self.maxSeconds }
            if word.hasPrefix("second-"), let seconds = UInt64(word.dropFirst(7)) {
                return UInt32(clamping: min(max(seconds, 1), UInt64(self.maxSeconds)))
            }
        }
        return self.defaultSeconds
    }

    private static func respond(
        _ status: Status, _ lock: DAVLock, on target: DAVTarget, at path: DAVPath,
        _ request: DAVRequest, isNew: Bool
    ) async {
        let names = target.path.names.map(\.description)
        let active = ActiveLock(
            lock, seenAt: path.base + DAVPath.escaped(names), nameCount: names.count,
            ancestors: target.ancestors, now: request.locks.environment.now)
        let body = XMLWriter.document("d:prop", prefixes: ["d": "DAV:"]) { xml in
            xml.element("d:lockdiscovery") { active.write(to: &$0) }
        }
        await request.respond(
            status,
            extend: { if isNew { $0.addChecked("Lock-Token", "<\(lock.token)>") } }, body: body)
    }
}
