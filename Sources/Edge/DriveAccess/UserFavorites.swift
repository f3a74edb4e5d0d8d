import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Reads and changes one user's favorites.
package struct UserFavorites: Sendable {
    private let drives: DriveAccess
    private let subject: Subject
    private let deadline: Instant

    package init(of subject: Subject, _ drives: DriveAccess, deadline: Instant) {
        self.drives = drives
        self.subject = subject
        self.deadline = deadline
    }

    /// Returns all favorites, newest first, including those that the user can no longer see.
    package func items() async throws -> [DriveItem] {
        try await self.drives.query(FavoritesQuery(of: self.subject.user), deadline: self.deadline)
            .items
    }

    /// Looks up each favorite. A result is a refusal if the user can no longer see the item.
    package func places() async throws -> [(DriveItem, Result<LocatedItem, any Error>)] {
        let items = try await self.items()
        let deadline = min(self.deadline, self.drives.environment.now + DriveSearch.groupTimeout)
        let places = await self.drives.find(items, for: self.subject, deadline: deadline)
        return Array(zip(items, places))
    }

    /// Adds an item. If the list is full, items that the user can no longer see are dropped.
    ///
    /// - Returns: `false` if it is still full.
    package func add(_ item: DriveItem) async throws -> Bool {
        if try await self.change(adding: item, removing: []) { return true }
        let lost = try await self.places().compactMap { item, place -> DriveItem? in
            if case .failure(is DriveRefusal) = place { item } else { nil }
        }
        return try await self.change(adding: item, removing: lost)
    }

    package func remove(_ item: DriveItem) async throws {
        _ = try await self.change(adding: nil, removing: [item])
    }

    private func change(
        adding item: DriveItem?, removing removed: [DriveItem]
    ) async throws -> Bool {
        let change = ChangeFavorites(of: self.subject, adding: item, removing: removed)
        let outcome = try await self.drives.submit(change, deadline: self.deadline)
        if outcome == .forbidden { throw DriveRefusal.forbidden }
        return outcome == .favoritesChanged
    }
}
