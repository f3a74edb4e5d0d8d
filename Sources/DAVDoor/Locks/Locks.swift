import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization
import Wire

/// The locks that this edge knows. Edges tell each other of theirs.
package final class Locks: Sendable {
    package let environment: any Environment
    /// What was locked before, this edge may have forgotten.
    private let started: Timestamp
    private let table = Mutex(LockTable())
    private let tellEdges: @Sendable ([UInt8]) -> Void

    package init(_ environment: any Environment, tellEdges: @escaping @Sendable ([UInt8]) -> Void) {
        self.environment = environment
        self.started = environment.wallClock
        self.tellEdges = tellEdges
    }

    var areNone: Bool { self.table.withLock { $0.isEmpty } }

    /// Notes where the item of a lock is now.
    package func place(_ lock: DAVLock, at lineage: [ItemNumber]) {
        let now = self.environment.now
        let placed = self.table.withLock { $0.place(lock.token, at: lineage) }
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
    package func renew(_ token: String, of person: PersonName, seconds: UInt32) -> DAVLock? {
        let now = self.environment.now
        let lock = self.table.withLock { $0.renew(token, of: person, seconds: seconds, at: now) }
        if let lock { self.tell(.held(lock), at: now) }
        return lock
    }

    /// Takes up a lock that was granted before this edge started, and that no other edge knows either. Its holder has just
    /// named it, and could as well get a new one.
    ///
    /// - Parameters:
    ///   - lineage: of the item that the holder is about to change.
    ///   - lastOther: when somebody else made the last change of it; nil: nobody else did.
    package func takeUp(
        _ text: String, of person: PersonName, on lineage: [ItemNumber], in drive: BucketName,
        changedByOthers lastOther: Timestamp? = nil
    ) {
        guard let token = LockToken(text), token.person == person, token.granted < self.started,
            self.started < token.granted + LockTable.memory,
            lastOther.map({ $0 < token.granted }) ?? true,
            let place = lineage.firstIndex(of: token.item),
            !self.with({ (table, now) in table.all(at: now).contains { $0.token == text } })
        else { return }
        let seconds = LockOperations.usualSeconds
        _ = self.insert(
            DAVLock(
                token: text, person: person, drive: drive, lineage: Array(lineage[...place]),
                isDeep: token.isDeep, isShared: token.isShared, owner: "",
                href: "/dav/\(drive):\(token.item)", seconds: seconds,
                ends: self.environment.now + .seconds(Int64(seconds))))
    }

    package func remove(_ token: String) {
        let now = self.environment.now
        let expires = now + LockTable.longestLock
        self.table.withLock { $0.remove(token, expires: expires) }
        self.tell(.ended(token: token, expires: expires), at: now)
    }

    /// Ends the locks on an item that is gone from its place, and on everything below it.
    func remove(below lineage: [ItemNumber], in drive: BucketName) {
        let gone = self.with { (table, now) in table.locks(below: lineage, in: drive, at: now) }
        for lock in gone { self.remove(lock.token) }
    }

    // MARK: Other edges

    /// The pause between two digests doubles within these bounds, so an edge that starts learns the locks soon.
    private static let digestPauses: ClosedRange<Duration> = .milliseconds(200)...(.seconds(5))
    /// The moment of a message, on the clock that messages use.
    private static let messageTime = Instant(nanoseconds: 0)

    /// Sends the digest of the table regularly. The other edges reply with the news that this one has missed.
    package func begin(on loop: any EventLoop) {
        loop.spawn {
            var pause = Self.digestPauses.lowerBound
            while true {
                let now = self.environment.now
                let digest = self.table.withLock { table in
                    table.removeExpired(at: now)
                    return table.digest(at: now)
                }
                self.tell(.digest(digest), at: now)
                do { try await loop.sleep(for: pause) } catch { return }
                pause = min(pause * 2, Self.digestPauses.upperBound)
            }
        }
    }

    /// - Parameter reply: sends a message to the edge that sent this one.
    package func receive(_ message: [UInt8], reply: ([UInt8]) -> Void) {
        let news: LockNews
        do throws(FormatFault) { news = try LockNews(decoding: message) } catch { return }
        let now = self.environment.now
        switch news.movingClock(from: Self.messageTime, to: now) {
        case .held(let lock): self.table.withLock { $0.learn(lock, at: now) }
        case .ended(let token, let expires):
            self.table.withLock { $0.remove(token, expires: expires) }
        case .digest(let digest):
            let missed = self.table.withLock { $0.news(missingFrom: digest, at: now) }
            for news in missed { reply(Self.message(news, at: now)) }
        }
    }

    private func tell(_ news: LockNews, at now: Instant) {
        self.tellEdges(Self.message(news, at: now))
    }

    private static func message(_ news: LockNews, at now: Instant) -> [UInt8] {
        news.movingClock(from: now, to: Self.messageTime).encoded
    }
}

/// A place that a request reads or changes, and what is there.
struct DAVTarget {
    let drive: BucketName
    let path: ItemPath
    /// Nil if nothing is there.
    let place: LocatedItem?
    /// Of the folder that a missing item would be in; nil if that is missing, too.
    let folder: LocatedItem?

    var item: Item? { self.place?.item }

    /// That of the item, from the drive's root down where that matters for locks. A new item takes on the locks of its
    /// folder.
    let lineage: [ItemNumber]

    init(
        drive: BucketName, path: ItemPath, place: LocatedItem?, folder: LocatedItem?,
        lineage: [ItemNumber]? = nil
    ) {
        self.drive = drive
        self.path = path
        self.place = place
        self.folder = folder
        self.lineage = lineage ?? (place ?? folder)?.lineage ?? []
    }

    /// What must still hold when the change is decided, so that conditions that were checked before count.
    var precondition: ItemPrecondition { self.item.map { .revision($0.revision) } ?? .absent }
}

extension DAVRequest {
    func target(
        _ path: DAVPath, withFolder: Bool = true
    ) async throws(DAVProblem) -> DAVTarget {
        guard case .item(let drive, let path) = path.place else {
            throw DAVProblem(.forbidden, "This folder only lists drives")
        }
        if let found = try await self.find(path, in: drive) {
            return DAVTarget(
                drive: drive, path: path, place: found.place, folder: nil,
                lineage: try await self.lineage(of: found.place, in: drive))
        }
        var folder: LocatedItem?
        if withFolder, !path.names.isEmpty {
            let above = ItemPath(from: path.start, path.names.dropLast())
            folder = try await self.find(above, in: drive)?.place
        }
        var lineage: [ItemNumber] = []
        if let folder { lineage = try await self.lineage(of: folder, in: drive) }
        return DAVTarget(
            drive: drive, path: path, place: nil, folder: folder, lineage: lineage)
    }

    /// People see a shared folder as the top, but a lock on a folder above holds for them, too.
    private func lineage(
        of place: LocatedItem, in drive: BucketName
    ) async throws(DAVProblem) -> [ItemNumber] {
        let mayMatter = !self.locks.areNone || self.head.method == Method("LOCK")
        guard mayMatter, place.top != .root else { return place.lineage }
        return try await self.lineage(of: place.item.number, ownedBy: place.owner, in: drive)
            ?? place.lineage
    }

    /// From the drive's root down; nil if the item is gone.
    private func lineage(
        of item: ItemNumber, ownedBy owner: OwnerID, in drive: BucketName
    ) async throws(DAVProblem) -> [ItemNumber]? {
        guard let owner = PersonName(owner.text) else { return nil }
        do throws(DriveFault) {
            let found = try await self.drives.find(
                ItemPath(from: item), in: drive, for: owner, deadline: self.deadline)
            return found.place.isPresent ? found.place.lineage : nil
        } catch {
            guard case .refused = error else { throw DAVProblem(error) }
            return nil
        }
    }

    /// What the request must not disturb.
    enum Change {
        /// The item's bytes or properties.
        case item
        /// The item comes, goes or moves, which also changes its folder.
        case membership
    }

    /// Throws unless the conditions of the request hold, and it has the tokens of all locks that are in its way.
    func check(_ target: DAVTarget, _ change: Change) async throws(DAVProblem) {
        try await self.checkConditions(target)
        try await self.checkLocks(target, change)
    }

    /// Throws unless the request has the tokens of all locks that are in its way.
    func checkLocks(_ target: DAVTarget, _ change: Change) async throws(DAVProblem) {
        guard let lock = self.lockInTheWay(target, change) else { return }
        // Its item may have been moved or deleted by another door since.
        guard let owner = (target.place ?? target.folder)?.owner else { throw .locked }
        let item = lock.lineage[lock.lineage.count - 1]
        if let lineage = try await self.lineage(of: item, ownedBy: owner, in: target.drive) {
            guard lineage != lock.lineage else { throw .locked }
            self.locks.place(lock, at: lineage)
        } else {
            self.locks.remove(lock.token)
        }
        try await self.checkLocks(target, change)
    }

    /// The first lock on the target whose token the request lacks.
    private func lockInTheWay(_ target: DAVTarget, _ change: Change) -> DAVLock? {
        let held = self.locks.with { (table, now) -> [DAVLock] in
            guard !table.isEmpty else { return [] }
            var held = table.locks(on: target.lineage, in: target.drive, at: now)
            if change == .membership || target.place == nil {
                let folder = target.place == nil ? target.lineage : Array(target.lineage.dropLast())
                held += table.locks(on: folder, in: target.drive, at: now)
                if target.place != nil {
                    held += table.locks(below: target.lineage, in: target.drive, at: now)
                }
            }
            return held
        }
        guard !held.isEmpty else { return nil }
        let tokens = self.head.fields.text("if").flatMap(IfField.init)?.tokens ?? []
        // Of shared locks on an item one is enough.
        return held.first { lock in
            !held.contains {
                $0.lineage.last == lock.lineage.last && $0.person == self.person
                    && tokens.contains($0.token)
            }
        }
    }

    /// The conditions of RFC 9110 §13 and the field `If`.
    func checkConditions(_ target: DAVTarget) async throws(DAVProblem) {
        guard let conditions = Conditions(self.head.fields) else {
            throw .malformed("A condition of the request is malformed")
        }
        if !conditions.isEmpty {
            let current = target.item.flatMap { item in
                ETag(item.davTag).map { Validators(etag: $0, lastModified: item.modified) }
            }
            guard conditions.verdict(for: self.head.method, current: current) == .proceed else {
                throw .failed
            }
        }
        guard let text = self.head.fields.text("if") else { return }
        guard let field = IfField(text) else { throw .malformed("The field If is malformed") }
        for list in field.lists {
            var about = target
            if let url = list.resource {
                guard let path = DAVPath.path(ofURL: url)?.path else {
                    throw .malformed("The field If names no URL")
                }
                about = try await self.target(try await self.locate(path))
            }
            if self.holds(list, for: about) { return }
        }
        throw .failed
    }

    /// Takes up the locks that the client names and this edge has forgotten. Not if somebody else has changed the item since:
    /// the holder doesn't know that text.
    func takeUpLocks(_ tokens: some Sequence<String>, on target: DAVTarget) {
        guard let place = target.place, place.role >= .editor else { return }
        let lastOther = place.item.updatedBy == self.person ? nil : place.item.updated
        for token in tokens {
            self.locks.takeUp(
                token, of: self.person, on: target.lineage, in: target.drive,
                changedByOthers: lastOther)
        }
    }

    private func holds(_ list: IfField.List, for target: DAVTarget) -> Bool {
        self.takeUpLocks(list.conditions.compactMap(\.heldToken), on: target)
        let tokens = self.locks.with { (table, now) in
            table.locks(on: target.lineage, in: target.drive, at: now).map(\.token)
        }
        return list.conditions.allSatisfy { condition in
            let isSo: Bool
            switch condition.state {
            case .token(let token): isSo = tokens.contains(token)
            case .tag(let tag):
                isSo = target.item.flatMap { ETag($0.davTag) }.map(tag.matchesWeakly) ?? false
            }
            return isSo != condition.isNegated
        }
    }
}
