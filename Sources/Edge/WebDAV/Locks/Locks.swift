import Catalog
import IORuntime
import Primitives
import Synchronization
import Wire

/// This edge's lock table, which it replicates to the other edges.
package final class Locks: Sendable {
    package let environment: any Environment
    /// The table may lack locks from before this time. It is this edge's start time, until the
    /// table matches that of an older edge.
    private let knownSince: Mutex<Timestamp>
    private let table = Mutex(LockTable())
    private let broadcast: @Sendable ([UInt8]) -> Void

    package init(_ environment: any Environment, broadcast: @escaping @Sendable ([UInt8]) -> Void) {
        self.environment = environment
        self.knownSince = Mutex(environment.wallClock)
        self.broadcast = broadcast
    }

    package var isEmpty: Bool { self.table.withLock { $0.isEmpty } }

    /// Updates the location of a locked item.
    package func place(_ lock: DAVLock, at ancestors: [ItemNumber]) {
        let now = self.environment.now
        let placed = self.table.withLock { $0.place(lock.token, at: ancestors) }
        if let placed { self.announce(.held(placed), at: now) }
    }

    /// Runs `body` with the table and the current time.
    package func with<Value: Sendable>(_ body: (LockTable, Instant) -> Value) -> Value {
        let now = self.environment.now
        return self.table.withLock { body($0, now) }
    }

    /// Adds and broadcasts a lock. Returns `false` if `LockTable.insert` refuses it.
    package func insert(_ lock: DAVLock) -> Bool {
        let now = self.environment.now
        guard self.table.withLock({ $0.insert(lock, at: now) }) else { return false }
        self.announce(.held(lock), at: now)
        return true
    }

    /// Extends a lock. Returns `nil` if it has expired, was released, or belongs to another user.
    package func renew(_ token: String, of user: UserName, seconds: UInt32) -> DAVLock? {
        let now = self.environment.now
        let lock = self.table.withLock { $0.renew(token, of: user, seconds: seconds, at: now) }
        if let lock { self.announce(.held(lock), at: now) }
        return lock
    }

    /// Restores a lock that was lost because all edges restarted. Its holder has just presented the
    /// token, and could equally acquire a new lock.
    ///
    /// - Parameters:
    ///   - ancestors: The ancestors of the item that the holder is about to change.
    ///   - lastOther: The time of the item's last change if another user made it, or else `nil`.
    package func recover(
        _ text: String, of user: UserName, on ancestors: [ItemNumber], in drive: BucketName,
        changedByOthers lastOther: Timestamp? = nil
    ) {
        let knownSince = self.knownSince.withLock { $0 }
        guard let token = LockToken(text), token.user == user, token.granted < knownSince,
            knownSince < token.granted + LockTable.memory,
            lastOther.map({ $0 < token.granted }) ?? true,
            let place = ancestors.firstIndex(of: token.item),
            !self.with({ (table, now) in table.all(at: now).contains { $0.token == text } })
        else { return }
        let seconds = LockMethods.defaultSeconds
        _ = self.insert(
            DAVLock(
                token: text, user: user, drive: drive, ancestors: Array(ancestors[...place]),
                isDeep: token.isDeep, isShared: token.isShared, owner: "",
                expires: self.environment.now + .seconds(Int64(seconds))))
    }

    package func remove(_ token: String) {
        let now = self.environment.now
        let expires = now + LockTable.maxLockDuration
        self.table.withLock { $0.remove(token, expires: expires) }
        self.announce(.ended(token: token, expires: expires), at: now)
    }

    /// Releases the locks on a moved or deleted item and its descendants.
    package func remove(below ancestors: [ItemNumber], in drive: BucketName) {
        let gone = self.with { (table, now) in table.locks(below: ancestors, in: drive, at: now) }
        for lock in gone { self.remove(lock.token) }
    }

    // MARK: Other edges

    /// The interval between digests doubles within these bounds, so a new edge catches up quickly.
    private static let digestPauses: ClosedRange<Duration> = .milliseconds(200)...(.seconds(5))
    /// The time of sending, to which the times in a message are relative.
    private static let messageTime = Instant(nanoseconds: 0)

    /// Periodically broadcasts the table's digest. Other edges reply with the updates that this one
    /// has missed.
    package func begin(on loop: any EventLoop) {
        loop.spawn {
            var pause = Self.digestPauses.lowerBound
            while true {
                let now = self.environment.now
                let digest = self.table.withLock { table in
                    table.removeExpired(at: now)
                    return table.digest(at: now)
                }
                self.announce(.digest(digest, since: self.knownSince.withLock { $0 }), at: now)
                do { try await loop.sleep(for: pause) } catch { return }
                pause = min(pause * 2, Self.digestPauses.upperBound)
            }
        }
    }

    /// Handles a message from another edge. `reply` sends a message back to that edge.
    package func receive(_ message: [UInt8], reply: ([UInt8]) -> Void) {
        let update: LockMessage
        do throws(FormatError) { update = try LockMessage(decoding: message) } catch { return }
        let now = self.environment.now
        switch update.movingClock(from: Self.messageTime, to: now) {
        case .held(let lock): self.table.withLock { $0.learn(lock, at: now) }
        case .ended(let token, let expires):
            self.table.withLock { $0.remove(token, expires: expires) }
        case .digest(let digest, let since):
            guard digest != self.table.withLock({ $0.digest(at: now) }) else {
                return self.knownSince.withLock { $0 = min($0, since) }
            }
            let missed = self.table.withLock { $0.messages(missingFrom: digest, at: now) }
            for update in missed { reply(Self.message(update, at: now)) }
        }
    }

    private func announce(_ update: LockMessage, at now: Instant) {
        self.broadcast(Self.message(update, at: now))
    }

    private static func message(_ update: LockMessage, at now: Instant) -> [UInt8] {
        update.movingClock(from: now, to: Self.messageTime).encoded
    }
}
