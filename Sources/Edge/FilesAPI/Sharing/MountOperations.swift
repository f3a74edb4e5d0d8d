import APIDocuments
import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Lists the shares and team drives that a user can sync, and the shares that were revoked.
enum MountOperations {
    static func list(_ request: FilesRequest) async throws -> MountsDocument {
        let subject = try request.subject
        if let scope = subject.scope, try await !self.allows(scope, request) {
            try await request.require(.allFiles)
        }
        // A cached list could still contain a share that has just been revoked.
        let mounts = try await Mounts(request.drives).list(
            of: subject, bypassCache: true, deadline: request.deadline
        ).items
        let (shares, truncated) = try await self.shares(request)
        // An item may be shared with the user and with several of their teams.
        var listed = Set(mounts.map(\.item))
        func ids(areRevoked: Bool) -> [String] {
            let items = shares.filter { ($0.revoked != nil) == areRevoked }.map(\.notice.item)
            return items.filter { listed.insert($0).inserted }.map(\.fileID)
        }
        // The root stands for a current share that may have been missed.
        let unknown = Set(truncated).sorted().map { DriveItem(.root, in: $0).fileID }
        var (hidden, revoked) = (ids(areRevoked: false) + unknown, ids(areRevoked: true))
        var named = mounts.map(self.describe)
        // A session for one folder learns only what tells whether that folder was revoked.
        if let drive = subject.scope?.item?.drive {
            let isInDrive = { (id: String) in id.hasBytePrefix("\(drive):") }
            hidden = (named.map(\.id) + hidden).filter(isInDrive)
            (named, revoked) = ([], revoked.filter(isInDrive))
        }
        return MountsDocument(
            ownDrive: subject.user.drive.text, mounts: named, hidden: hidden, revoked: revoked)
    }

    /// Returns whether a session with a scope, such as that of a synced folder, gets an answer.
    ///
    /// A client tries its new session here, and keeps it if that works. So the answer must be the
    /// same at every edge, which it is once the upgrade is confirmed.
    private static func allows(_ scope: AccessScope, _ request: FilesRequest) async throws -> Bool {
        guard scope.role >= .viewer,
            scope.item == nil || scope.item?.fileID == request.parameter("folder")
        else { return false }
        return try await request.cluster.hasReached(.release04, by: request.deadline)
    }

    /// Returns the answered shares, and those others that a client needs to judge a revocation.
    ///
    /// A client whose folder is missing removes its copy if the folder is listed as revoked, or if
    /// its drive has a revoked share and no current one. Say Ben syncs the unanswered `ada:7` by
    /// its ID, and has lost the accepted `ada:5`. If a restore then loses `ada:7`, he must keep his
    /// files. So every drive with a revoked share also shows a current one, if it has any.
    private static func shares(
        _ request: FilesRequest
    ) async throws -> (shares: [Share], truncated: [BucketName]) {
        let user = try request.userDrives
        let answered = try await user.shares(.answered, includesRevoked: true)
            .filter { $0.state != .pending }
        var wanted = answered.filter { $0.revoked != nil }.map(\.notice.item)
        if let id = request.parameter("folder") {
            wanted.append(try FileReference(id: id, field: "folder").start)
        }
        let current = answered.filter { $0.revoked == nil }.map(\.notice.item.drive)
        let drives = Set(wanted.map(\.drive)).subtracting(current).sorted()
        let found = try await user.shares(
            of: wanted + drives.map { DriveItem(ItemNumber.none, in: $0) })
        return (answered + found.shares, found.truncated)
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
