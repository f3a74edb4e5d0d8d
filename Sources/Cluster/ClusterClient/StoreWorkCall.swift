import Catalog
import Primitives
import Wire

/// Asks a group's leader which of all the groups that it leads have work for the calling store.
@Wire package struct StoreWorkCall: LeaderCall {
    package typealias Answer = StoreWork
    package static let kind = MetaCallKind.storeWork

    package let group: GroupID
    /// See `DeletionsQuery.isDiskFull`.
    package let isDiskFull: Bool
}

/// Whether each group has deletions or pending copies. It is only a hint, and may be stale.
@Wire package struct StoreWork: WireMessage, Equatable {
    @Limit(CatalogLimits.groups) package let hasWork: [GroupID: Bool]
}
