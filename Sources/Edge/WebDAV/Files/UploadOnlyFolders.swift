import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// Shared folders that the user can upload to but not list. They appear in `/dav/`, always empty.
///
/// They aren't mounted in the sync clients' tree, because a client deletes its copy of whatever a
/// listing omits.
enum UploadOnlyFolders {
    static func includes(_ share: Share) -> Bool {
        share.notice.role == .uploader && share.notice.isFolder
    }

    /// Serves a `PROPFIND` of such a folder, or of a file that the user has just uploaded to it.
    /// Returns `false` if the path is neither.
    static func handle(
        _ request: DAVRequest, _ path: DAVPath, _ wanted: PropertySelection
    ) async throws(DAVProblem) -> Bool {
        guard !path.isInTree, case .item(let drive, let place) = path.place,
            place.names.count <= 1
        else { return false }
        let folder = DriveItem(place.start, in: drive)
        let shares = try await mappingErrors { () throws(DriveError) in
            try await request.drives.shares(with: request.subject, deadline: request.deadline)
        }
        guard let share = shares.first(where: { $0.notice.item == folder && self.includes($0) })
        else { return false }
        var response = MultiStatus()
        if let name = place.names.first {
            guard let sent = request.recentUploads.file(name, in: folder, of: request.user) else {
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

/// Files recently uploaded to upload-only folders. Clients check for a file that they have just
/// uploaded, and upload it again if it is missing.
final class RecentUploads: Sendable {
    private static let lifetime: Duration = .seconds(60)
    /// The limit for all users together. Further uploads aren't remembered.
    private static let maxFiles = 10_000

    private struct Place: Hashable, Sendable {
        let user: UserName
        let folder: DriveItem
        let name: [UInt8]
    }

    private struct Sent: Sendable {
        let file: LocatedItem
        let expires: Instant
    }

    private let environment: any Environment
    private let files = Mutex<[Place: Sent]>([:])

    init(_ environment: any Environment) { self.environment = environment }

    func add(_ file: LocatedItem, in folder: DriveItem, of user: UserName) {
        let now = self.environment.now
        let place = Place(user: user, folder: folder, name: file.item.name.key)
        self.files.withLock { files in
            if files.count >= Self.maxFiles { files = files.filter { $0.value.expires > now } }
            guard files.count < Self.maxFiles else { return }
            files[place] = Sent(file: file, expires: now + Self.lifetime)
        }
    }

    func file(_ name: ItemName, in folder: DriveItem, of user: UserName) -> LocatedItem? {
        let now = self.environment.now
        let place = Place(user: user, folder: folder, name: name.key)
        return self.files.withLock { files in
            files[place].flatMap { $0.expires > now ? $0.file : nil }
        }
    }
}
