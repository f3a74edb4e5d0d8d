import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

extension DAVRequest {
    /// Nil unless a sync client for desktops asks.
    func device(in drive: BucketName) -> SeenItems.Device? {
        guard ClientQuirks(self.head).isDesktopSync else { return nil }
        // A password opens a new session every hour. Several machines may have the same password or token.
        let session = self.signedIn.session
        let hasPassword = session.label == WebDAVAPI.sessionLabel(self.head)
        let client = hasPassword ? "\(self.user) \(session.label)" : session.token.description
        return SeenItems.Device(
            named: "\(self.exchange.request.remoteAddress.host) \(client)".utf8, in: drive)
    }

    /// Notes that the client has an item as it is now.
    func noteCopy(of place: LocatedItem, in drive: BucketName) {
        guard let device = self.device(in: drive) else { return }
        self.seen.noteCopy(of: SeenItems.State(place.item), at: place.ancestors, on: device)
    }

    /// Makes a sync client list the folders above a refused change again in its next run.
    ///
    /// After a 423 or a failed move the client records their tags as if the run had succeeded. It would then take its journal
    /// for the server's state. Only this device gets new tags: a change of the drive would start another run on every device.
    func noteRefusal(_ problem: DAVProblem, at path: DAVPath) async throws(DAVProblem) {
        let isMove = self.head.method == Method("MOVE")
        guard isMove || [.put, .delete, Method("MKCOL")].contains(self.head.method),
            problem.status.rawValue < 500, ClientQuirks(self.head).isDesktopSync
        else { return }
        var request = self
        request.deadline = self.stepDeadline
        try await request.noteRefusal(at: path)
        if isMove { try await request.noteRefusal(at: TransferOperations.destination(request)) }
    }

    private func noteRefusal(at path: DAVPath) async throws(DAVProblem) {
        guard case .item(let drive, let item) = path.place, let device = self.device(in: drive)
        else { return }
        for count in item.names.indices.reversed() {
            let above = ItemPath(from: item.start, Array(item.names.prefix(count)))
            if let folder = try await self.find(above, in: drive) {
                return self.seen.noteRefusal(below: folder.place.ancestors, on: device)
            }
        }
    }

    /// Renames a folder that a sync client replaces by a file. The client has deleted it, and the folder has kept what the
    /// device had not seen. Returns the same place without the folder.
    func makeRoomForFile(at target: DAVTarget) async throws(DAVProblem) -> DAVTarget {
        guard let place = target.place, place.item.isFolder, !target.path.names.isEmpty,
            let device = self.device(in: target.drive),
            self.seen.isListed(place.ancestors, by: device),
            ClientQuirks(self.head).means(place, by: target.path),
            let name = ItemName(
                "\(place.item.name.description.prefix(bytes: 200)) (conflicted copy \(place.item.number))"
            )
        else { return target }
        try await self.checkLocks(target, .membership)
        _ = try await self.change(
            MoveItem(
                target.path, to: ItemPath(from: place.item.folder, [name]), in: target.drive,
                by: self.subject))
        return try await self.target(target.path, in: target.drive)
    }

    /// Makes the client list again what it has listed of a folder in this run. To be called before the folder moves.
    ///
    /// The client writes these tags to its journal before it fetches the new files, even if the move is refused. After a failure
    /// it would never fetch them. A client lists only folders that have changed, so most moves need nothing.
    ///
    /// - Parameter ancestors: ends with the folder.
    /// - Returns: whether the folder has a new tag.
    @discardableResult
    func renewListedTags(
        from folder: Item, at ancestors: [ItemNumber], in drive: BucketName
    ) async throws(DAVProblem) -> Bool {
        guard folder.isFolder, let device = self.device(in: drive),
            self.seen.isListed(ancestors, by: device)
        else { return false }
        var isRenewed = false
        var after: [UInt8]?
        repeat {
            let page = try await self.children(of: folder.number, in: drive, after: after)
            for child in page.children
            where try await self.renewListedTags(
                from: child, at: ancestors + [child.number], in: drive)
            {
                isRenewed = true
            }
            after = page.next
        } while after != nil
        if !isRenewed { try await self.renewTag(of: folder, in: drive) }
        return true
    }

    /// Gives a folder and those above it new tags, and changes nothing in it.
    func renewTag(of folder: Item, in drive: BucketName) async throws(DAVProblem) {
        let command = SetProperties(
            folder.properties, of: ItemPath(from: folder.number), in: drive, by: self.subject,
            precondition: .change(folder.change))
        do throws(DriveError) {
            let renewed = try await self.drives.change(command, deadline: self.stepDeadline)
            self.noteCopy(of: renewed, in: drive)
        } catch {
            guard error.isOvertaken else { throw DAVProblem(error) }
        }
    }

    /// One page of the items in a folder.
    func children(
        of folder: ItemNumber, in drive: BucketName, after: [UInt8]?
    ) async throws(DAVProblem) -> FolderPage {
        let query = ChildrenQuery(
            of: ItemPath(from: folder), in: drive, for: self.subject, after: after)
        return try await mappingErrors { () throws(DriveError) in
            try await self.drives.ask(query, deadline: self.stepDeadline)
        }
    }

    /// For one step of the work on a large folder, which may outlast the request's deadline.
    var stepDeadline: Instant { self.exchange.loop.now + Self.commitTimeout }
}

extension FolderPage {
    /// After which key the next page begins; nil at the end.
    var next: [UInt8]? { self.hasMore ? self.children.last?.name.key : nil }
}

extension DriveError {
    /// Whether somebody else has changed or deleted the item first.
    var isOvertaken: Bool { self == .refused(.changed) || self == .refused(.noSuchItem) }
}
