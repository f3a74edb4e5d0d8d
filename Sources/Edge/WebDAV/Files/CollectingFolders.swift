import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// Folders of others into which the user can put files, without seeing what is there. Plain WebDAV programs find them
/// in `/dav/`, always empty.
///
/// The tree of sync clients doesn't have them: a client deletes its copy of what a listing leaves out.
enum CollectingFolders {
    static func isOne(_ share: Share) -> Bool {
        share.notice.role == .uploader && share.notice.isFolder
    }

    /// Answers a question about such a folder, or about a file that the user has just put there. False if the path
    /// names neither.
    static func answer(
        _ request: DAVRequest, _ path: DAVPath, _ wanted: PropertyOperations.Wanted
    ) async throws(DAVProblem) -> Bool {
        guard !path.isInTree, case .item(let drive, let place) = path.place,
            place.names.count <= 1
        else { return false }
        let folder = DriveItem(place.start, in: drive)
        let shares = try await mappingErrors { () throws(DriveError) in
            try await request.drives.shares(with: request.subject, deadline: request.deadline)
        }
        guard let share = shares.first(where: { $0.notice.item == folder && self.isOne($0) })
        else { return false }
        var answer = MultiStatus()
        if let name = place.names.first {
            guard let sent = request.sentFiles.file(name, in: folder, of: request.user) else {
                return false
            }
            let view = ItemView(
                item: sent.item, id: request.syncID(of: sent.item, in: drive), owner: sent.owner,
                role: sent.role, mount: nil, locks: [], roomBytes: nil)
            PropertyOperations.describe(
                view, at: path.base + DAVPath.escaped([name.description]), wanted, in: &answer)
        } else {
            self.describe(share, at: path.base + "/", wanted, in: &answer)
        }
        try await request.respond(answer)
        return true
    }

    /// The user knows nothing but the name.
    static func describe(
        _ share: Share, at href: String, _ wanted: PropertyOperations.Wanted,
        in answer: inout MultiStatus
    ) {
        wanted.describe(
            [
                (.dav("resourcetype"), "<d:collection/>"),
                (.dav("displayname"), share.notice.name.escapedForXML),
                (XMLName(XMLName.ownCloud, "permissions"), "SC"),
            ], at: href, in: &answer)
    }
}

/// Files that users have put into folders which they can't see. Programs look for a file that they have just sent, and
/// send it again if it isn't there.
final class SentFiles: Sendable {
    private static let lifetime: Duration = .seconds(60)
    /// Of all users. A program may miss the files that come when there are so many.
    private static let maxFiles = 10_000

    private struct Place: Hashable, Sendable {
        let user: UserName
        let folder: DriveItem
        let name: [UInt8]
    }

    private struct Sent: Sendable {
        let file: LocatedItem
        let ends: Instant
    }

    private let environment: any Environment
    private let files = Mutex<[Place: Sent]>([:])

    init(_ environment: any Environment) { self.environment = environment }

    func add(_ file: LocatedItem, in folder: DriveItem, of user: UserName) {
        let now = self.environment.now
        let place = Place(user: user, folder: folder, name: file.item.name.key)
        self.files.withLock { files in
            if files.count >= Self.maxFiles { files = files.filter { $0.value.ends > now } }
            guard files.count < Self.maxFiles else { return }
            files[place] = Sent(file: file, ends: now + Self.lifetime)
        }
    }

    func file(_ name: ItemName, in folder: DriveItem, of user: UserName) -> LocatedItem? {
        let now = self.environment.now
        let place = Place(user: user, folder: folder, name: name.key)
        return self.files.withLock { files in
            files[place].flatMap { $0.ends > now ? $0.file : nil }
        }
    }
}
