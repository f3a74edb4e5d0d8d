import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// `LOCK` and `UNLOCK` with `X-User-Lock`, which Nextcloud's apps send without a body or a token.
struct UserLockMethods {
    /// An automatic lock outlives a device that crashes, so it lasts only for a working day.
    private static let automaticSeconds: UInt32 = 8 * 3_600

    private let request: DAVRequest
    private let target: DAVTarget
    private let file: Item

    private var path: ItemPath { ItemPath(from: self.file.number) }
    private var isAutomatic: Bool {
        self.request.head.headers.text("x-user-lock-type") == AppLock.automaticType
    }

    /// Looks up the request's file. Returns `nil` for a request of plain WebDAV.
    static func of(_ request: DAVRequest, _ path: DAVPath) async throws -> UserLockMethods? {
        guard request.head.headers.contains("x-user-lock") else { return nil }
        let target = try await request.target(path, withFolder: false)
        guard let located = target.located,
            ClientQuirks(request.head).matches(located, by: target.path)
        else { throw DAVProblem.notFound }
        guard !located.item.isFolder else {
            throw DAVProblem(.unsupported, "Only files can be locked")
        }
        return UserLockMethods(request: request, target: target, file: located.item)
    }

    /// Locks the file, or renews the user's lock.
    func lock() async throws {
        let request = self.request
        let locks = try await self.locks()
        // A manual lock stays manual, or closing the document would release it.
        let staysManual = self.isAutomatic && locks.contains { $0.options.kind == .manual }
        guard !staysManual, locks.allSatisfy(request.subject.isExempt(from:)) else {
            return await self.respond(locks)
        }
        try await request.checkConditions(self.target)
        let token = LockToken(random: request.drives.environment.randomBytes(LockToken.sizeBytes))
        let command = LockItem(
            .new(token, Lock.Options(kind: self.isAutomatic ? .automatic : .manual)),
            on: self.path, in: self.target.drive, by: request.subject,
            seconds: self.isAutomatic ? Self.automaticSeconds : CatalogLimits.userLockSeconds)
        let outcome = try await request.submit(command)
        switch outcome {
        case .lockGranted(let lock): await self.respond([lock])
        case .driveRefused(let refusal):
            // Another user may have locked the file since the check above. Then answer as that
            // check would have, with their lock.
            let winners = try await self.locks().filter { !request.subject.isExempt(from: $0) }
            guard refusal == .locked, !winners.isEmpty else { throw DAVProblem(refusal) }
            await self.respond(winners)
        }
    }

    /// Releases the user's locks on the file, and for a manager everybody's. Closing a document
    /// releases only the user's automatic lock, since the device may not know of a newer one.
    func unlock() async throws {
        let isManager = self.target.located?.role == .manager
        for lock in try await self.locks() {
            let isOwn = lock.holder == self.request.user
            let isOwnAutomatic = isOwn && lock.options.kind == .automatic
            guard self.isAutomatic ? isOwnAutomatic : isOwn || isManager else { continue }
            do {
                try await self.request.drive(self.target.drive).unlock(self.path, token: lock.token)
            } catch {
                guard error as? DriveRefusal == .noSuchLock else { throw error }
            }
        }
        await self.respond(try await self.locks())
    }

    private func locks() async throws -> [Lock] {
        try await self.request.drive(self.target.drive).locks(of: self.path).covering
            .filter { $0.item == self.file.number }
    }

    /// Sends the file's lock, with status 423 if it blocks the user. The ETag is left out: a
    /// desktop client would record it without downloading that version.
    private func respond(_ locks: [Lock]) async {
        let lock = await AppLock.of(self.file, among: locks, for: self.request)
        let prefixes: XMLWriter.Prefixes = ["d": "DAV:", "nc": XMLName.nextcloudSpace]
        let body = XMLWriter.document("d:prop", prefixes: prefixes) { xml in
            guard let lock else { return DAVProperty(AppLock.flag, "0").write(to: &xml) }
            for property in AppLock.Property.allCases {
                DAVProperty(property.name, lock.value(of: property)).write(to: &xml)
            }
        }
        await self.request.respond(lock?.isBlocking == true ? .locked : .ok, body: body)
    }
}
