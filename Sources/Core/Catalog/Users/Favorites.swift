import OrderedStorage
import Primitives
import Wire

/// The items that a user has starred, newest first. They may be in any drive. The list grants
/// nothing, so it may name items that the user can no longer see.
package struct Favorites: Equatable, Sendable {
    package static let maxCount = 1_000

    package fileprivate(set) var items: [DriveItem] = []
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
package struct FavoritesQuery: Query {
    package static let rules = QueryRules(tag: 126, answerTag: 126, mayAnswerFromMemory: true)

    package let user: UserName
    package init(of user: UserName) { self.user = user }

    package var slot: Slot? { self.user.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Favorites> {
        .found(try FavoriteRows.favorites(of: self.user, in: view))
    }
}

/// Adds to and removes from a user's favorites.
package struct ChangeFavorites: ScopedCommand {
    package static let rules = CommandRules(
        tag: 126, scope: .dataGroups, proposer: .edge, grows: true)

    package let subject: Subject
    package let added: DriveItem?
    /// At most `Favorites.maxCount`.
    package let removed: [DriveItem]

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

    func outcome(refusedFor reason: DriveRefusal) -> Outcome { .forbidden }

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

extension Favorites: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.writeMessages(self.items)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.items = try reader.readMessages(field: "favorites", limit: Self.maxCount)
    }
}

extension FavoritesQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.user) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(of: try UserName(from: &reader))
    }
}

extension ChangeFavorites: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.subject)
        writer.writeOptionalMessage(self.added)
        writer.writeMessages(self.removed)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.subject = try Subject(from: &reader)
        self.added = try reader.readOptionalMessage()
        self.removed = try reader.readMessages(field: "favorites", limit: Favorites.maxCount)
    }
}
