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
struct FileProviderDevice: SyncDevice {
    private let request: DAVRequest
    /// Notes the revision of each item that the device has transferred, created or moved.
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
        await self.placeholders.note(items.map { Self.note(on: $0.item, at: $0.item.revision) })
    }

    func didTransferContent(of file: Item) async {
        guard let version = file.file?.head.version else { return }
        await self.contents.note([Self.note(on: file, at: version)])
    }

    func lastVersion(of file: Item) async throws -> VersionID? {
        try await self.noted(on: file.number, in: self.contents)
    }

    /// The File Provider records no ETags for unfinished work, and resolves name collisions itself.
    func prepareForFile(at target: DAVTarget) async throws -> DAVTarget { target }
    func prepareToMove(_ located: LocatedItem) async throws {}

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
