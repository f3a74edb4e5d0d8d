import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Listing and breaking the locks that WebDAV clients hold.
enum LockOperations {
    /// Lists the locks that cover an item, and those on its descendants.
    static func list(_ request: FilesRequest) async throws -> DocumentList<LockDocument> {
        let file = try request.file
        let found: FoundLocks
        do { found = try await request.drive(file.drive).locks(of: file.path) } catch {
            guard error as? DriveRefusal == .noSuchItem else { throw error }
            // An item in the trash still exists, and has no locks.
            _ = try await request.find(file)
            return DocumentList([LockDocument]())
        }
        let located = found.located
        let visible = [located.top, located.item.number] + located.folders.map(\.number)
        // A lock above a shared folder appears to be on that folder.
        let locks =
            found.covering.map {
                self.describe($0, on: visible.contains($0.item) ? $0.item : located.top, file.drive)
            } + found.below.map { self.describe($0, on: $0.item, file.drive) }
        return DocumentList(locks)
    }

    private static func describe(
        _ lock: Lock, on item: ItemNumber, _ drive: BucketName
    ) -> LockDocument {
        LockDocument(
            id: lock.token.description, fileID: FileDocument.id(item, in: drive),
            lockedBy: lock.holder.text, expiresAt: ISOTime.text(lock.expires))
    }

    /// Releases the user's own lock, or lets a manager break another user's.
    static func delete(_ request: FilesRequest) async throws {
        let file = try request.file
        guard let token = LockToken(request.captures[1]) else {
            throw Refusal.invalid("lock_id", "lock_id is not a valid lock ID")
        }
        try await request.perform(as: .manager, on: file) {
            try await request.drive(file.drive).unlock(file.path, token: token)
        }
    }
}
