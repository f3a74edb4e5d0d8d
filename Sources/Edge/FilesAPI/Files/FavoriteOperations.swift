import APIDocuments
import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// A user's favorites, which only they can see.
enum FavoriteOperations {
    /// Lists the favorites that the user can open and that aren't in the trash.
    static func list(_ request: FilesRequest) async throws -> FavoritesDocument {
        let items = try await UserFavorites(request.userDrives).locatedItems()
        var files: [FileDocument] = []
        var unavailable: Set<BucketName> = []
        for (item, result) in items {
            switch result {
            case .success(let located):
                if located.isPresent { files.append(FileDocument.make(located, in: item.drive)) }
            case .failure(is DriveRefusal): continue
            case .failure(let error) where Refusal(of: error).kind == .overloaded: throw error
            case .failure: unavailable.insert(item.drive)
            }
        }
        return FavoritesDocument(files: files, unavailable: unavailable.sorted().map(\.text))
    }

    static func add(_ request: FilesRequest) async throws {
        let file = try request.file
        let item = DriveItem(try await request.findPresent(file).item.number, in: file.drive)
        guard try await UserFavorites(request.userDrives).add(item) else {
            throw Refusal(
                .conflict, code: "too-many-favorites",
                "You can have at most \(Favorites.maxCount) favorites")
        }
    }

    static func remove(_ request: FilesRequest) async throws {
        try await UserFavorites(request.userDrives).remove(request.file.start)
    }
}
