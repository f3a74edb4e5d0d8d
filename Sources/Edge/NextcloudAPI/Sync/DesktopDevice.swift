import Catalog
import ClusterClient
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
/// This type compensates, using what the leader of the drive's group has noted about the device.
///
/// A *run* is one pass of the client: it lists its root, then each folder whose ETag differs from
/// the one in its *journal*, its local database, and then transfers and deletes. A *note* records
/// what the device has listed or transferred. Each request may reach another edge, so the notes are
/// in the leader's memory. See `SyncEvidence` and `ops/design/webdav.md`.
struct DesktopDevice: SyncDevice {
    let request: DAVRequest
    let drive: BucketName
    let notes: DeviceNotes

    /// The maximum number of concurrent calls for one request.
    static let maxConcurrency = 16
    /// How long a completed transfer waits for its note.
    private static let transferNoteTimeout: Duration = .seconds(2)

    init(_ request: DAVRequest, in drive: BucketName, table: DeviceNotes.Table = .syncEngine) {
        self.request = request
        self.drive = drive
        self.notes = DeviceNotes(request, in: drive, table: table)
    }

    func willList(_ page: ListedPage) async throws -> [DriveItem: String] {
        let roots = page.isSyncRoot ? page.folder.map { [$0.item] } ?? [] : []
        let etags = try await self.notes.noteListing(
            of: page.folder, entries: page.children.filter(\.isFolder), startingRunsAt: roots,
            deadline: self.request.deadline)
        return etags.merging(try await self.startRuns(in: page.mounts)) { $1 }
    }

    func didOpenDetails(of item: Item) async {
        await DetailsDialog(self.request).noteOpened(
            for: self.request.syncID(of: item, in: self.drive))
    }

    /// Starts a run in each mounted folder, and returns the ETags that differ for this device.
    private func startRuns(in mounts: [FoundMount]) async throws -> [DriveItem: String] {
        let drives = Dictionary(grouping: mounts.filter(\.located.item.isFolder)) {
            $0.mount.item.drive
        }
        .sorted { $0.key < $1.key }
        .map { (notes: DeviceNotes(self.request, in: $0), folders: $1.map(\.located.item)) }
        let deadline = self.request.deadline
        var etags: [DriveItem: String] = [:]
        let outcomes = await drives.concurrentResults(limit: Self.maxConcurrency) {
            try await $0.notes.noteListing(
                of: nil, entries: $0.folders, startingRunsAt: $0.folders, deadline: deadline)
        }
        for outcome in outcomes { etags.merge(try outcome.get()) { $1 } }
        return etags
    }

    func didTransfer(_ items: [LocatedItem]) async {
        await self.note(items.map { .transferred(ItemState($0.item), ancestors: $0.ancestors) })
    }

    /// The sync engine sends the ETag of each file that it replaces, so versions aren't noted.
    func didTransferContent(of file: Item) async {}
    func lastVersion(of file: LocatedItem) async throws -> VersionID? { nil }

    func note(_ transfers: [SyncNote]) async {
        do {
            try await self.notes.send(
                transfers, deadline: self.request.exchange.loop.now + Self.transferNoteTimeout)
        } catch {
            // The transfer has succeeded. Without its note, the items only count as unseen.
        }
    }

    /// Makes the client list the folders above a refused change again in its next sync run.
    ///
    /// After a 423 or a failed move, the client records their ETags as if the run had succeeded,
    /// and then mistakes its journal for the server's state. Only this device gets new ETags,
    /// because changing the drive would start a sync run on every device.
    func noteRefusal(at path: ItemPath) async throws {
        for count in path.names.indices.reversed() {
            let above = ItemPath(from: path.start, Array(path.names.prefix(count)))
            if let folder = try await self.request.find(above, in: self.drive) {
                try await self.notes.send(
                    [.refused(below: folder.located.ancestors)], deadline: self.request.deadline)
                return
            }
        }
    }

    /// Renames a folder that the client replaces with a file.
    ///
    /// The client has deleted the folder, but it survived because it holds items that the device
    /// had not seen.
    ///
    /// - Throws: Status 423 if the deletion waits for a `SubfolderProbe`. The client ignores the
    ///   deletion's status, and uploads the file anyway.
    func prepareForFile(at target: DAVTarget) async throws -> DAVTarget {
        guard let located = target.located, located.item.isFolder, !target.path.names.isEmpty,
            ClientQuirks(self.request.head).matches(located, by: target.path)
        else { return target }
        let number = located.item.number
        let page = try await self.notes.send(
            reading: [number], below: located.ancestors, deadline: self.request.deadline)
        guard let run = page.run, let notes = page.items.first else { return target }
        if notes.probe ?? 0 > run.start.sequence { throw DAVProblem.probed }
        guard notes.listed != nil,
            case let label = " (conflicted copy \(number))",
            let name = ItemName(
                located.item.name.description.prefix(
                    bytes: CatalogLimits.itemNameBytes.upperBound - label.utf8.count) + label)
        else { return target }
        try await self.request.drive(self.drive)
            .move(target.path, to: ItemPath(from: located.item.folder, [name]))
        return try await self.request.target(target.path, in: self.drive)
    }

    /// Changes the ETags of the folders that the client listed in this run, at or below `located`.
    ///
    /// The client writes these ETags to its journal before it downloads the new files, even if the
    /// move is refused, so after a failure it would never download them. It lists only folders that
    /// have changed, so most moves need no work here.
    func prepareToMove(_ located: LocatedItem) async throws {
        guard located.item.isFolder, let run = try await self.run(thatListed: located) else {
            return
        }
        try await self.renewListedETags(from: located.item, at: located.ancestors, in: run)
    }

    /// Returns the client's current run, or `nil` unless it has listed the folder.
    private func run(thatListed located: LocatedItem) async throws -> SyncRun? {
        let page = try await self.notes.send(
            reading: [located.item.number], below: located.ancestors,
            deadline: self.request.deadline)
        return page.items.first?.listed == nil ? nil : page.run
    }

    /// Renews the ETag of a listed folder, which `ancestors` ends with, and of those below it.
    private func renewListedETags(
        from folder: Item, at ancestors: [ItemNumber], in run: SyncRun
    ) async throws {
        var isRenewed = false
        var children = Children(device: self, ancestors: ancestors, run: run)
        while let (child, notes) = try await children.next() {
            guard notes.listed != nil else { continue }
            try await self.renewListedETags(from: child, at: ancestors + [child.number], in: run)
            isRenewed = true
        }
        // Renewing a subfolder's ETag has changed this folder's too, so only the deepest listed
        // folders need a command.
        if !isRenewed { try await self.renewETag(of: folder) }
    }

    /// Gives a folder and its ancestors new ETags without changing its contents.
    func renewETag(of folder: Item) async throws {
        let drive = try self.request.drive(self.drive)
        do {
            let renewed = try await drive.setProperties(
                folder.properties, of: ItemPath(from: folder.number),
                precondition: .change(folder.change))
            await self.didTransfer([renewed])
        } catch {
            guard error.isLostRace else { throw error }
        }
    }

    /// A folder's children, each with its notes. Pages are fetched on demand.
    struct Children {
        /// Small enough that reading a page's notes doesn't hold up the leader.
        private static let pageItems = 1_000

        let device: DesktopDevice
        /// The path of item numbers that ends with the folder.
        let ancestors: [ItemNumber]
        let run: SyncRun?
        var buffered: ArraySlice<(Item, ItemNotes)> = []
        var after: [UInt8]?
        var hasMore = true

        /// Returns the next child, or `nil` after the last one.
        ///
        /// - Throws: Status 412 if the leader no longer has the run.
        mutating func next() async throws -> (Item, ItemNotes)? {
            if self.buffered.isEmpty, self.hasMore, let folder = self.ancestors.last {
                let request = self.device.request
                let page = try await request.drive(self.device.drive)
                    .page(of: ItemPath(from: folder), after: self.after, limit: Self.pageItems)
                let notes = try await self.device.notes.send(
                    reading: page.children.map(\.number), below: self.ancestors,
                    deadline: request.deadline)
                guard notes.run == self.run else { throw DAVProblem.unknownRun }
                self.buffered = Array(zip(page.children, notes.items))[...]
                self.after = page.nextKey
                self.hasMore = self.after != nil
            }
            return self.buffered.popFirst()
        }
    }
}

extension DAVProblem {
    /// The client deletes an item in a state that it isn't known to have seen.
    static let unseen = DAVProblem(
        .preconditionFailed, "The item has changed on the server. Sync again")
    /// The leader lacks some of the client's listings. The client lists again and retries.
    static let unknownRun = DAVProblem(
        .preconditionFailed, "The sync was interrupted on the server. Sync again")
    /// See `SubfolderProbe`.
    static let probed = DAVProblem(
        .locked, "Checking which subfolders this device syncs. The next sync deletes the folder")
}

extension Error {
    /// Whether another request changed or deleted the item first.
    var isLostRace: Bool { [.changed, .noSuchItem].contains(self as? DriveRefusal) }
}
