import OrderedStorage
import Primitives
import Wire

/// The items that a user has starred, newest first. They may be in any drive. The list grants
/// nothing, so it may name items that the user can no longer see.
@Wire public struct Favorites: WireMessage, Equatable {
    public static let maxCount = 1_000

    @Limit(Self.maxCount) public fileprivate(set) var items: [DriveItem] = []
}

/// Returns a user's favorites.
@Wire public struct FavoritesQuery: Query {
    public static let rules = QueryRules(tag: 126, mayAnswerFromMemory: true)

    @Label("of") public let user: UserName

    public var slot: Slot? { self.user.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Favorites> {
        .found(try view.get(Tables.favorites[self.user]) ?? Favorites())
    }
}

/// Adds to and removes from a user's favorites.
@Wire public struct ChangeFavorites: ScopedCommand {
    public static let rules = CommandRules(
        tag: 126, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("of") @Convertible public let subject: Subject
    @Label("adding") public private(set) var added: DriveItem?
    @Label("removing") @Limit(Favorites.maxCount) public private(set) var removed: [DriveItem] = []

    public enum Outcome: UInt8, CommandOutcome {
        case favoritesChanged = 126
        case tooManyFavorites = 127
        case forbidden = 92
    }

    private var user: UserName { self.subject.user }
    public var slot: Slot? { self.user.slot }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .forbidden }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var favorites = try entry.view.get(Tables.favorites[self.user]) ?? Favorites()
        let removed = Set(self.removed)
        favorites.items.removeAll(where: removed.contains)
        if let added, !favorites.items.contains(added) { favorites.items.insert(added, at: 0) }
        guard favorites.items.count <= Favorites.maxCount else { return .tooManyFavorites }
        try entry.set(Tables.favorites[self.user], to: favorites.items.isEmpty ? nil : favorites)
        return .favoritesChanged
    }
}
