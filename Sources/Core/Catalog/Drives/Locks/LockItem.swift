import OrderedStorage
import Primitives
import Wire

/// Creates or refreshes a lock (RFC 4918 §9.10). A user lock replaces its holder's previous one.
///
/// A *user lock* is any lock whose `Lock.Kind` isn't `token`: its holder may write from any client,
/// without presenting a token.
@Wire public struct LockItem: DriveCommand, SubjectCommand {
    public static let rules = CommandRules(tag: 200, scope: .dataGroups, proposer: .edge)

    @Label("_") public let request: Request
    @Label("on") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    /// How long the lock lasts from now on, up to `CatalogLimits.lockSeconds` or
    /// `userLockSeconds`.
    public let seconds: UInt32

    /// Which lock the subject wants.
    @Wire public enum Request: WireMessage, Equatable {
        @Tag(1) case new(LockToken, Lock.Options)
        /// A lock that covers the item, and whose token the subject presents.
        @Tag(0) case refresh
    }

    @Wire public enum Outcome: CommandOutcome {
        @Tag(200) case lockGranted(Lock)
        @Tag(85) case driveRefused(DriveRefusal)
    }

    public var grows: Bool { self.request != .refresh }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .driveRefused(reason) }

    public func apply(to tree: DriveTree) throws -> Outcome {
        let found = try tree.view.require(self.path, for: self.subject, as: .editor).path
        let locks = tree.locks.view
        switch self.request {
        case .new(let token, let options):
            let conflicts = { (others: [Lock]) in
                others.contains {
                    !self.subject.isExempt(from: $0) && !($0.options.isShared && options.isShared)
                }
            }
            guard try !conflicts(locks.covering(found.items)),
                try !options.isDeep || !locks.hasRow(below: found.items, where: conflicts)
            else { throw DriveRefusal.locked }
            try tree.claims.admit(.lock, of: self.subject.user)
            guard tree.quota.admitsLock() else { throw DriveRefusal.changeQuotaExceeded }
            return try self.grant(token, options, on: found.items, in: tree)
        case .refresh:
            // The lock may be a deep one on an ancestor. It is refreshed on that ancestor, or the
            // request would create a second lock on the descendant that it names.
            guard let lock = try locks.covering(found.items).first(where: self.subject.holds) else {
                throw DriveRefusal.noSuchLock
            }
            return try self.grant(
                lock.token, lock.options, on: found.items(through: lock), in: tree)
        }
    }

    private func grant(
        _ token: LockToken, _ options: Lock.Options, on items: [Item], in tree: DriveTree
    ) throws -> Outcome {
        guard let item = items.last, try tree.allows(.editor, to: self.subject, on: items),
            let basis = try tree.claims.basis(of: self.subject, on: items)
        else { throw DriveRefusal.forbidden }
        let isUserLock = options.kind != .token
        let limit = isUserLock ? CatalogLimits.userLockSeconds : CatalogLimits.lockSeconds
        let lifetime = Duration.seconds(Int64(min(self.seconds, limit)))
        let lock = Lock(
            token: token, item: item.number, holder: self.subject.user, options: options,
            refreshed: tree.entry.now, expires: tree.entry.now + lifetime, basis: basis)
        func isReplaced(_ old: Lock) -> Bool {
            old.token == token || (isUserLock && self.subject.isExempt(from: old))
        }
        try tree.locks.update(Tables.locks[self.drive, ItemLocks.path(items)]) { locks in
            locks.filter { !isReplaced($0) } + [lock]
        }
        return .lockGranted(lock)
    }
}
