import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

extension DAVRequest {
    package func target(
        _ path: DAVPath, withFolder: Bool = true
    ) async throws(DAVProblem) -> DAVTarget {
        guard case .item(let drive, let path) = path.place else {
            throw DAVProblem(.forbidden, "The list of drives is read-only")
        }
        return try await self.target(path, in: drive, withFolder: withFolder)
    }

    package func target(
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

    /// Returns the ancestors that matter for locks. A recipient can't see above a shared folder,
    /// but locks there still apply.
    private func ancestors(
        of place: LocatedItem, in drive: BucketName
    ) async throws(DAVProblem) -> [ItemNumber] {
        let mayMatter = !self.locks.isEmpty || self.head.method == Method("LOCK")
        guard mayMatter, place.top != .root else { return place.ancestors }
        return try await self.ancestors(of: place.item.number, ownedBy: place.owner, in: drive)
            ?? place.ancestors
    }

    /// Returns an item's ancestors from the drive's root down, or `nil` if the item is gone.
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

    /// The kind of change, which determines the locks that apply.
    package enum Change {
        /// The item's content or properties change.
        case item
        /// The item is created, deleted or moved, which also changes its parent.
        case membership
    }

    /// Checks the request's conditional headers and lock tokens.
    ///
    /// - Throws: Status 400 for a malformed header, 412 if a condition fails, or 423 if a lock's
    ///   token is missing.
    package func check(_ target: DAVTarget, _ change: Change) async throws(DAVProblem) {
        try await self.checkConditions(target)
        try await self.checkLocks(target, change)
    }

    /// Throws 423 unless the request has the tokens of all locks that apply to the change.
    package func checkLocks(_ target: DAVTarget, _ change: Change) async throws(DAVProblem) {
        guard let lock = self.conflictingLock(target, change) else { return }
        // The locked item may since have been moved or deleted through another API.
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

    /// Throws 423 if the file was locked during the upload.
    package func checkLocksAgain(_ target: DAVTarget) async throws(DAVProblem) {
        guard !self.locks.isEmpty else { return }
        var request = self
        request.deadline = self.stepDeadline
        try await request.checkLocks(try await request.target(target.path, in: target.drive), .item)
    }

    /// Returns the first applicable lock whose token the request lacks.
    private func conflictingLock(_ target: DAVTarget, _ change: Change) -> DAVLock? {
        let held = self.locks.with { (table, now) -> [DAVLock] in
            guard !table.isEmpty else { return [] }
            var held = table.locks(on: target.ancestors, in: target.drive, at: now)
            if change == .membership || target.place == nil {
                let folder =
                    target.place == nil ? target.ancestors : Array(target.ancestors.dropLast())
                held += table.locks(on: folder, in: target.drive, at: now)
                if target.place != nil {
                    held += table.locks(below: target.ancestors, in: target.drive, at: now)
                }
            }
            return held
        }
        guard !held.isEmpty else { return nil }
        let tokens = self.head.headers.text("if").flatMap(IfHeader.init)?.tokens ?? []
        // One token is enough for all shared locks on an item.
        return held.first { lock in
            !held.contains {
                $0.ancestors.last == lock.ancestors.last && $0.user == self.user
                    && tokens.contains($0.token)
            }
        }
    }

    /// Evaluates the conditional headers of RFC 9110 §13 and the `If` header.
    func checkConditions(_ target: DAVTarget) async throws(DAVProblem) {
        guard let conditions = Conditions(self.head.headers) else {
            throw .malformed("A conditional header is malformed")
        }
        if !conditions.isEmpty {
            let current = target.item.flatMap { item in
                ETag(item.davETag).map { Validators(etag: $0, changed: item.updated) }
            }
            guard conditions.verdict(for: self.head.method, current: current) == .proceed else {
                throw .failed
            }
        }
        guard let text = self.head.headers.text("if") else { return }
        guard let header = IfHeader(text) else { throw .malformed("The If header is malformed") }
        for list in header.lists {
            var about = target
            if let url = list.resource {
                guard let path = DAVPath.path(ofURL: url)?.path else {
                    throw .malformed("The If header contains an invalid URL")
                }
                about = try await self.target(try await self.locate(path))
            }
            if self.holds(list, for: about) { return }
        }
        throw .failed
    }

    /// Recovers locks that the client names and this edge has lost, unless another user has since
    /// changed the item, which the holder wouldn't know.
    func recoverLocks(_ tokens: some Sequence<String>, on target: DAVTarget) {
        guard let place = target.place, place.role >= .editor else { return }
        let lastOther = place.item.updatedBy == self.user ? nil : place.item.updated
        for token in tokens {
            self.locks.recover(
                token, of: self.user, on: target.ancestors, in: target.drive,
                changedByOthers: lastOther)
        }
    }

    private func holds(_ list: IfHeader.List, for target: DAVTarget) -> Bool {
        self.recoverLocks(list.conditions.compactMap(\.heldToken), on: target)
        let tokens = self.locks.with { (table, now) in
            table.locks(on: target.ancestors, in: target.drive, at: now).map(\.token)
        }
        return list.conditions.allSatisfy { condition in
            let isSo: Bool
            switch condition.state {
            case .token(let token): isSo = tokens.contains(token)
            case .etag(let etag):
                isSo = target.item.flatMap { ETag($0.davETag) }.map(etag.matchesWeakly) ?? false
            }
            return isSo != condition.isNegated
        }
    }
}
