import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

extension DAVRequest {
    func target(
        _ path: DAVPath, withFolder: Bool = true
    ) async throws(DAVProblem) -> DAVTarget {
        guard case .item(let drive, let path) = path.place else {
            throw DAVProblem(.forbidden, "This folder only lists drives")
        }
        return try await self.target(path, in: drive, withFolder: withFolder)
    }

    func target(
        _ path: ItemPath, in drive: BucketName, withFolder: Bool = true
    ) async throws(DAVProblem) -> DAVTarget {
        if let found = try await self.find(path, in: drive) {
            return DAVTarget(
                drive: drive, path: path, place: found.place, folder: nil,
                ancestors: try await self.ancestors(of: found.place, in: drive))
        }
        var folder: LocatedItem?
        if withFolder, !path.names.isEmpty {
            let above = ItemPath(from: path.start, path.names.dropLast())
            folder = try await self.find(above, in: drive)?.place
        }
        var ancestors: [ItemNumber] = []
        if let folder { ancestors = try await self.ancestors(of: folder, in: drive) }
        return DAVTarget(
            drive: drive, path: path, place: nil, folder: folder, ancestors: ancestors)
    }

    /// Users see a shared folder as the top, but a lock on a folder above holds for them, too.
    private func ancestors(
        of place: LocatedItem, in drive: BucketName
    ) async throws(DAVProblem) -> [ItemNumber] {
        let mayMatter = !self.locks.areNone || self.head.method == Method("LOCK")
        guard mayMatter, place.top != .root else { return place.ancestors }
        return try await self.ancestors(of: place.item.number, ownedBy: place.owner, in: drive)
            ?? place.ancestors
    }

    /// From the drive's root down; nil if the item is gone.
    private func ancestors(
        of item: ItemNumber, ownedBy owner: OwnerID, in drive: BucketName
    ) async throws(DAVProblem) -> [ItemNumber]? {
        guard let owner = UserName(owner.text) else { return nil }
        do throws(DriveError) {
            let found = try await self.drives.find(
                ItemPath(from: item), in: drive, for: owner, deadline: self.deadline)
            return found.place.isPresent ? found.place.ancestors : nil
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
        let item = lock.ancestors[lock.ancestors.count - 1]
        if let ancestors = try await self.ancestors(of: item, ownedBy: owner, in: target.drive) {
            guard ancestors != lock.ancestors else { throw .locked }
            self.locks.place(lock, at: ancestors)
        } else {
            self.locks.remove(lock.token)
        }
        try await self.checkLocks(target, change)
    }

    /// Throws if somebody has locked a file while its bytes were on their way.
    func checkLocksAgain(_ target: DAVTarget) async throws(DAVProblem) {
        guard !self.locks.areNone else { return }
        var request = self
        request.deadline = self.exchange.loop.now + Self.commitTimeout
        try await request.checkLocks(try await request.target(target.path, in: target.drive), .item)
    }

    /// The first lock on the target whose token the request lacks.
    private func lockInTheWay(_ target: DAVTarget, _ change: Change) -> DAVLock? {
        let held = self.locks.with { (table, now) -> [DAVLock] in
            guard !table.isEmpty else { return [] }
            var held = table.locks(on: target.ancestors, in: target.drive, at: now)
            if change == .membership || target.place == nil {
                let folder = target.place == nil ? target.ancestors : Array(target.ancestors.dropLast())
                held += table.locks(on: folder, in: target.drive, at: now)
                if target.place != nil {
                    held += table.locks(below: target.ancestors, in: target.drive, at: now)
                }
            }
            return held
        }
        guard !held.isEmpty else { return nil }
        let tokens = self.head.headers.text("if").flatMap(IfHeader.init)?.tokens ?? []
        // Of shared locks on an item one is enough.
        return held.first { lock in
            !held.contains {
                $0.ancestors.last == lock.ancestors.last && $0.user == self.user
                    && tokens.contains($0.token)
            }
        }
    }

    /// The conditions of RFC 9110 §13 and the field `If`.
    func checkConditions(_ target: DAVTarget) async throws(DAVProblem) {
        guard let conditions = Conditions(self.head.headers) else {
            throw .malformed("A condition of the request is malformed")
        }
        if !conditions.isEmpty {
            let current = target.item.flatMap { item in
                ETag(item.davTag).map { Validators(etag: $0, changed: item.updated) }
            }
            guard conditions.verdict(for: self.head.method, current: current) == .proceed else {
                throw .failed
            }
        }
        guard let text = self.head.headers.text("if") else { return }
        guard let field = IfHeader(text) else { throw .malformed("The field If is malformed") }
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
        let lastOther = place.item.updatedBy == self.user ? nil : place.item.updated
        for token in tokens {
            self.locks.takeUp(
                token, of: self.user, on: target.ancestors, in: target.drive,
                changedByOthers: lastOther)
        }
    }

    private func holds(_ list: IfHeader.List, for target: DAVTarget) -> Bool {
        self.takeUpLocks(list.conditions.compactMap(\.heldToken), on: target)
        let tokens = self.locks.with { (table, now) in
            table.locks(on: target.ancestors, in: target.drive, at: now).map(\.token)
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
