import APIDocuments
import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Lists the shares and team drives that a user can sync, and the shares that were revoked.
enum MountOperations {
    static func list(_ request: FilesRequest) async throws {
        let subject = try request.subject
        // A cached list could still contain a share that has just been revoked.
        let mounts = try await Mounts(request.drives).list(
            of: subject, bypassCache: true, deadline: request.deadline
        ).items
        let shares = try await request.userDrives.shares(includesRevoked: true)
        // An item may be shared with the user and with several of their teams.
        var listed = Set(mounts.map(\.item))
        func ids(areRevoked: Bool) -> [String] {
            let items = shares.filter { ($0.revoked != nil) == areRevoked }.map(\.notice.item)
            return items.filter { listed.insert($0).inserted }.map(\.fileID)
        }
        let document = MountsDocument(
            ownDrive: subject.user.drive.text, mounts: mounts.map(self.describe),
            hidden: ids(areRevoked: false), revoked: ids(areRevoked: true))
        await request.respond(.ok, document)
    }

    private static func describe(_ mount: MountedItem) -> MountsDocument.Mount {
        let origin =
            switch mount.origin {
            case .share: "share"
            case .teamShare: "team-share"
            case .teamDrive: "team-drive"
            }
        return .init(id: mount.item.fileID, name: mount.name.description, origin: origin)
    }
}
