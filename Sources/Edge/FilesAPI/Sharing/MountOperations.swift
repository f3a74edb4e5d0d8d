import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Lists the shares and team drives that a user can sync, and the shares that were revoked.
enum MountOperations {
    static func list(_ request: FilesRequest) async throws {
        let subject = try request.subject
        let (drives, deadline) = (request.drives, request.deadline)
        // A cached list could still contain a share that has just been revoked.
        let mounts = try await Mounts(drives).list(
            of: subject, bypassCache: true, deadline: deadline
        ).items
        let shares = try await drives.shares(
            with: subject, includesRevoked: true, deadline: deadline)
        // An item may be shared with the user and with several of their teams.
        var listed = Set(mounts.map(\.item))
        func ids(areRevoked: Bool) -> JSONValue {
            let items = shares.filter { ($0.revoked != nil) == areRevoked }.map(\.notice.item)
            return .array(items.filter { listed.insert($0).inserted }.map(self.id))
        }
        let hidden = ids(areRevoked: false)
        await request.respond(
            .ok,
            .object([
                Member("own_drive", .text(subject.user.drive.text)),
                Member("mounts", .array(mounts.map(self.describe))), Member("hidden", hidden),
                Member("revoked", ids(areRevoked: true)),
            ]))
    }

    private static func id(_ item: DriveItem) -> JSONValue {
        .text(FileDocument.id(item.number, in: item.drive))
    }

    private static func describe(_ mount: MountedItem) -> JSONValue {
        let origin: JSONValue =
            switch mount.origin {
            case .share: "share"
            case .teamShare: "team-share"
            case .teamDrive: "team-drive"
            }
        return ["id": self.id(mount.item), "name": .text(mount.name.description), "origin": origin]
    }
}
