import OrderedStorage
import Primitives
import Wire

/// The items that a user has starred, newest first. They may be in any drive. The list grants
/// nothing, so it may name items that the user can no longer see.
@Wire package struct Favorites: WireMessage, Equatable {
    package static let maxCount = 1_000

    @Limit(Self.maxCount) package fileprivate(set) var items: [DriveItem] = []
}

enum FavoriteRows: SlotRowKind {
    static let section: UInt8 = 42
    static let firstByte: CatalogKeys.Kind? = .favorites

    fileprivate static func key(of user: UserName) -> [UInt8] {
        CatalogKeys.key(.favorites) {
            $0.write(user.slot.rawValue)
            $0.writeRaw(user.text.utf8)
        }
    }

    fileprivate static func favorites(
        of user: UserName, in view: CatalogView
    ) throws(StoreError) -> Favorites {
        try view.row(CatalogFamilies.rows, self.key(of: user)) ?? Favorites()
    }
}

/// Returns a user's favorites.
@Wire package struct FavoritesQuery: Query {
    package static let rules = QueryRules(tag: 126, mayAnswerFromMemory: true)

    @Label("of") package let user: UserName

    package var slot: Slot? { self.user.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Favorites> {
        .found(try FavoriteRows.favorites(of: self.user, in: view))
    }
}

/// Adds to and removes from a user's favorites.
@Wire package struct ChangeFavorites: ScopedCommand {
    package static let rules = CommandRules(
        tag: 126, scope: .dataGroups, proposer: .edge, grows: true)

    package let subject: Subject
    package let added: DriveItem?
    @Limit(Favorites.maxCount) package let removed: [DriveItem]

    package init(
        of subject: some SubjectConvertible, adding added: DriveItem? = nil,
        removing: [DriveItem] = []
    ) {
        self.subject = subject.subject
        self.added = added
        self.removed = removing
    }

    package enum Outcome: UInt8, CommandOutcome {
        case favoritesChanged = 126
        case tooManyFavorites = 127
        case forbidden = 92
    }

    private var user: UserName { self.subject.user }
    package var slot: Slot? { self.user.slot }

    package func outcome(refusedFor reason: DriveRefusal) -> Outcome { .forbidden }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var favorites = try FavoriteRows.favorites(of: self.user, in: entry.view)
        let removed = Set(self.removed)
        favorites.items.removeAll(where: removed.contains)
        if let added, !favorites.items.contains(added) { favorites.items.insert(added, at: 0) }
        guard favorites.items.count <= Favorites.maxCount else { return .tooManyFavorites }
        try entry.slotRows.set(
            FavoriteRows.self, FavoriteRows.key(of: self.user),
            to: favorites.items.isEmpty ? nil : favorites.encoded)
        return .favoritesChanged
    }
}
