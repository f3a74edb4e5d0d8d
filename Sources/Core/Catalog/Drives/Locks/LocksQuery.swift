import OrderedStorage
import Primitives
import Wire

/// Returns the locks that cover an item or are on its descendants.
@Wire public struct LocksQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 200, mayAnswerFromMemory: false)

    @Label("_") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// Locks that have expired by this time are ignored. Log time stands still in an idle group.
    @Label("at") public let now: Timestamp

    public func answer(in drive: DriveView, from view: CatalogView) throws -> FoundLocks {
        let target = try drive.require(self.path, for: self.subject)
        let locks = try LockView(view, self.drive, drive.row(), at: self.now)
        return FoundLocks(
            located: target.located,
            covering: try locks.covering(target.path.items),
            below: try locks.rows(below: target.path.items).flatMap(\.locks)
                .filter { $0.item != target.item.number },
            allowsChanging: try locks.allowsChanging(target.path.items, by: self.subject),
            allowsRemoving: try locks.allowsRemoving(target.path.items, by: self.subject))
    }
}

/// The result of a `LocksQuery`.
@Wire public struct FoundLocks: WireMessage, Equatable {
    public let located: LocatedItem
    /// The locks on the item, and the deep locks on its ancestors, which the subject may not see.
    @Limit(CatalogLimits.claimsPerDrive) public let covering: [Lock]
    /// The locks on the item's descendants.
    @Limit(CatalogLimits.claimsPerDrive) public let below: [Lock]
    /// Whether the locks let the subject change the item, or add a child to it.
    public let allowsChanging: Bool
    /// Whether the locks let the subject move or delete the item.
    public let allowsRemoving: Bool
}
