import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

/// Shared folders that the user can upload to but not list. They appear in `/dav/`, always empty.
///
/// They aren't mounted in the sync clients' tree, because a client deletes its copy of whatever a
/// listing omits.
enum UploadOnlyFolders {
    static func includes(_ share: Share, _ request: DAVRequest) async throws -> Bool {
        guard share.notice.isFolder else { return false }
        return try await request.userDrives.confirmsUploader(share)
    }

    /// Serves a `PROPFIND` of such a folder, or of a file that the user has just uploaded to it.
    /// Returns `false` if the path is neither.
    static func handle(
        _ request: DAVRequest, _ path: DAVPath, _ wanted: PropertySelection
    ) async throws -> Bool {
        guard !path.isInTree, case .item(let drive, let place) = path.place,
            place.names.count <= 1
        else { return false }
        let folder = DriveItem(place.start, in: drive)
        let share = try await self.share(of: folder, request)
        guard let share, try await self.includes(share, request) else { return false }
        var response = MultiStatus()
        if let name = place.names.first {
            guard let sent = try await self.recentUpload(name, in: folder, request) else {
                return false
            }
            let view = ItemView(
                sent.item, id: request.syncID(of: sent.item, in: drive), owner: sent.owner,
                role: sent.role, mount: nil)
            wanted.describe(
                view, at: path.base + DAVPath.escaped([name.description]), in: &response)
        } else {
            self.describe(share, at: path.base + "/", wanted, in: &response)
        }
        try await request.respond(response)
        return true
    }

    /// Finds a folder's upload-only share. The request's deadline bounds the search.
    private static func share(of folder: DriveItem, _ request: DAVRequest) async throws -> Share? {
        func matches(_ share: Share) -> Bool {
            share.notice.item == folder && share.notice.role == .uploader
        }
        let user = try request.userDrives
        let listed = try await user.shares()
        if let share = listed.first(where: matches) { return share }
        guard !UserDrives.truncatedRecipients(in: listed).isEmpty else { return nil }
        // Most requests that get here are for missing files. A flood of shares must not slow them.
        do {
            let role = try await request.query(ItemRoleQuery(folder, for: request.subject))
            guard role == .uploader else { return nil }
        } catch is DriveRefusal {
            return nil
        }
        var cursor: UserDrives.ShareCursor?
        repeat {
            let page = try await user.olderShares(than: listed, from: cursor)
            if let share = page.shares.first(where: matches) { return share }
            cursor = page.next
        } while cursor != nil
        return nil
    }

    private static func recentUpload(
        _ name: ItemName, in folder: DriveItem, _ request: DAVRequest
    ) async throws -> LocatedItem? {
        let query = UploadReceiptQuery(of: name, in: folder, for: request.subject)
        do {
            let receipt = try await request.query(query)
            return receipt.expires > request.drives.clusterTime ? receipt.file : nil
        } catch is DriveRefusal {
            return nil
        }
    }

    /// Adds the folder to a response, revealing only its name.
    static func describe(
        _ share: Share, at href: String, _ wanted: PropertySelection,
        in response: inout MultiStatus
    ) {
        wanted.describe(
            [
                .resourceType(isFolder: true),
                DAVProperty(.dav("displayname"), share.notice.name),
                DAVProperty(.ownCloud("permissions"), "SC"),
            ], at: href, in: &response)
    }
}
