import OrderedStorage
import Primitives
import Wire

/// Returns what a listener knows about an item, and the items whose changes concern it.
@Wire public struct ItemWatchQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 164, mayAnswerFromMemory: true)

    @Label("_") public let item: DriveItem
    @Label("for") @Convertible public let subject: Subject

    public var drive: BucketName { self.item.drive }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> ItemWatch {
        let found = try drive.find(ItemPath(from: self.item.number))
        guard let item = found.item else { throw DriveRefusal.noSuchItem }
        let path = found.items.map(\.number)
        guard let access = try drive.access(of: self.subject, to: found.items),
            access.allows(.viewer), found.isPresent || found.isVisible(with: access)
        else { return ItemWatch(state: nil, path: path) }
        let located = LocatedItem(item, in: found.folders, for: access)
        return ItemWatch(state: ItemWatch.State(of: located), path: path)
    }
}

/// The result of an `ItemWatchQuery`.
@Wire public struct ItemWatch: WireMessage, Equatable {
    /// What a client is notified of.
    @Wire public struct State: WireMessage, Equatable {
        public let change: VersionID
        /// `nil` if the item is in the trash, or is the root, whose empty name doesn't decode.
        public let name: ItemName?
        public let role: DriveRole
    }

    /// `nil` if the subject can't see the item.
    public let state: State?
    /// The items from the root down to this one. It includes those that the subject can't see, so
    /// it must not leave the edge.
    @Limit(2 * CatalogLimits.itemDepth) public let path: [ItemNumber]
}

extension ItemWatch.State {
    public init(of located: LocatedItem) {
        let hasName = located.isPresent && located.item.number != .root
        self.init(
            change: located.item.change, name: hasName ? located.item.name : nil, role: located.role
        )
    }
}
