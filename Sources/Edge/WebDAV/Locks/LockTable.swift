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

    /// Orders the states of one lock, so that all edges converge on the highest. It compares
    /// revisions, and breaks ties with a hash of the ancestors. It is never 0.
    var rank: UInt64 {
        let place = self.ancestors.reduce(0) { StableHash.mix($0 ^ $1.rawValue) }
        return UInt64(self.revision) << 32 | place >> 32 | 1
    }

    /// Returns whether the lock covers the item at the end of `ancestors`.
    func holds(for ancestors: [ItemNumber], in drive: BucketName) -> Bool {
        guard self.drive == drive, let item = self.ancestors.last else { return false }
        return self.isDeep ? ancestors.contains(item) : ancestors.last == item
    }

    /// Returns how many levels the locked item is above the one at the end of `ancestors`.
    func levels(above ancestors: [ItemNumber]) -> Int {
        ancestors.reversed().prefix { $0 != self.ancestors.last }.count
    }

    /// Returns whether the locked item is the one at the end of `ancestors`, or a descendant of it.
    func isBelow(_ ancestors: [ItemNumber], in drive: BucketName) -> Bool {
        self.drive == drive && ancestors.last.map(self.ancestors.contains) ?? false
    }
}

/// The locks known to an edge. It performs no I/O, so it can be tested without a server.
package struct LockTable: Sendable {
    /// The maximum number of locks.
    static let limit = 10_000

    private var locks: [String: DAVLock] = [:]
    /// The tokens of released locks, each with the time by which the lock has expired at all edges.
    /// Neither its holder (`Locks.recover`) nor another edge can restore such a lock.
    private var ended: [String: Instant] = [:]
    static let maxLockDuration: Duration = .seconds(Int64(LockMethods.maxSeconds))
    /// The maximum age of a lock that can be recovered.
    static let memory: Duration = .seconds(7 * 86_400)
    /// Keeps one user from exhausting the table.
    private static let limitPerUser = 1_000

    package init() {}

    var isEmpty: Bool { self.locks.isEmpty }

    /// Returns the unexpired locks, sorted by token.
    package func all(at now: Instant) -> [DAVLock] {
        self.locks.values.filter { $0.expires > now }.sorted { $0.token < $1.token }
    }

    /// Returns the locks that cover an item, sorted by token.
    func locks(on ancestors: [ItemNumber], in drive: BucketName, at now: Instant) -> [DAVLock] {
        self.locks.values
            .filter { $0.expires > now && $0.holds(for: ancestors, in: drive) }
            .sorted { $0.token < $1.token }
    }

    /// Returns the locks on an item and its descendants, sorted by token.
    func locks(below ancestors: [ItemNumber], in drive: BucketName, at now: Instant) -> [DAVLock] {
        self.locks.values
            .filter { $0.expires > now && $0.isBelow(ancestors, in: drive) }
            .sorted { $0.token < $1.token }
    }

    /// Adds a lock. Returns `false` if it conflicts with another (RFC 4918 §6.2), was released, or
    /// exceeds a limit.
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

    /// Extends a lock. Returns `nil` if it has expired, was released, or belongs to another user.
    ///
    /// A renewal never shortens a lock: an edge that missed it would restore the longer one.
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

    /// Updates the location of a locked item, which may be a replacement of the original.
    package mutating func place(_ token: String, at ancestors: [ItemNumber]) -> DAVLock? {
        self.locks[token]?.revision &+= 1
        self.locks[token]?.ancestors = ancestors
        return self.locks[token]
    }

    /// Releases a lock and remembers its token. Beyond `limit` tokens, the oldest tenth is evicted.
    ///
    /// - Parameter expires: The latest time at which the lock would have expired.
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

    /// Merges a lock from another edge, unless this edge has a later state of it.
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

    /// Returns the locks and releases that an edge with this digest may have missed.
    func messages(missingFrom other: LockDigest, at now: Instant) -> [LockMessage] {
        let own = self.digest(at: now)
        let held = self.all(at: now).filter { own.differs(from: other, around: $0.token) }
        let ended = self.ended
            .filter { $0.value > now && own.differs(from: other, around: $0.key) }
            .sorted { $0.key < $1.key }
        return held.map(LockMessage.held) + ended.map { .ended(token: $0.key, expires: $0.value) }
    }
}
