import OrderedStorage
import Primitives
@_spi(Testing) import SyncPlan

/// A broken property.
struct Violation: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}

/// A device: its disk, and the parts of a sync agent that feed the trees.
final class ModelDevice {
    let name: String
    var disk = ModelTree()
    var isWritable = true
    var editable: Set<EntryID> = []
    /// Without them, a scan knows items only by their names.
    var hasBirthTimes = true
    /// The questions of the last plan.
    var questions: [Question] = []
    /// The items for which the server sends placeholders.
    var withheld: Set<UInt64> = []
    private(set) var hasScanned = false
    private(set) var trees: SyncTrees
    /// The uploads that the server has applied, and whose responses are still on their way.
    var responses: [(id: EntryID, change: SentChange, stamp: RemoteStamp)] = []
    let store = MemoryStore(families: SyncTrees.storeOptions.families, isLogged: true)
    /// The states of the server that the change feed has reported. A cursor is an index.
    private var snapshots = [ModelTree()]

    init(_ name: String) throws {
        self.name = name
        self.trees = try SyncTrees(self.store)
        self.trees.updatePosition { $0.number = ModelTree.root }
        self.trees.updatePosition { $0.cursor = "0" }
        self.exclude([])
        try self.trees.commit()
    }

    /// Loses everything that was not committed.
    func restart() throws {
        self.trees = try SyncTrees(self.store)
        self.responses = []
        self.hasScanned = false
    }

    func exclude(_ paths: [String]) {
        self.trees.setRules(SyncRules(patterns: Array("*.[tT][mM][pP]".utf8), excludedPaths: paths))
    }

    func ignores(_ number: UInt64, in tree: ModelTree) -> Bool {
        tree.items[number]?.name.lowercased().hasSuffix(".tmp") == true
    }

    // MARK: The local tree

    /// Brings the local tree up to date. An entry follows its inode, or else stays at its place.
    func scan() {
        self.hasScanned = true
        let inodes = self.disk.below { self.ignores($0, in: self.disk) }
        var ids = [ModelTree.root: EntryID.root]
        var found: [EntryID: (node: TreeNode, stamp: LocalStamp)] = [:]
        for inode in inodes {
            guard let item = self.disk.items[inode], let parent = ids[item.parent] else { continue }
            let (place, stamp) = (Place(parent, item.name), self.stamp(inode))
            var entry = self.hasBirthTimes ? self.trees.entry(withInode: inode) : nil
            if !self.hasBirthTimes {
                entry = self.entry(named: place, isFolder: item.isFolder)
                if found[entry?.id ?? .root] != nil { entry = nil }
            } else if entry == nil, let old = self.trees.entry(at: place, on: .local),
                !old.isFolder, !item.isFolder, !inodes.contains(old.localStamp?.inode ?? 0)
            {
                entry = old
            }
            let isHashed = entry?.localStamp == stamp && entry?.local?.content?.hash != nil
            let id = entry?.id ?? self.trees.create(isFolder: item.isFolder)
            let content = item.value.map { Content($0, isHashed: isHashed) }
            ids[inode] = id
            found[id] = (TreeNode(place, content: content, attributes: item.attributes), stamp)
        }
        self.trees.walk(.root, on: .local) { entry in
            if found[entry.id]?.node.place != entry.local?.place {
                self.trees.update(entry.id) { $0.local = nil }
            }
            return true
        }
        for id in inodes.compactMap({ ids[$0] }) {
            guard let (node, stamp) = found[id], let entry = self.trees[id],
                entry.local != node || entry.localStamp != stamp
            else { continue }
            self.trees.update(id) { ($0.local, $0.localStamp) = (node, stamp) }
        }
    }

    /// Returns the entry that had a place, or that the agent may have moved there before a crash.
    private func entry(named place: Place, isFolder: Bool) -> SyncEntry? {
        if let entry = self.trees.entry(at: place, on: .local), entry.isFolder == isFolder {
            return entry
        }
        let due = self.trees.entry(at: place, on: .remote)
        let aside = Planner.entry(movedAsideAs: place.name).flatMap { self.trees[$0] }
        guard let entry = due ?? aside, entry.isFolder == isFolder, entry.localStamp != nil else {
            return nil
        }
        guard let path = self.trees.path(of: entry.id, on: .local) else {
            return entry.synced?.place == place ? entry : nil
        }
        let isGone = !self.disk.items.keys.contains { self.disk.path(of: $0) == path }
        return isGone && entry.isMoved(on: .remote) ? entry : nil
    }

    func stamp(_ inode: UInt64) -> LocalStamp {
        let item = self.disk.items[inode]
        return LocalStamp(
            inode: inode, created: 1, modified: item?.modified.nanoseconds ?? 0,
            changed: item?.isFolder == false ? Int64(item?.change ?? 0) : 0)
    }

    // MARK: The remote tree

    /// Reads the change feed, or lists the whole drive if `isComplete`.
    func follow(_ server: ModelTree, isComplete: Bool = false) throws {
        let old = self.snapshots[Int(self.trees.position.cursor) ?? 0]
        var update = RemoteUpdate(isComplete: isComplete)
        for (number, item) in server.items where isComplete || old.items[number] != item {
            var node = RemoteNode(
                parent: item.parent, name: item.name,
                content: item.value.map { Content($0, isHashed: item.isHashed) },
                isExecutable: item.isExecutable, isOwnerOnly: item.isOwnerOnly,
                stamp: RemoteStamp(number, item))
            if self.withheld.contains(number) {
                (node.name, node.isExecutable, node.isOwnerOnly) = ("withheld", false, false)
                (node.stamp.version, node.stamp.modified) = (RemoteStamp.placeholderVersion, 0)
                node.stamp.updated = Timestamp(milliseconds: 0)
                node.content?.hash = nil
            }
            update.change(node)
        }
        for (number, item) in old.items where !isComplete && server.items[number] == nil {
            // The feed doesn't report the contents of a deleted folder.
            if item.parent == ModelTree.root || server.items[item.parent] != nil {
                update.remove(number)
            }
        }
        guard isComplete || self.trees.arePlaceholdersReplaced(by: update) else {
            return try self.follow(server, isComplete: true)
        }
        guard self.trees.apply(update) else { throw Violation("a valid update was rejected") }
        self.trees.updatePosition { $0.cursor = "\(self.snapshots.count)" }
        self.snapshots.append(server)
        let totals = self.trees.totals
        guard totals.files + totals.folders == server.items.count else {
            throw Violation("the remote tree's totals are wrong")
        }
    }
}

extension RemoteStamp {
    init(_ number: UInt64, _ item: ModelTree.Item) {
        self.init(
            number: number, version: item.version,
            change: ChangeNumber(rawValue: UInt128(item.change)),
            modified: item.modified.nanoseconds, updated: item.modified, updatedBy: "server")
    }
}
