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
    /// Serves a `PROPFIND` of such a folder, or of a file that the user has just uploaded to it.
    /// Returns `false` if the path is neither.
    static func handle(
        _ request: DAVRequest, _ path: DAVPath, _ wanted: PropertySelection
    ) async throws -> Bool {
        // This runs after the ordinary lookup has ended in 404. `place.start` may be the shared
        // folder, and a single name a file in it.
        guard !path.isInTree, case .item(let drive, let place) = path.place,
            place.names.count <= 1
        else { return false }
        let folder = DriveItem(place.start, in: drive)
        guard let share = try await self.share(of: folder, request) else { return false }
        var response = MultiStatus()
        if let name = place.names.first {
            guard let sent = try await self.recentUpload(name, in: folder, request) else {
                return false
            }
            let view = ItemView(
                sent.item, id: request.syncID(of: sent.item, in: drive), owner: sent.owner,
                role: sent.role, mount: nil)
            PropertyPlan(wanted).describe(
                view, at: path.base + DAVPath.escaped([name.description]), in: &response)
        } else {
            self.describe(share, at: path.base + "/", wanted, in: &response)
        }
        try await request.respond(response)
        return true
    }

    /// Returns a folder's upload-only share, if it is in effect.
    private static func share(of folder: DriveItem, _ request: DAVRequest) async throws -> Share? {
        let user = try request.userDrives
        // Most requests that get here are for missing files, in folders that the user can list.
        let role = try await user.answers(to: [ItemRoleQuery(folder, for: request.subject)])
        guard role == [.uploader] else { return nil }
        let shares = try await user.currentShares(of: folder).filter {
            $0.notice.isFolder && $0.notice.role == .uploader
        }
        // The user's list of shares lags behind the grants, so the drive must confirm the share.
        return try await user.confirmedUploadOnly(among: shares).isEmpty ? nil : shares.first
    }

    /// Returns a file as the user uploaded it within the last minute, from its `UploadReceipt`.
    ///
    /// WebDAV clients look for a file that they have sent, and send it again if it is missing. The
    /// file's own row would reveal whether its name was taken, and what has happened to it since.
    private static func recentUpload(
        _ name: ItemName, in folder: DriveItem, _ request: DAVRequest
    ) async throws -> LocatedItem? {
        let query = UploadReceiptQuery(of: name, in: folder, for: request.subject)
        do {
            let receipt = try await request.query(query)
            // The query can't check the expiry, because an idle group's time stands still.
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
