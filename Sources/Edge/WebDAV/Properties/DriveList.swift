import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax

/// The collection `/dav`: the user's own drive, team drives, and items shared with the user.
enum DriveList {
    static func respond(
        _ request: DAVRequest, _ wanted: PropertySelection, _ depth: DAVRequest.Depth
    ) async throws {
        var response = MultiStatus()
        wanted.describe(
            [.resourceType(isFolder: true), DAVProperty(.dav("displayname"), "Drives")],
            at: DAVPath.drivesPrefix + "/", in: &response)
        if depth == .children {
            for listed in try await self.items(request) {
                let item = listed.item
                let word = item.number == .root ? item.drive.text : "\(item.drive):\(item.number)"
                let href = "\(DAVPath.drivesPrefix)/\(DAVPath.escaped(word))"
                var listing = Listing(
                    drive: item.drive, folder: ItemPath(from: item.number), href: href,
                    wanted: wanted, hasChildren: false, request: request)
                listing.displayName = listed.name
                do { try await listing.add(to: &response) } catch {
                    // The grant was just revoked, or is upload-only.
                    guard DAVProblem(of: error).status == .notFound else { throw error }
                    if let share = listed.share,
                        try await UploadOnlyFolders.includes(share, request)
                    {
                        UploadOnlyFolders.describe(share, at: href + "/", wanted, in: &response)
                    }
                }
            }
        }
        try await request.respond(response)
    }

    private struct Listed {
        let item: DriveItem
        let name: String
        /// An upload-only share of the item, which applies if its other shares have ended.
        var share: Share?
    }

    private static func items(_ request: DAVRequest) async throws -> [Listed] {
        let subject = request.subject
        var items = [
            Listed(item: DriveItem(.root, in: subject.user.drive), name: subject.user.text)
        ]
        for drive in try await request.userDrives.teamDrives() {
            items.append(Listed(item: DriveItem(.root, in: drive), name: drive.text))
        }
        var seen = Set(items.map(\.item))
        let shares = try await request.userDrives.shares(.answered)
        let uploadOnly = Dictionary(
            grouping: shares.filter { $0.notice.role == .uploader }, by: \.notice.item)
        for share in shares
        where share.state == .accepted && seen.insert(share.notice.item).inserted {
            let item = share.notice.item
            items.append(
                Listed(item: item, name: share.notice.name, share: uploadOnly[item]?.first))
        }
        return items
    }
}
