import Primitives

/// An item as the server describes it.
@Memberwise public struct RemoteNode: Equatable, Sendable {
    /// The parent's item number.
    public var parent: UInt64
    public var name: String
    /// The content, or `nil` for a folder.
    public var content: Content?
    public var isExecutable: Bool
    public var isOwnerOnly: Bool = false
    public var stamp: RemoteStamp
}

/// The changes of the remote tree between two consistent states.
public struct RemoteUpdate: Sendable {
    /// The last state of each item by number, which is `nil` if it has left the folder.
    private(set) var items: [UInt64: RemoteNode?] = [:]
    /// Whether `items` is the whole tree, so that all other items have left.
    public let isComplete: Bool
    private var hasRemovals = false

    public init(isComplete: Bool = false) { self.isComplete = isComplete }

    public mutating func change(_ item: RemoteNode) { self.items[item.stamp.number] = item }

    /// Records that an item was deleted or moved out, with whatever is still below it.
    public mutating func remove(_ number: UInt64) {
        self.items[number] = .some(nil)
        self.hasRemovals = true
    }

    public func contains(_ number: UInt64) -> Bool { self.items[number] != nil }

    public var hasPlaceholders: Bool {
        self.items.values.contains { $0?.stamp.isPlaceholder == true }
    }

    /// Returns an item's state, or `nil` if it or one of its ancestors has left.
    func item(_ number: UInt64) -> RemoteNode? {
        guard let item = self.items[number] ?? nil else { return nil }
        var ancestor = item
        for _ in 0..<(self.hasRemovals ? SyncTrees.maxDepth : 0) {
            guard let listed = self.items[ancestor.parent] else { break }
            guard let listed else { return nil }
            ancestor = listed
        }
        return item
    }
}

extension SyncTrees {
    /// Applies `update` to the remote tree. Excluded paths follow the folders that it moves.
    ///
    /// Items are identified by number, so a rename keeps its entry. The update has no order, and
    /// only its end state is a valid tree: if `a` and `b` have swapped names, applying either first
    /// would collide. So this gives every item an entry, detaches all that have changed, attaches
    /// them at their new places, and only then checks for cycles.
    ///
    /// - Returns: `false` if the result is not a tree of valid names. The trees must then be
    ///   discarded without a commit.
    @_spi(Testing) public func apply(_ update: RemoteUpdate) -> Bool {
        let anchors = self.rules.excludedPaths.map(self.anchor)
        var removed: [EntryID] = []
        if update.isComplete {
            self.walk(.root, on: .remote) { entry in
                if !update.contains(entry.remoteStamp?.number ?? 0) { removed.append(entry.id) }
                return true
            }
        }
        var changed: [(old: SyncEntry, item: RemoteNode)] = []
        let unconfirmed = self.unconfirmedCreations()
        for number in update.items.keys.sorted() where number != self.position.number {
            let known = self.entry(withNumber: number)
            guard let item = update.item(number) else {
                if let known { removed.append(known.id) }
                continue
            }
            // The server isn't trusted with names: `..` would lead out of the synced folder.
            guard SyncRules.isValid(name: item.name),
                let entry = known ?? self.introduce(item, unconfirmed),
                entry.isFolder == (item.content == nil)
            else { return false }
            if entry.remote == nil || entry.remoteStamp != item.stamp || entry.isPlaceholder {
                changed.append((entry, item))
            }
        }
        // Free all places first, since items may have swapped them.
        for id in removed + changed.map(\.old.id) { self.update(id) { $0.remote = nil } }
        // Placeholders come last, and take names that are left.
        for isLast in [false, true] {
            for (old, item) in changed where item.stamp.isPlaceholder == isLast {
                guard self.attach(old, as: item) else { return false }
            }
        }
        for id in removed {
            self.update(id) { $0.isExcluded = false }
            self.walk(id, on: .remote) { child in
                self.update(child.id) { ($0.remote, $0.isExcluded) = (nil, false) }
                return true
            }
        }
        self.moveExcludedPaths(to: anchors)
        return self.reviewMoves(changed.map(\.old))
    }

    /// Returns whether `update` describes or removes every placeholder, as `apply` requires.
    ///
    /// A *placeholder* is an item that left the share while the feed was being read. The server
    /// withholds its name and content, since the user may no longer see them.
    public func arePlaceholdersReplaced(by update: RemoteUpdate) -> Bool {
        self.placeholders.sorted().allSatisfy { id in
            let numbers = self.ancestry(of: id, on: .remote).compactMap {
                self[$0]?.remoteStamp?.number
            }
            guard let nearest = numbers.first(where: update.contains) else { return false }
            return nearest == numbers.first || update.item(nearest) == nil
        }
    }

    /// Returns whether an entry is a placeholder or is in one, and so must wait for the next pass.
    func isWithheld(_ id: EntryID) -> Bool {
        !self.placeholders.isEmpty
            && self.ancestry(of: id, on: .remote).contains(where: self.placeholders.contains)
    }

    /// Returns a placeholder's last known name, so that the same rules apply to it, or else one
    /// that other users can't predict.
    private func placeholderName(for old: SyncEntry, in parent: EntryID) -> String {
        guard let name = (old.remote ?? old.synced)?.place.name,
            self.entry(at: Place(parent, name), on: .remote) == nil
        else { return self.inventedName(for: old.id) }
        return name
    }

    private func inventedName(for id: EntryID) -> String {
        "withheld \(self.position.writer ^ id.rawValue)"
    }

    /// Returns whether an entry is, or is in, a placeholder that couldn't keep its last known name.
    func hasInventedPath(_ id: EntryID) -> Bool {
        self.ancestry(of: id, on: .remote).contains {
            self.placeholders.contains($0)
                && self[$0]?.remote?.place.name == self.inventedName(for: $0)
        }
    }

    private func id(ofNumber number: UInt64) -> EntryID? {
        number == self.position.number ? .root : self.entry(withNumber: number)?.id
    }

    /// Returns the new entries that were sent without a response yet, by the name that was sent.
    private func unconfirmedCreations() -> [String: [EntryID]] {
        var creations: [String: [EntryID]] = [:]
        for id in self.openIDs {
            guard let entry = self[id], entry.remoteStamp == nil else { continue }
            for place in entry.sent.compactMap(\.place) {
                creations[place.name, default: []].append(id)
            }
        }
        return creations
    }

    /// Returns the entry for an unknown item: the one that this device sent, or else a new one.
    ///
    /// If the response to a creation was lost, the item first appears in the feed. As a new entry,
    /// it would look like another device's file of the same name, and conflict with our own.
    private func introduce(_ item: RemoteNode, _ unconfirmed: [String: [EntryID]]) -> SyncEntry? {
        var sender: EntryID?
        if !item.stamp.isPlaceholder, let candidates = unconfirmed[item.name],
            let parent = self.id(ofNumber: item.parent)
        {
            let place = Place(parent, item.name)
            let creates = { (sent: SentChange) in
                sent.place == place && sent.content == item.content
            }
            let senders = candidates.lazy.compactMap { self[$0] }.filter {
                $0.remoteStamp == nil && $0.sent.contains(where: creates)
            }
            // An entry is sent again only if its earlier attempt seems to have failed.
            sender = (senders.first { $0.sent.last.map(creates) == true } ?? senders.first)?.id
        }
        let id = sender ?? self.create(isFolder: item.content == nil)
        self.update(id) { $0.remoteStamp = item.stamp }
        return self[id]
    }

    private func attach(_ old: SyncEntry, as item: RemoteNode) -> Bool {
        guard let parent = self.id(ofNumber: item.parent),
            parent == .root || self[parent]?.isFolder == true
        else { return false }
        var node = TreeNode(
            Place(parent, item.name), content: item.content,
            attributes: NodeAttributes(
                isExecutable: item.isExecutable, isOwnerOnly: item.isOwnerOnly,
                modified: item.content == nil ? 0 : item.stamp.modified))
        if item.stamp.isPlaceholder { node.place.name = self.placeholderName(for: old, in: parent) }
        guard self.entry(at: node.place, on: .remote) == nil else { return false }
        // The server omits a hash that it would have to compute. Keep the one computed earlier.
        if item.content?.hash == nil, old.remoteStamp?.version == item.stamp.version,
            !old.isPlaceholder, let known = old.remote
        {
            node.content = known.content
        }
        self.update(old.id) { entry in
            entry.remote = node
            entry.remoteStamp = item.stamp
            guard !entry.isPlaceholder else { return }
            // The feed shows a change of ours, which confirms it even if its response was lost.
            if let own = entry.sent.last(where: { $0.isApplied(to: node) }) { entry.confirm(own) }
        }
        return true
    }
}
