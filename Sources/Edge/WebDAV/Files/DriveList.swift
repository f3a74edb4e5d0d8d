import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// The folder of all drives: the user's own, those of their teams, and what others share with them.
enum DriveList {
    static func respond(
        _ request: DAVRequest, _ wanted: PropertyOperations.Wanted, _ depth: DAVRequest.Depth
    ) async throws(DAVProblem) {
        var answer = MultiStatus()
        wanted.describe(
            [(.dav("resourcetype"), "<d:collection/>"), (.dav("displayname"), "Drives")],
            at: DAVPath.drivesPrefix + "/", in: &answer)
        if depth == .children {
            for listed in try await self.items(request) {
                let item = listed.item
                let word = item.number == .root ? item.drive.text : "\(item.drive):\(item.number)"
                let href = "\(DAVPath.drivesPrefix)/\(DAVPath.escaped(word))"
                var listing = Listing(
                    drive: item.drive, folder: ItemPath(from: item.number), href: href,
                    wanted: wanted, hasChildren: false, request: request)
                listing.displayName = listed.name
                do throws(DAVProblem) { try await listing.add(to: &answer) } catch {
                    // The right has just ended, or shows nothing.
                    guard error.status == .notFound else { throw error }
                    if let share = listed.share, CollectingFolders.isOne(share) {
                        CollectingFolders.describe(share, at: href + "/", wanted, in: &answer)
                    }
                }
            }
        }
        try await request.respond(answer)
    }

    private struct Listed {
        let item: DriveItem
        let name: String
        /// Nil for drives of the user and their teams.
        var share: Share?
    }

    private static func items(_ request: DAVRequest) async throws(DAVProblem) -> [Listed] {
        let subject = request.subject
        return try await mappingErrors { () throws(DriveError) in
            var items = [
                Listed(
                    item: DriveItem(.root, in: subject.user.drive), name: subject.user.text)
            ]
            for drive in try await request.drives.teamDrives(
                of: subject, deadline: request.deadline)
            {
                items.append(Listed(item: DriveItem(.root, in: drive), name: drive.text))
            }
            for share in try await request.drives.shares(with: subject, deadline: request.deadline)
            where !share.isHidden && !items.contains(where: { $0.item == share.notice.item }) {
                items.append(
                    Listed(item: share.notice.item, name: share.notice.name, share: share))
            }
            return items
        }
    }
}
