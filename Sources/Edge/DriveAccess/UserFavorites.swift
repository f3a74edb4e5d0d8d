import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Reads and changes one user's favorites.
package struct UserFavorites: Sendable {
    private let user: UserDrives

    package init(_ user: UserDrives) { self.user = user }

    /// Returns all favorites, newest first, including those that the user can no longer see.
    package func items() async throws -> [DriveItem] {
        try await self.user.access.query(
            FavoritesQuery(of: self.user.subject.user), deadline: self.user.deadline
        )
        .items
    }

    /// Looks up each favorite. A result is a refusal if the user can no longer see the item.
    package func locatedItems() async throws -> [(DriveItem, Result<LocatedItem, any Error>)] {
        let items = try await self.items()
        var user = self.user
        // Favorites can be in many groups. One that is down must not use up the whole deadline.
        user.deadline = min(user.deadline, user.access.environment.now + DriveSearch.groupTimeout)
        return Array(zip(items, await user.find(items)))
    }

    /// Adds an item. If the list is full, items that the user can no longer see are dropped.
    ///
    /// - Returns: `false` if it is still full.
    package func add(_ item: DriveItem) async throws -> Bool {
        if try await self.change(adding: item, removing: []) { return true }
        let lost = try await self.locatedItems().compactMap { item, located -> DriveItem? in
            if case .failure(is DriveRefusal) = located { item } else { nil }
        }
        return try await self.change(adding: item, removing: lost)
    }

    package func remove(_ item: DriveItem) async throws {
        _ = try await self.change(adding: nil, removing: [item])
    }

    package func photoFolders() async throws -> PhotoFolders {
        let name = self.user.subject.user
        var folders = try await self.user.access.query(
            FavoritesQuery(of: name), deadline: self.user.deadline
        ).photoFolders
        if folders.included.isEmpty { folders.included = [DriveItem(.root, in: name.drive)] }
        return folders
    }

    package func set(_ folders: PhotoFolders) async throws {
        _ = try await self.change(adding: nil, removing: [], photoFolders: folders)
    }

    private func change(
        adding item: DriveItem?, removing removed: [DriveItem], photoFolders: PhotoFolders? = nil
    ) async throws -> Bool {
        let change = ChangeFavorites(
            of: self.user.subject, adding: item, removing: removed, photoFolders: photoFolders)
        let outcome = try await self.user.access.submit(change, deadline: self.user.deadline)
        if outcome == .forbidden { throw DriveRefusal.forbidden }
        return outcome == .favoritesChanged
    }
}
