/// The last event of each item, from pages that were read at different times.
struct EventSet {
    private var last: [UInt64: RemoteEvent] = [:]
    /// The keys of `last`, in the order of their first event.
    private var order: [UInt64] = []
    /// The number of items below each folder.
    private var descendants: [UInt64: UInt64] = [:]

    mutating func add(_ event: RemoteEvent, totals: FolderTotals? = nil) {
        let number =
            switch event {
            case .changed(let item): item.number
            case .left(let number): number
            }
        if self.last.updateValue(event, forKey: number) == nil { self.order.append(number) }
        if let totals { self.descendants[number] = totals.files &+ totals.folders }
    }

    /// Returns these events, overridden by later ones.
    func merging(_ later: EventSet) -> EventSet {
        guard !self.order.isEmpty else { return later }
        var merged = self
        for event in later.order.compactMap({ later.last[$0] }) { merged.add(event) }
        return merged
    }

    /// Returns the changed items that are connected to `top`, each after its parent.
    ///
    /// The feed reports all ancestors of a change. So any other item was reported before an
    /// ancestor left.
    func items(below top: UInt64) -> [RemoteItem] {
        var children: [UInt64: [RemoteItem]] = [:]
        for number in self.order {
            guard case .changed(let item)? = self.last[number] else { continue }
            children[item.place.parent, default: []].append(item)
        }
        var items = children.removeValue(forKey: top) ?? []
        var index = 0
        while index < items.count {
            items += children.removeValue(forKey: items[index].number) ?? []
            index += 1
        }
        return items
    }

    /// Returns the events of `items(below:)`, and then `left` for all other items.
    func events(below top: UInt64) -> [RemoteEvent] {
        let items = self.items(below: top)
        let present = Set(items.map(\.number))
        return items.map { .changed($0) }
            + self.order.filter { !present.contains($0) }.map { .left($0) }
    }

    /// Returns the folders below `top` that have a child without an event, each after its parent.
    ///
    /// The server reports the number of items below each folder. If that is 10, but the folder's
    /// reported children and their own totals add up to 7, it has children without an event. For a
    /// folder that was just moved in, the caller can learn those only by listing it.
    func foldersWithOtherChildren(below top: UInt64) -> [UInt64] {
        let items = self.items(below: top)
        var counted: [UInt64: UInt64] = [:]
        for item in items {
            counted[item.place.parent, default: 0] &+= 1 &+ (self.descendants[item.number] ?? 0)
        }
        return items.filter { $0.file == nil }.map(\.number)
            .filter { self.descendants[$0] != counted[$0] ?? 0 }
    }
}

/// The contents of folders that were moved in, which the change feed doesn't report.
struct ListedFolders {
    private(set) var items = EventSet()
    private var complete: Set<UInt64> = []
    /// See `FeedCursor.incomplete`.
    private let incomplete: Set<UInt64>

    init(incomplete: Set<UInt64>) { self.incomplete = incomplete }

    func isComplete(_ folder: UInt64) -> Bool { self.complete.contains(folder) }

    mutating func add(_ items: [RemoteItem], below folder: UInt64, interrupted: [UInt64]) {
        for item in items { self.items.add(.changed(item)) }
        self.complete.formUnion([folder] + items.filter { $0.file == nil }.map(\.number))
        self.complete.subtract(interrupted)
    }

    /// Returns the reported folders whose contents are neither known, listed nor reported.
    func foldersToList(
        in reported: EventSet, below top: UInt64, _ isKnown: (UInt64) async -> Bool
    ) async -> [UInt64] {
        var missing: [UInt64] = []
        for folder in reported.foldersWithOtherChildren(below: top) where !self.isComplete(folder) {
            if !self.incomplete.contains(folder), await isKnown(folder) { continue }
            missing.append(folder)
        }
        return missing
    }
}
