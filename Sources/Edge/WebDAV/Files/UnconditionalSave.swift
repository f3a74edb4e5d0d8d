import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives
import SyncPlan

/// An upload by the File Provider of macOS that doesn't say which version it replaces.
///
/// It replaces the version that the device last downloaded or uploaded. If the file has any other,
/// it becomes a conflict copy, since the client can't resolve a 412. Nor can its user be asked,
/// so a copy that the folder's readers must not see goes to the top of the user's own drive.
enum UnconditionalSave {
    /// The maximum number of conflict copies per file, user and minute. Further saves get 412.
    private static let maxCopies = 60

    /// Returns whether an upload is such a save. A lock token is no condition: the client may have
    /// locked a file of which it has an old version.
    static func isRequested(by head: RequestHead) -> Bool {
        guard ClientQuirks(head).isFileProvider, Conditions(head.headers)?.isEmpty == true else {
            return false
        }
        let lists = head.ifText.flatMap { IfHeader($0) }?.lists ?? []
        return lists.flatMap(\.conditions).allSatisfy {
            if case .token = $0.state { true } else { false }
        }
    }

    /// Sets an upload's precondition, and where it goes if that fails.
    static func prepare(
        _ upload: inout DriveAccess.Upload, at target: DAVTarget, _ request: DAVRequest
    ) async throws {
        try ClientQuirks(request.head).checkCaseConflict(at: target)
        upload.precondition = .absent
        var base = ""
        if let file = target.located,
            let version = try await request.device(in: target.drive)?.lastVersion(of: file)
        {
            upload.precondition = .version(version)
            base = "\(file.item.number)-\(version)"
        }
        let folder = ItemPath(from: target.path.start, Array(target.path.names.dropLast()))
        upload.conflictPath = target.path.names.last.map {
            self.copies(of: $0, in: folder, request)
        }
        guard let file = target.located, file.role >= .editor,
            !upload.precondition.holds(for: file.item)
        else { return }
        // A file that is shared by itself has no folder that the user could write to.
        if upload.conflictPath != nil,
            try await request.drive(target.drive).addsAudience(toCopyOf: base, in: folder) == false
        {
            return
        }
        let (own, top) = (request.user.drive, ItemPath(from: .root))
        let isShared = try await request.drive(own).addsAudience(toCopyOf: base, in: top)
        upload.drive = own
        upload.conflictPath = self.copies(of: file.item.name, in: top, request)
        guard isShared != true, upload.divert(after: .changed) else { throw DriveRefusal.changed }
    }

    private static func copies(
        of name: ItemName, in folder: ItemPath, _ request: DAVRequest
    ) -> @Sendable (Int) -> ItemPath? {
        let (user, time) = ("\(request.user)", request.drives.clusterTime)
        return { number in
            let text = ConflictName.make(
                name.description, isFolder: false, origin: .local(user: user, device: "Mac"),
                time: time, number: number)
            guard number <= Self.maxCopies, let copy = ItemName(text) else { return nil }
            return ItemPath(from: folder.start, folder.names + [copy])
        }
    }
}
