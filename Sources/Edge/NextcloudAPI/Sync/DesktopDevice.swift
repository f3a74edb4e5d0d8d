import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import WebDAV

/// The Nextcloud or ownCloud desktop client behind a request, in one drive.
///
/// These clients delete and move without conditions, and record ETags for work that has failed.
/// This type compensates, using what `SyncStateCache` knows about the device.
struct DesktopDevice: SyncDevice {
    let request: DAVRequest
    let drive: BucketName
    let seen: SyncStateCache
    let id: SyncStateCache.Device

    init(_ request: DAVRequest, in drive: BucketName, _ seen: SyncStateCache) {
        // A password opens a new session every hour, so its session can't identify the device.
        // The address separates machines that share a password or token.
        let session = request.signedIn.session
        let hasPassword = session.label == WebDAVAPI.sessionLabel(request.head)
        let client = hasPassword ? "\(request.user) \(session.label)" : session.token.description
        self.request = request
        self.drive = drive
        self.seen = seen
        self.id = SyncStateCache.Device(
            named: "\(request.exchange.clientAddress) \(client)".utf8, in: drive)
    }

    func didList(_ folder: Item) {
        self.seen.noteListing(of: SyncStateCache.State(folder), by: self.id)
    }

    func didTransfer(_ place: LocatedItem) {
        self.seen.noteCopy(of: SyncStateCache.State(place.item), at: place.ancestors, on: self.id)
    }

    func etag(ofSubfolder folder: Item) -> String {
        self.seen.etag(folder.davETag, of: folder.number, for: self.id)
    }

    /// Makes the client list the folders above a refused change again in its next sync run.
    ///
    /// After a 423 or a failed move, the client records their ETags as if the run had succeeded,
    /// and then mistakes its journal for the server's state. Only this device gets new ETags,
    /// because changing the drive would start a sync run on every device.
    func noteRefusal(at path: ItemPath) async throws(DAVProblem) {
        for count in path.names.indices.reversed() {
            let above = ItemPath(from: path.start, Array(path.names.prefix(count)))
            if let folder = try await self.request.find(above, in: self.drive) {
                return self.seen.noteRefusal(below: folder.place.ancestors, on: self.id)
            }
        }
    }

    /// Renames a folder that the client replaces with a file.
    ///
    /// The client has deleted the folder, but it survived because it holds items that the device
    /// had not seen.
    func prepareForFile(at target: DAVTarget) async throws(DAVProblem) -> DAVTarget {
        guard let place = target.place, place.item.isFolder, !target.path.names.isEmpty,
            self.seen.isListed(place.ancestors, by: self.id),
            ClientQuirks(self.request.head).matches(place, by: target.path),
            let name = ItemName(
                place.item.name.description.prefix(bytes: 200)
                    + " (conflicted copy \(place.item.number))")
        else { return target }
        try await self.request.checkLocks(target, .membership)
        try await self.request.drive(self.drive)
            .move(target.path, to: ItemPath(from: place.item.folder, [name]))
        return try await self.request.target(target.path, in: self.drive)
    }

    /// Changes the ETags of the folders that the client listed in this run, at or below `place`.
    ///
    /// The client writes these ETags to its journal before it downloads the new files, even if the
    /// move is refused, so after a failure it would never download them. It lists only folders that
    /// have changed, so most moves need no work here.
    func prepareToMove(_ place: LocatedItem) async throws(DAVProblem) {
        _ = try await self.renewListedETags(from: place.item, at: place.ancestors)
    }

    /// Returns whether the folder, which `ancestors` ends with, got a new ETag.
    private func renewListedETags(
        from folder: Item, at ancestors: [ItemNumber]
    ) async throws(DAVProblem) -> Bool {
        guard folder.isFolder, self.seen.isListed(ancestors, by: self.id) else { return false }
        var isRenewed = false
        var children = self.children(of: folder.number)
        while let child = try await children.next() {
            if try await self.renewListedETags(from: child, at: ancestors + [child.number]) {
                isRenewed = true
            }
        }
        if !isRenewed { try await self.renewETag(of: folder) }
        return true
    }

    /// Gives a folder and its ancestors new ETags without changing its contents.
    func renewETag(of folder: Item) async throws(DAVProblem) {
        let (subject, deadline) = (self.request.subject, self.request.stepDeadline)
        let drive = self.request.drives.drive(self.drive, for: subject, deadline: deadline)
        do throws(DriveError) {
            self.didTransfer(
                try await drive.setProperties(
                    folder.properties, of: ItemPath(from: folder.number),
                    precondition: .change(folder.change)))
        } catch {
            guard error.isLostRace else { throw DAVProblem(error) }
        }
    }

    func children(of folder: ItemNumber) -> DriveHandle<DAVProblem>.Children {
        self.request.drive(self.drive, isStep: true).children(of: folder)
    }
}

extension DriveError {
    /// Whether another request changed or deleted the item first.
    var isLostRace: Bool { self == .refused(.changed) || self == .refused(.noSuchItem) }
}
