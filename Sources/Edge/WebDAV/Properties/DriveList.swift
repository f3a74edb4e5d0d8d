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
        if depth == .children { try await self.addChildren(request, wanted, to: &response) }
        try await request.respond(response)
    }

    private static func addChildren(
        _ request: DAVRequest, _ wanted: PropertySelection, to response: inout MultiStatus
    ) async throws {
        let (user, items) = (try request.userDrives, try await self.items(request))
        let pages = try await user.answers(
            to: items.map { Listing.query(of: $0.item, for: request.subject) })
        // The grant of a refused item was just revoked, or is upload-only.
        let refused = zip(items, pages).compactMap { $0.1 == nil ? $0.0.share : nil }
        let uploadOnly = try await user.confirmedUploadOnly(among: refused)
        for (listed, page) in zip(items, pages) {
            let item = listed.item
            let word = item.number == .root ? item.drive.text : "\(item.drive):\(item.number)"
            let href = "\(DAVPath.drivesPrefix)/\(DAVPath.escaped(word))"
            if let share = listed.share, uploadOnly.contains(item) {
                UploadOnlyFolders.describe(share, at: href + "/", wanted, in: &response)
            }
            guard let page, page.folder.isPresent else { continue }
            var listing = Listing(
                drive: item.drive, folder: ItemPath(from: item.number), href: href,
                wanted: wanted, hasChildren: false, request: request)
            listing.displayName = listed.name
            listing.prefetched = page
            do { try await listing.add(to: &response) } catch {
                guard DAVProblem(of: error).status == .notFound else { throw error }
            }
        }
    }

    private struct Listed {
        let item: DriveItem
        let name: String
        /// An upload-only share of the item, which applies if its other shares have ended.
        var share: Share?
    }

    /// Returns the entries of `/dav`, each item once even if several shares lead to it.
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
            grouping: shares.filter { $0.notice.role == .uploader && $0.notice.isFolder },
            by: \.notice.item)
        for share in shares
        where share.state == .accepted && seen.insert(share.notice.item).inserted {
            let item = share.notice.item
            items.append(
                Listed(item: item, name: share.notice.name, share: uploadOnly[item]?.first))
        }
        return items
    }
}
