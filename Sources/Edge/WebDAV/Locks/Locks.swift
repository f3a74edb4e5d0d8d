import Catalog
import IORuntime
import Primitives
import Synchronization
import Wire

/// The locks that this edge knows. Edges tell each other of theirs.
package final class Locks: Sendable {
    package let environment: any Environment
    /// The table may lack locks from before this time. It is the start of this edge, until the
    /// table is equal to that of an older edge.
    private let knownSince: Mutex<Timestamp>
    private let table = Mutex(LockTable())
    private let broadcast: @Sendable ([UInt8]) -> Void

    package init(_ environment: any Environment, broadcast: @escaping @Sendable ([UInt8]) -> Void) {
        self.environment = environment
        self.knownSince = Mutex(environment.wallClock)
        self.broadcast = broadcast
    }

    package var isEmpty: Bool { self.table.withLock { $0.isEmpty } }

    /// Notes where the item of a lock is now.
    package func place(_ lock: DAVLock, at ancestors: [ItemNumber]) {
        let now = self.environment.now
        let placed = self.table.withLock { $0.place(lock.token, at: ancestors) }
        if let placed { self.tell(.held(placed), at: now) }
    }

    /// Reads the table.
    package func with<Value: Sendable>(_ body: (LockTable, Instant) -> Value) -> Value {
        let now = self.environment.now
        return self.table.withLock { body($0, now) }
    }

    /// False if another lock or the limit forbids it.
    package func insert(_ lock: DAVLock) -> Bool {
        let now = self.environment.now
        guard self.table.withLock({ $0.insert(lock, at: now) }) else { return false }
        self.tell(.held(lock), at: now)
        return true
    }

    /// Lets a lock last longer. Nil if it has ended, or belongs to somebody else.
    package func renew(_ token: String, of user: UserName, seconds: UInt32) -> DAVLock? {
        let now = self.environment.now
        let lock = self.table.withLock { $0.renew(token, of: user, seconds: seconds, at: now) }
        if let lock { self.tell(.held(lock), at: now) }
        return lock
    }

    /// Takes up a lock that all edges have forgotten, because all were restarted. Its holder has
    /// just named it, and could as well get a new one.
    ///
    /// - Parameters:
    ///   - ancestors: of the item that the holder is about to change.
    ///   - lastOther: when somebody else made the last change of it; nil: nobody else did.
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
        self.tell(.ended(token: token, expires: expires), at: now)
    }

    /// Ends the locks on an item that is gone from its place, and on everything below it.
    package func remove(below ancestors: [ItemNumber], in drive: BucketName) {
        let gone = self.with { (table, now) in table.locks(below: ancestors, in: drive, at: now) }
        for lock in gone { self.remove(lock.token) }
    }

    // MARK: Other edges

    /// The pause between two digests doubles within these bounds, so an edge that starts learns the
    /// locks soon.
    private static let digestPauses: ClosedRange<Duration> = .milliseconds(200)...(.seconds(5))
    /// The moment of a message, on the clock that messages use.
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
                self.tell(.digest(digest, since: self.knownSince.withLock { $0 }), at: now)
                do { try await loop.sleep(for: pause) } catch { return }
                pause = min(pause * 2, Self.digestPauses.upperBound)
            }
        }
    }

    /// - Parameter reply: sends a message to the edge that sent this one.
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

    private func tell(_ update: LockMessage, at now: Instant) {
        self.broadcast(Self.message(update, at: now))
    }

    private static func message(_ update: LockMessage, at now: Instant) -> [UInt8] {
        update.movingClock(from: now, to: Self.messageTime).encoded
    }
}
