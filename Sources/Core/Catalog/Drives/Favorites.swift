import OrderedStorage
import Primitives
import Wire

/// The items that a user has starred, newest first, and their photo folders. They may be in any
/// drive. The lists grant nothing, so they may name items that the user can no longer see.
@Wire public struct Favorites: WireMessage, Equatable {
    public static let maxCount = 1_000

    @Limit(Self.maxCount) public fileprivate(set) var items: [DriveItem] = []
    public fileprivate(set) var photoFolders = PhotoFolders()
}

/// The folders that make up a user's timeline. For each photo, the nearest of them decides.
@Wire public struct PhotoFolders: WireMessage, Equatable {
    public static let maxCount = 100

    /// Empty for the user's own drive.
    @Limit(Self.maxCount) public var included: [DriveItem] = []
    @Limit(Self.maxCount) public var excluded: [DriveItem] = []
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
    /// The new photo folders, or `nil` to keep them.
    public private(set) var photoFolders: PhotoFolders?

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
        favorites.photoFolders = self.photoFolders ?? favorites.photoFolders
        try entry.set(Tables.favorites[self.user], to: favorites == Favorites() ? nil : favorites)
        return .favoritesChanged
    }
}
