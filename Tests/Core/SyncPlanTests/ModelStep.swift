import Primitives
@_spi(Testing) import SyncPlan

/// A step with what the agent knew when it was planned, which is what its conditions test.
struct ModelStep {
    let step: Step
    let entry: SyncEntry
    /// The entry's folders, and the target of a move or copy.
    private var folders: [EntryID: SyncEntry] = [:]
    private let conflictName: (Int) -> String
    /// The deepest folder above a move's target that the server has, and the path from there.
    private var route: (folder: EntryID, path: [String]) = (.root, [])

    init(_ step: Step, on device: ModelDevice, now: Timestamp) throws {
        guard let entry = device.trees[step.id] else { throw Violation("\(step) has no entry") }
        (self.step, self.entry) = (step, entry)
        self.conflictName = { [user = device.name] in
            ConflictName.make(
                entry.local?.place.name ?? "", isFolder: false,
                origin: .local(user: user, device: "pc"), time: now, number: $0)
        }
        for place in [entry.local?.place, entry.remote?.place, self.target].compactMap(\.self) {
            self.folders[place.parent] = device.trees[place.parent]
        }
        for case .keepsReaders(let item, let folder) in step.conditions {
            for id in [item, folder] { self.folders[id] = device.trees[id] }
        }
        guard let target else { return }
        self.route = (target.parent, [target.name])
        while let folder = device.trees[self.route.folder], folder.remote == nil,
            let place = folder.local?.place
        {
            self.route = (place.parent, [place.name] + self.route.path)
        }
        self.folders[self.route.folder] = device.trees[self.route.folder]
    }

    var target: Place? {
        switch self.step.operation {
        case .move(_, let place), .renameAside(let place), .copyRemote(let place): place
        default: nil
        }
    }

    /// The side that the step changes, if any.
    var changedSide: Side? {
        switch self.step.operation {
        case .createFolder(let side), .move(let side, _), .delete(let side),
            .setAttributes(let side, _):
            side
        case .renameAside, .download: .local
        case .upload, .copyRemote: .remote
        case .hash, .checkHistory: nil
        }
    }

    /// Carries out the step. Returns the number of its item, or `nil` if a condition has failed.
    func perform(disk: inout ModelTree, server: inout ModelTree) -> UInt64? {
        switch self.step.operation {
        case .hash(.local): return self.unchanged(on: .local, in: disk)
        case .hash(.remote), .checkHistory: return self.sameVersion(on: server)
        case .download(let keepsLocal):
            guard let number = self.sameVersion(on: server), var item = server.items[number],
                let planned = self.entry.remote
            else { return nil }
            // The agent learns of attributes only from the feed.
            item.attributes = planned.attributes
            return self.download(item, to: &disk, keepsLocal: keepsLocal)
        case .upload:
            guard let inode = self.unchanged(on: .local, in: disk), let item = disk.items[inode]
            else { return nil }
            guard self.entry.remote != nil else { return self.create(item, on: .remote, &server) }
            guard let number = self.sameVersion(on: server) else { return nil }
            server.update(number) {
                let staysPrivate = $0.isOwnerOnly && item.value ?? 0 > 0
                $0.overwrite(with: item)
                if staysPrivate { $0.isOwnerOnly = true }
            }
            return number
        case .copyRemote:
            guard let item = self.sameVersion(on: server).flatMap({ server.items[$0] }) else {
                return nil
            }
            return self.create(item, on: .remote, &server)
        default:
            return self.changedSide == .local
                ? self.perform(on: .local, &disk) : self.perform(on: .remote, &server)
        }
    }

    /// Records the outcome of a step that has succeeded, as the agent does.
    func record(_ number: UInt64, on device: ModelDevice, server: ModelTree) {
        let (id, trees, item) = (self.step.id, device.trees, device.disk.items[number])
        let version = self.entry.remoteStamp?.version ?? ""
        switch self.step.operation {
        case .hash(.local): trees.update(id) { $0.local?.content = item?.value.map { Content($0) } }
        case .hash(.remote):
            let hash = server.items[number]?.value.flatMap { Content($0).hash }
            trees.didHashRemote(id, version: version, hash: hash)
        case .checkHistory:
            let versions = (server.items[number]?.versions ?? []).enumerated().reversed()
            trees.didCheckHistory(id, versions: versions.map { ("\($0 + 1)", Content($1).hash) })
        case .createFolder(.local), .download:
            guard let item, let place = (self.entry.local ?? self.entry.remote)?.place else {
                return
            }
            let node = TreeNode(
                place, content: item.value.map { Content($0) }, attributes: item.attributes)
            trees.didWriteLocal(id, node, stamp: device.stamp(number))
            trees.didHashRemote(id, version: version, hash: node.content?.hash)
        case .move(.local, let place): trees.didMoveLocal(id, to: place, isAside: false)
        case .renameAside(let place): trees.didMoveLocal(id, to: place, isAside: true)
        case .setAttributes(.local, let new): trees.didSetAttributes(id, new)
        case .delete(.local): if item == nil { trees.untrack(id) } else { trees.didKeepFolder(id) }
        case .delete(.remote): trees.didDeleteRemote(id)
        case .createFolder, .move, .setAttributes, .upload, .copyRemote: break
        }
        if self.changedSide == .local {
            trees.update(id) { if $0.local != nil { $0.localStamp = device.stamp(number) } }
        }
    }

    // MARK: Effects

    private func perform(on side: Side, _ tree: inout ModelTree) -> UInt64? {
        if case .createFolder = self.step.operation {
            return self.create(ModelTree.Item(parent: 0, name: ""), on: side, &tree)
        }
        guard let number = self.unchanged(on: side, in: tree) else { return nil }
        switch self.step.operation {
        case .setAttributes(_, let new): tree.update(number) { $0.attributes = new }
        case .delete where side == .local:
            if tree.children(of: number).isEmpty { tree.delete(number) }
        case .delete:
            guard
                !self.entry.isFolder
                    || tree.items[number].map({ ChangeNumber(rawValue: UInt128($0.change)) })
                        == self.entry.remoteStamp?.change
            else { return nil }
            tree.delete(number)
        default:
            guard let target, let parent = self.number(of: target.parent, on: side),
                tree.move(number, to: parent, target.name)
            else { return nil }
        }
        return number
    }

    private func create(_ source: ModelTree.Item, on side: Side, _ tree: inout ModelTree) -> UInt64?
    {
        guard let place = self.target ?? self.entry[side.other]?.place,
            let parent = self.number(of: place.parent, on: side)
        else { return nil }
        var item = ModelTree.Item(parent: parent, name: place.name)
        item.overwrite(with: source)
        return tree.create(item)
    }

    private func download(_ item: ModelTree.Item, to disk: inout ModelTree, keepsLocal: Bool)
        -> UInt64?
    {
        guard self.entry.local != nil else { return self.create(item, on: .local, &disk) }
        guard let inode = self.unchanged(on: .local, in: disk), var copy = disk.items[inode] else {
            return nil
        }
        for number in 1..<100 where keepsLocal {
            copy.name = self.conflictName(number)
            if disk.create(copy) != nil { break }
        }
        disk.update(inode) { $0.overwrite(with: item) }
        return inode
    }

    /// Applies an atomic batch, and returns the new tree, unless one of its steps is impossible.
    static func rearranging(_ server: ModelTree, by steps: [ModelStep]) -> ModelTree? {
        var (moves, deletions) = ([(UInt64, UInt64, [String])](), [UInt64]())
        for step in steps where step.step.operation != .createFolder(.remote) {
            guard let number = step.unchanged(on: .remote, in: server) else { return nil }
            if let folder = step.number(of: step.route.folder, on: .remote), step.target != nil {
                moves.append((number, folder, step.route.path))
            } else {
                guard step.hasSameChange(in: server) else { return nil }
                deletions.append(number)
            }
        }
        var result = server
        return result.rearrange(moves, deleting: deletions) ? result : nil
    }

    // MARK: Conditions

    private func hasSameChange(in server: ModelTree) -> Bool {
        let item = server.items[self.entry.remoteStamp?.number ?? 0]
        return item.map { ChangeNumber(rawValue: UInt128($0.change)) }
            == self.entry.remoteStamp?.change
    }

    /// Returns the code with which the server refuses to go from `old` to `new` by this step.
    func refusal(from old: ModelTree, to new: ModelTree, isServerOld: Bool) -> String? {
        let number = self.entry.remoteStamp?.number ?? 0
        var (before, after) = (old.readers(of: number), new.readers(of: number))
        for condition in self.step.conditions {
            if isServerOld, condition != .unchanged { return "unsupported" }
            switch condition {
            case .unchanged: if !self.hasSameChange(in: old) { return "changed" }
            case .unshared: if old.items[number]?.readers != [] { return "shared" }
            case .sameReaders: if before != after { return Self.code(before, after) }
            case .noNewReaders: if !after.isSubset(of: before) { return Self.code(before, after) }
            case .keepsReaders(let item, let folder):
                before = old.readers(of: self.number(of: item, on: .remote) ?? 0)
                after = old.readers(in: self.number(of: folder, on: .remote) ?? 0)
                if !before.isSubset(of: after) { return Self.code(before, after) }
            }
        }
        return nil
    }

    private static func code(_ before: Set<String>, _ after: Set<String>) -> String {
        after.isSubset(of: before)
            ? "readers-lost"
            : before.isSubset(of: after) ? "readers-added" : "readers-added-and-lost"
    }

    private func number(of id: EntryID, on side: Side) -> UInt64? {
        guard id != .root else { return ModelTree.root }
        let entry = id == self.entry.id ? self.entry : self.folders[id]
        guard entry?[side] != nil else { return nil }
        return side == .local ? entry?.localStamp?.inode : entry?.remoteStamp?.number
    }

    private func sameVersion(on server: ModelTree) -> UInt64? {
        guard let stamp = self.entry.remoteStamp else { return nil }
        return server.items[stamp.number]?.version == stamp.version ? stamp.number : nil
    }

    /// Returns the entry's item, if it has the place and content that the step was planned for.
    private func unchanged(on side: Side, in tree: ModelTree) -> UInt64? {
        guard let number = self.number(of: self.entry.id, on: side), let item = tree.items[number],
            let place = self.entry[side]?.place, item.name == place.name,
            item.parent == self.number(of: place.parent, on: side)
        else { return nil }
        if side == .remote { return self.sameVersion(on: tree) }
        return item.isFolder || self.entry.localStamp?.changed == Int64(item.change) ? number : nil
    }
}

extension ModelTree.Item {
    fileprivate mutating func overwrite(with source: Self) {
        self.versions += source.versions.suffix(1)
        self.attributes = source.attributes
        self.isHashed = true
    }
}
