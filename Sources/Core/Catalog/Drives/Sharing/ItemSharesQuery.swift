import OrderedStorage
import Primitives
import Wire

/// Looks up particular items in a list of shares, whatever their state, including recently revoked
/// ones.
///
/// The number `ItemNumber.none` stands for any item of its drive. It finds a current share if the
/// drive has one, and otherwise a revoked one.
@Wire public struct ItemSharesQuery: Query {
    public static let rules = QueryRules(tag: 184, mayAnswerFromMemory: false)
    public static let maxItems = 100
    /// The number of shares that are read to find a current one in a drive.
    private static let maxRowsPerDrive = 100

    @Label("of") @Limit(Self.maxItems) public let items: [DriveItem]
    /// The user or team that the items are shared with.
    @Label("with") public let user: UserName
    /// The user whose answers determine the shares' states. What they have shared is left out.
    @Label("for") public let member: UserName

    public var slot: Slot? { self.user.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundShares> {
        var found = FoundShares()
        for item in self.items {
            var shares: [Share] = []
            if item.number == ItemNumber.none {
                let rows = view.scan(Tables.shares.prefix(self.user.drive, item.drive))
                while let share = try rows.next()?.value() {
                    shares.append(share)
                    if share.revoked == nil, share.notice.sharedBy != self.member { break }
                    guard shares.count < Self.maxRowsPerDrive else {
                        found.truncated.append(item.drive)
                        break
                    }
                }
            } else if let share = try view.get(
                Tables.shares[self.user.drive, item.drive, item.number])
            {
                shares = [share]
            }
            // The scan above stops at the first current share, so if there is one, it is the last.
            if let share = shares.last(where: { $0.notice.sharedBy != self.member }) {
                found.shares.append(share.resolved(for: self.member))
            }
        }
        return .found(found)
    }
}

/// The answer to an `ItemSharesQuery`.
@Wire public struct FoundShares: WireMessage, Equatable {
    /// At most one share for each item of the query.
    @Limit(ItemSharesQuery.maxItems) public var shares: [Share] = []
    /// The drives with so many revoked shares that a current one may have been missed.
    @Limit(ItemSharesQuery.maxItems) public var truncated: [BucketName] = []
}
