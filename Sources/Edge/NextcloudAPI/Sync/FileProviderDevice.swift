import Catalog
import ClusterClient
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import WebDAV

/// The desktop client's virtual files on macOS, for one request and drive.
///
/// The File Provider has no sync runs. It lists a folder, and downloads a file, when the user opens
/// it. So a listing shows what the user may delete, but not which content a save is based on.
///
/// The leader of the drive's group keeps *notes* on what the device has listed and transferred. The
/// two `DesktopDevice`s here each give access to one table of them. An item's `revision` is the
/// last change to the item itself, while a folder's `change` also covers all below it.
struct FileProviderDevice: SyncDevice {
    private let request: DAVRequest
    /// Notes the revision of each item that the device has transferred, created or moved, and
    /// the `PathNotes` of those that are files.
    private let placeholders: DesktopDevice
    /// Notes, in place of a revision, a file's transferred version or a folder's listed change.
    private let contents: DesktopDevice

    init(_ request: DAVRequest, in drive: BucketName) {
        self.request = request
        self.placeholders = DesktopDevice(request, in: drive, table: .placeholders)
        self.contents = DesktopDevice(request, in: drive, table: .contents)
    }

    func willList(_ page: ListedPage) async throws -> [DriveItem: String] {
        if let folder = page.folder?.item, folder.isFolder {
            try await self.contents.notes.send(
                [Self.note(on: folder, at: folder.change)], deadline: self.request.deadline)
        }
        return [:]
    }

    /// The File Provider's dialog has no activity tab.
    func didOpenDetails(of item: Item) async {}

    func didTransfer(_ items: [LocatedItem]) async {
        var notes = items.map { Self.note(on: $0.item, at: $0.item.revision) }
        // After a 206 or 304, the device may still have another file at this path.
        if self.request.head.method != .get || self.request.exchange.status == .ok {
            for file in items where !file.item.isFolder {
                notes += PathNotes(file).notes(at: self.request.drives.clusterTime)
            }
        }
        await self.placeholders.note(notes)
    }

    func didTransferContent(of file: Item) async {
        guard let version = file.file?.head.version else { return }
        await self.contents.note([Self.note(on: file, at: version)])
    }

    func lastVersion(of file: LocatedItem) async throws -> VersionID? {
        switch try await self.lastFile(at: file) {
        case .same: break
        case .other: return nil
        // Until the device learns that a file has moved here, it saves a new file at this path.
        case .unknown: guard try await self.hasListed(file.item) else { return nil }
        }
        return try await self.noted(on: file.item.number, in: self.contents)
    }

    /// Refuses to move a file that the device mistakes for another, and would then overwrite.
    func prepareToMove(_ located: LocatedItem) async throws {
        guard !located.item.isFolder, try await self.lastFile(at: located) == .other else { return }
        guard try await self.hasListed(located.item) else { throw DAVProblem.unseen }
    }

    private func lastFile(at file: LocatedItem) async throws -> PathNotes.LastFile {
        // A file that is shared by itself is found by its number, whatever its owner calls it.
        guard file.item.number != file.top else { return .same }
        let path = PathNotes(file)
        let page = try await self.placeholders.notes.send(
            reading: path.keys, deadline: self.request.deadline)
        return path.lastFile(in: page.items)
    }

    private func hasListed(_ item: Item) async throws -> Bool {
        let listed = try await self.noted(on: item.folder, in: self.contents)
        return Self.isCovered(item.revision, by: listed)
    }

    /// The File Provider resolves name collisions itself.
    func prepareForFile(at target: DAVTarget) async throws -> DAVTarget { target }

    /// Deletes what the device has listed or transferred, and keeps later changes by others.
    ///
    /// - Throws: Status 412 if the client must list the item again first.
    func delete(_ located: LocatedItem, at target: DAVTarget) async throws {
        let item = located.item
        guard item.number != located.top else { throw DriveRefusal.forbidden }
        let listed = try await self.noted(on: item.folder, in: self.contents)
        let revision = try await self.noted(on: item.number, in: self.placeholders)
        guard Self.isCovered(item.revision, by: listed, revision) else {
            // The notes are lost, and the client lists a folder again only after it has changed.
            if listed == nil,
                let folder = try await self.request.find(
                    ItemPath(from: item.folder), in: target.drive)
            {
                try await self.placeholders.renewETag(of: folder.item)
            }
            throw DAVProblem.unseen
        }
        if let parts = try await self.seenParts(of: item, parentListed: listed) {
            return try await self.placeholders.delete(parts, of: item)
        }
        try await FileMethods.delete(target, if: .change(item.change), self.request)
    }

    /// Returns the subtrees below an item that the device has seen, or `nil` if it has seen all.
    private func seenParts(
        of item: Item, parentListed: VersionID?
    ) async throws -> [DesktopDevice.Part]? {
        guard item.isFolder else { return nil }
        // The user deletes a folder that they have never opened as it was listed in its parent.
        let own = try await self.noted(on: item.number, in: self.contents)
        if own == nil, Self.isCovered(item.change, by: parentListed) { return nil }
        let listed = own ?? parentListed
        var parts: [DesktopDevice.Part] = []
        var isAllSeen = true
        var children = DesktopDevice.Children(
            device: self.placeholders, ancestors: [item.number], run: nil)
        while let (child, notes) = try await children.next() {
            if !Self.isCovered(child.revision, by: listed, notes.revision) {
                isAllSeen = false
            } else if let inner = try await self.seenParts(of: child, parentListed: listed) {
                parts += inner
                isAllSeen = false
            } else {
                parts.append(DesktopDevice.Part(number: child.number, change: child.change))
            }
        }
        return isAllSeen ? nil : parts
    }

    /// Returns whether the device has seen a change, because one of the notes is at least as new.
    private static func isCovered(_ change: VersionID, by notes: VersionID?...) -> Bool {
        notes.compactMap { $0 }.contains { change <= $0 }
    }

    private static func note(on item: Item, at change: VersionID) -> SyncNote {
        .transferred(
            ItemState(item.number, revision: change, change: change, isFolder: item.isFolder),
            ancestors: [item.number])
    }

    /// Returns the greatest change number that a table has for an item.
    private func noted(on item: ItemNumber, in table: DesktopDevice) async throws -> VersionID? {
        let page = try await table.notes.send(reading: [item], deadline: self.request.deadline)
        return page.items.map(\.revision).first { $0.rawValue != 0 }
    }
}
