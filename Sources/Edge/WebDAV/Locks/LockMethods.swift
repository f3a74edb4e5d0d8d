import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// `LOCK` and `UNLOCK` (RFC 4918 §9.10, §9.11).
///
/// A `LOCK` with a body creates a lock, and one without refreshes the lock that its `If` header
/// names. This type only parses and answers. The drive's group detects conflicts when it applies
/// `LockItem`, so two clients at different edges can't both get an exclusive lock.
enum LockMethods {
    private static let defaultSeconds: UInt32 = 600
    private static let maxSeconds = CatalogLimits.lockSeconds

    static func lock(_ request: DAVRequest, _ path: DAVPath) async throws {
        if let app = try await UserLockMethods.of(request, path) { return try await app.lock() }
        let document = try await request.document()
        let target = try await request.target(path)
        guard let document else { return try await self.refresh(target, at: path, request) }
        guard document.fullName == .dav("lockinfo"), let scope = document.first(.dav("lockscope")),
            document.first(.dav("locktype"))?.first(.dav("write")) != nil
        else { throw DAVProblem.malformed("The body must be a lockinfo for a write lock") }
        let isShared = scope.first(.dav("shared")) != nil
        // Exactly one of the two must be present.
        guard isShared != (scope.first(.dav("exclusive")) != nil) else {
            throw DAVProblem.malformed("lockscope must be exclusive or shared")
        }
        let owner = document.first(.dav("owner")).map(self.markup(ofOwner:)) ?? ""
        guard owner.utf8.count <= CatalogLimits.lockOwnerBytes else {
            throw DAVProblem.malformed(
                "The owner can have at most \(CatalogLimits.lockOwnerBytes) bytes")
        }
        let depth = try request.depth(default: .infinity)
        guard depth != .children else {
            throw DAVProblem.malformed("Depth must be 0 or infinity for LOCK")
        }
        try ClientQuirks(request.head).checkCaseConflict(at: target)
        try await request.checkConditions(target)
        let created = target.located == nil ? try await self.createFile(target, request) : nil
        let token = LockToken(random: request.drives.environment.randomBytes(LockToken.sizeBytes))
        let options = Lock.Options(isDeep: depth == .infinity, isShared: isShared, owner: owner)
        let lock = try await self.submit(.new(token, options), on: target, request)
        await self.respond(
            created == nil ? .ok : .created, lock, on: target, at: path, request, isNew: true)
    }

    /// Keeps only the text and the URLs of an `owner`. It appears in other users' listings, where
    /// one name that their XML parser rejects would make the whole folder unreadable.
    private static func markup(ofOwner owner: XMLElement) -> String {
        XMLWriter.fragment { xml in
            for content in owner.contents {
                switch content {
                case .text(let text): xml.text(text)
                case .element(let child) where child.fullName == .dav("href"):
                    xml.element("href", namespace: "DAV:") { $0.text(child.text) }
                case .element(let child): xml.text(child.text)
                }
            }
        }
    }

    /// Creates the empty file that locking an unmapped URL requires (RFC 4918 §7.3). Returns `nil`
    /// if a concurrent request has created the item.
    private static func createFile(
        _ target: DAVTarget, _ request: DAVRequest
    ) async throws -> LocatedItem? {
        guard target.folder != nil else { throw DAVProblem.noFolder }
        var upload = FileMethods.upload(to: target, request)
        upload.precondition = .absent
        do {
            return try await FileMethods.store(BytesSource([]), upload, request)
        } catch {
            guard DAVProblem(of: error) == DAVProblem(DriveRefusal.changed) else { throw error }
            return nil
        }
    }

    private static func refresh(
        _ target: DAVTarget, at path: DAVPath, _ request: DAVRequest
    ) async throws {
        guard request.head.ifText.flatMap(IfHeader.init) != nil else {
            throw DAVProblem.malformed(
                "LOCK needs a body to create a lock, or an If header to refresh one")
        }
        guard target.located != nil else { throw DAVProblem.failed }
        let lock = try await self.submit(.refresh, on: target, request)
        await self.respond(.ok, lock, on: target, at: path, request, isNew: false)
    }

    private static func submit(
        _ wanted: LockItem.Request, on target: DAVTarget, _ request: DAVRequest
    ) async throws -> Lock {
        let command = LockItem(
            wanted, on: target.path, in: target.drive, by: request.subject,
            seconds: self.seconds(request))
        let outcome = try await request.submit(command)
        switch outcome {
        case .lockGranted(let lock): return lock
        // A refresh whose token matches no lock is a failed precondition (RFC 4918 §9.10.6).
        case .driveRefused(.noSuchLock): throw DAVProblem.failed
        case .driveRefused(let refusal):
            var problem = DAVProblem(refusal)
            if refusal == .locked { problem.condition = "no-conflicting-lock" }
            throw problem
        }
    }

    static func unlock(_ request: DAVRequest, _ path: DAVPath) async throws {
        if let app = try await UserLockMethods.of(request, path) { return try await app.unlock() }
        guard let header = request.head.headers.text("lock-token"), header.hasPrefix("<"),
            header.hasSuffix(">")
        else { throw DAVProblem.malformed("Lock-Token must have the form <opaquelocktoken:...>") }
        guard case .item(let drive, let item) = path.place,
            let token = LockToken(uri: String(header.dropFirst().dropLast()))
        else { throw DAVProblem(DriveRefusal.noSuchLock) }
        try await request.drive(drive).unlock(item, token: token)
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
        _ status: Status, _ lock: Lock, on target: DAVTarget, at path: DAVPath,
        _ request: DAVRequest, isNew: Bool
    ) async {
        let names = target.path.names.map(\.description)
        // The client gets the whole timeout, even if this edge's clock differs from log time.
        let granted = lock.expires + .seconds(-Int64(self.seconds(request)))
        let active = ActiveLock(
            lock, seenAt: path.base + DAVPath.escaped(names), nameCount: names.count,
            ancestors: target.located?.ancestors ?? [], now: granted)
        let body = XMLWriter.document("d:prop", prefixes: ["d": "DAV:"]) { xml in
            xml.element("d:lockdiscovery") { active.write(to: &$0) }
        }
        await request.respond(
            status,
            extend: { if isNew { $0.addChecked("Lock-Token", "<\(lock.token.uri)>") } }, body: body)
    }
}
