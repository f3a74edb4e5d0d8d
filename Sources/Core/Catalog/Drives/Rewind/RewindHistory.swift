import Primitives

/// The pages of a `HistoryQuery`, reduced to where each item is now and where it was at the time.
///
/// An item's row says since when it has been in its place, and each of its tombstones covers one
/// earlier period. An old item for which none covers the time was outside the folder.
public struct RewindHistory: Sendable {
    let top: ItemNumber
    private var firstUndone = UInt64.max
    /// Later dates are from a wrong clock, and aren't the last change.
    private let now: Timestamp
    /// The folders and changed files below `top`, including the trash.
    private(set) var nodes: [ItemNumber: Node] = [:]
    /// The tombstones that cover the time.
    private(set) var tombstones: [ItemNumber: HistoryPage.Tombstone] = [:]
    private(set) var freeBytes = UInt64.max
    /// The time of the last change, or the query's time if there was none.
    public private(set) var lastChange: Timestamp

    struct Node {
        let place: Place
        let isDeleted: Bool
        let created: VersionID
        let placed: VersionID
        let change: VersionID
        let bytes: UInt64
        let content: Content
    }

    /// How a file gets its content at the time back.
    enum Content {
        case unchanged
        case missing
        case version(VersionID, replaced: VersionID, current: VersionID)
    }

    struct Place: Equatable {
        let folder: ItemNumber
        let name: ItemName

        var location: ItemLocation { .child(of: self.folder, key: self.name.key) }

        /// Returns a place in the same folder for an item whose name another one needs.
        func aside(_ item: ItemNumber) -> Place {
            let text = "Conflict \(item) - \(self.name)"
            let name = ItemName(text.prefix(bytes: CatalogLimits.itemNameBytes.upperBound))
            return Place(folder: self.folder, name: name ?? self.name)
        }
    }

    enum Past {
        case at(Place)
        /// The item didn't exist yet, or was in the trash.
        case absent
        case elsewhere

        var place: Place? { if case .at(let place) = self { place } else { nil } }
    }

    public init(
        of folder: ItemNumber, at time: Timestamp, now: Timestamp = Timestamp(milliseconds: .max)
    ) {
        self.top = folder
        self.now = now
        self.lastChange = time <= now ? time : Timestamp(milliseconds: 0)
    }

    /// The number of items and tombstones in memory.
    public var count: Int { self.nodes.count + self.tombstones.count }

    /// Returns whether a change was made after the time.
    func isUndone(_ change: VersionID) -> Bool { change.entry >= self.firstUndone }

    public mutating func add(_ page: HistoryPage) {
        self.freeBytes = page.freeBytes
        self.firstUndone = page.firstUndone
        self.lastChange = (page.changeTimes + page.items.map(\.item.placed)).filter {
            $0 <= self.now
        }.reduce(self.lastChange, max)
        for tombstone in page.tombstones where !self.isUndone(tombstone.row.placed) {
            self.tombstones[tombstone.row.number] = tombstone
        }
        for entry in page.items {
            let item = entry.item
            self.nodes[item.number] = Node(
                place: Place(folder: item.folder, name: item.name), isDeleted: !item.isPresent,
                created: item.createdChange, placed: item.placedChange, change: item.change,
                bytes: item.bytes,
                content: self.content(of: entry))
        }
    }

    private func content(of entry: HistoryPage.Entry) -> Content {
        guard let head = entry.item.file?.head, self.isUndone(head.version) else {
            return .unchanged
        }
        guard let version = entry.version else { return .missing }
        guard version.file.head.manifest != head.manifest else { return .unchanged }
        return .version(
            version.file.head.version, replaced: version.replacedChange, current: head.version)
    }

    func past(of item: ItemNumber) -> Past {
        let node = self.nodes[item]
        if let node, self.isUndone(node.created) { return .absent }
        if let tombstone = self.tombstones[item] {
            let place = Place(folder: tombstone.folder, name: tombstone.row.name)
            return tombstone.row.isFromTrash ? .absent : .at(place)
        }
        guard let node, !self.isUndone(node.placed) else { return .elsewhere }
        return node.isDeleted ? .absent : .at(node.place)
    }

    /// Returns an item's current ancestors, bottom up, also through the trash.
    func ancestors(of item: ItemNumber) -> [ItemNumber] {
        Self.ancestors(of: item) { self.nodes[$0]?.place }
    }

    /// Returns an item's ancestors in the tree that `place` describes, bottom up.
    static func ancestors(of item: ItemNumber, _ place: (ItemNumber) -> Place?) -> [ItemNumber] {
        var folders: [ItemNumber] = []
        while folders.count <= CatalogLimits.itemDepth, let next = place(folders.last ?? item) {
            folders.append(next.folder)
        }
        return folders
    }

    /// Returns an item's path in the tree that `place` describes, or `nil` if it isn't below `top`.
    func path(of item: ItemNumber, _ place: (ItemNumber) -> Place?) -> [ItemName]? {
        let folders = Self.ancestors(of: item, place)
        guard folders.last == self.top else { return nil }
        return ([item] + folders.dropLast()).reversed().compactMap { place($0)?.name }
    }
}
