import Catalog
import Primitives

/// A lock on a file or folder (RFC 4918 §6).
package struct DAVLock: Equatable, Sendable {
    /// See `LockToken`.
    package let token: String
    package let user: UserName
    package let drive: BucketName
    /// The item's last known ancestors from the drive's root down, followed by its own number.
    package var ancestors: [ItemNumber]
    /// Whether the lock also covers the item's descendants.
    package let isDeep: Bool
    package let isShared: Bool
    /// The content of the client's `owner` element, as XML.
    package let owner: String
    package var expires: Instant
    /// Counts renewals and moves.
    package var revision: UInt32

    package init(
        token: String, user: UserName, drive: BucketName, ancestors: [ItemNumber],
        isDeep: Bool, isShared: Bool, owner: String, expires: Instant,
        revision: UInt32 = 0
    ) {
        self.token = token
        self.user = user
        self.drive = drive
        self.ancestors = ancestors
        self.isDeep = isDeep
        self.isShared = isShared
        self.owner = owner
        self.expires = expires
        self.revision = revision
    }

    /// Of two states of one lock, all edges keep the one with the higher rank. The revision
    /// decides. If two edges have made the same revision, a hash of the ancestors decides. Never 0.
    var rank: UInt64 {
        let place = self.ancestors.reduce(0) { StableHash.mix($0 ^ $1.rawValue) }
        return UInt64(self.revision) << 32 | place >> 32 | 1
    }

    /// Whether it holds for the item at the end of `ancestors`.
    func holds(for ancestors: [ItemNumber], in drive: BucketName) -> Bool {
        guard self.drive == drive, let item = self.ancestors.last else { return false }
        return self.isDeep ? ancestors.contains(item) : ancestors.last == item
    }

    /// How many folders its item is above the one at the end of `ancestors`.
    func levels(above ancestors: [ItemNumber]) -> Int {
        ancestors.reversed().prefix { $0 != self.ancestors.last }.count
    }

    /// Whether its item is the one at the end of `ancestors`, or is below that.
    func isBelow(_ ancestors: [ItemNumber], in drive: BucketName) -> Bool {
        self.drive == drive && ancestors.last.map(self.ancestors.contains) ?? false
    }
}

/// The locks that an edge knows. A value, so that it can be tried without a server.
package struct LockTable: Sendable {
    /// More locks are refused.
    static let limit = 10_000

    private var locks: [String: DAVLock] = [:]
    /// The tokens of locks that were given up, each with the time by which the lock has expired at
    /// all edges. Neither its holder (`Locks.recover`) nor another edge can bring such a lock back.
    private var ended: [String: Instant] = [:]
    static let maxLockDuration: Duration = .seconds(Int64(LockMethods.maxSeconds))
    /// Older locks are not taken up.
    static let memory: Duration = .seconds(7 * 86_400)
    /// One user can't use up all locks.
    private static let limitPerUser = 1_000

    package init() {}

    var isEmpty: Bool { self.locks.isEmpty }

    /// Sorted by token.
    package func all(at now: Instant) -> [DAVLock] {
        self.locks.values.filter { $0.expires > now }.sorted { $0.token < $1.token }
    }

    /// Those that hold for an item, by their tokens.
    func locks(on ancestors: [ItemNumber], in drive: BucketName, at now: Instant) -> [DAVLock] {
        self.locks.values
            .filter { $0.expires > now && $0.holds(for: ancestors, in: drive) }
            .sorted { $0.token < $1.token }
    }

    /// Those on an item and on everything below it.
    func locks(below ancestors: [ItemNumber], in drive: BucketName, at now: Instant) -> [DAVLock] {
        self.locks.values
            .filter { $0.expires > now && $0.isBelow(ancestors, in: drive) }
            .sorted { $0.token < $1.token }
    }

    /// False if another lock or the limit forbids it (RFC 4918 §6.2).
    package mutating func insert(_ lock: DAVLock, at now: Instant) -> Bool {
        self.locks = self.locks.filter { $0.value.expires > now }
        var others = self.locks(on: lock.ancestors, in: lock.drive, at: now)
        if lock.isDeep { others += self.locks(below: lock.ancestors, in: lock.drive, at: now) }
        guard others.allSatisfy({ $0.isShared && lock.isShared }), self.locks.count < Self.limit,
            self.ended[lock.token] == nil,
            self.locks.values.count(where: { $0.user == lock.user }) < Self.limitPerUser
        else { return false }
        self.locks[lock.token] = lock
        return true
    }

    /// Lets a lock last longer. Nil if it has ended, or belongs to somebody else.
    ///
    /// A renewal never shortens a lock: an edge that missed it would bring the longer one back.
    package mutating func renew(
        _ token: String, of user: UserName, seconds: UInt32, at now: Instant
    ) -> DAVLock? {
        guard let lock = self.locks[token], lock.expires > now, lock.user == user else {
            return nil
        }
        self.locks[token]?.revision &+= 1
        self.locks[token]?.expires = max(lock.expires, now + .seconds(Int64(seconds)))
        return self.locks[token]
    }

    /// Notes where the item of a lock is now. It may be another item that took the place of the
    /// first.
    package mutating func place(_ token: String, at ancestors: [ItemNumber]) -> DAVLock? {
        self.locks[token]?.revision &+= 1
        self.locks[token]?.ancestors = ancestors
        return self.locks[token]
    }

    /// Ends a lock, and remembers its token. Beyond `limit` tokens, the oldest tenth is forgotten.
    ///
    /// - Parameter expires: when the lock would have expired at the latest.
    package mutating func remove(_ token: String, expires: Instant) {
        self.locks[token] = nil
        self.ended[token] = min(self.ended[token] ?? expires, expires)
        guard self.ended.count > Self.limit else { return }
        let oldest = self.ended.sorted { ($0.value, $0.key) < ($1.value, $1.key) }
        for (token, _) in oldest.prefix(Self.limit / 10) { self.ended[token] = nil }
    }

    /// Frees the memory of expired locks and old tokens.
    mutating func removeExpired(at now: Instant) {
        self.locks = self.locks.filter { $0.value.expires > now }
        self.ended = self.ended.filter { now < $0.value + Self.memory }
    }

    // MARK: Other edges

    /// Takes a lock that another edge knows, unless this edge knows a later state of it.
    package mutating func learn(_ lock: DAVLock, at now: Instant) {
        guard self.ended[lock.token] == nil else { return }
        if let known = self.locks[lock.token] {
            guard known.expires > now ? lock.rank > known.rank : lock.rank >= known.rank else {
                return
            }
        } else {
            guard self.locks.count < Self.limit else { return }
        }
        self.locks[lock.token] = lock
    }

    package func digest(at now: Instant) -> LockDigest {
        var digest = LockDigest()
        for lock in self.locks.values where lock.expires > now {
            digest.add(lock.token, state: lock.rank)
        }
        for (token, expires) in self.ended where expires > now { digest.add(token, state: 0) }
        return digest
    }

    /// The locks and ends of locks that an edge with this digest may have missed.
    func messages(missingFrom other: LockDigest, at now: Instant) -> [LockMessage] {
        let own = self.digest(at: now)
        let held = self.all(at: now).filter { own.differs(from: other, around: $0.token) }
        let ended = self.ended
            .filter { $0.value > now && own.differs(from: other, around: $0.key) }
            .sorted { $0.key < $1.key }
        return held.map(LockMessage.held) + ended.map { .ended(token: $0.key, expires: $0.value) }
    }
}
