import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import WebDAV

/// The `trashbin` collection, which lists, restores and purges deleted items, including those of
/// shared folders. Names aren't unique, so each has the suffix `.d` and the item's ID.
struct TrashCollection {
    let request: DAVRequest
    /// The percent-encoded path of the collection.
    let base: String

    func respond(_ names: [String]) async throws {
        switch (self.request.head.method.description, names.count) {
        case ("PROPFIND", 1): try await self.list()
        case ("PROPFIND", _): try await self.listFolder(names)
        case ("DELETE", 1): try await self.empty()
        case ("DELETE", _):
            let item = try await self.item(at: names)
            try await self.request.drive(item.drive).purge(item.number)
            await self.request.respond(.noContent)
        case ("MOVE", 2...):
            let item = try await self.item(at: names)
            let target = self.request.head.headers.nonEmptyText("destination").flatMap(DAVPath.path)
            guard let target, target.path.starts(with: (self.base + "/restore/").utf8) else {
                throw DAVProblem(
                    .unsupported, "To restore an item, move it to \(self.base)/restore")
            }
            let located = try await self.request.drive(item.drive).restore(item.number)
            await FileMethods.respond(located, in: item.drive, isNew: true, self.request)
        default: throw DAVProblem(Refusal.methodNotAllowed(but: "PROPFIND, MOVE, DELETE"))
        }
    }

    /// Returns the item that an entry's name refers to.
    private func item(_ name: String) async throws -> DriveItem {
        // In `notes.doc.d42`, only digits follow the last `d`, whatever the file is called.
        guard let mark = name.utf8.lastIndex(of: UInt8(ascii: "d")),
            let number = UInt64(name[name.index(after: mark)...])
        else { throw DAVProblem.notFound }
        return try await self.request.item(ofSyncID: number)
    }

    /// Returns an entry's item, or one inside a deleted folder.
    private func item(at names: [String]) async throws -> DriveItem {
        let entry = try await self.item(names[1])
        guard names.count > 2 else { return entry }
        let found = try await self.request.drive(entry.drive).find(Self.path(names, from: entry))
        return DriveItem(found.item.number, in: entry.drive)
    }

    private static func path(_ names: [String], from entry: DriveItem) throws -> ItemPath {
        let below = names.dropFirst(2).compactMap { ItemName($0) }
        guard below.count == names.count - 2 else { throw DAVProblem.notFound }
        return ItemPath(from: entry.number, below)
    }

    // MARK: Listing

    private func list() async throws {
        let wanted = try await self.request.selection()
        var response = MultiStatus()
        let top = self.base + "/trash/"
        wanted.describe([.resourceType(isFolder: true)], at: top, in: &response)
        guard try self.request.depth(default: .children) != .item else {
            return try await self.request.respond(response)
        }
        let mounts = try await FoundMounts(self.request).present
        let shared = Set(mounts.map(\.mount.item.drive)).sorted { $0.text < $1.text }
        var drives = ([self.request.user.drive] + shared)[...]
        var after: TrashPosition?
        try await self.request.respond(response) { response in
            guard let drive = drives.first else { return false }
            let query = TrashQuery(of: drive, for: self.request.subject, after: after)
            let page = try await self.request.query(query)
            for item in page.items {
                self.describe(item, in: drive, mounts, at: top, wanted, &response)
            }
            after = page.next
            if after == nil { drives = drives.dropFirst() }
            return true
        }
    }

    private func describe(
        _ located: LocatedItem, in drive: BucketName, _ mounts: [FoundMount], at top: String,
        _ wanted: PropertySelection, _ response: inout MultiStatus
    ) {
        guard case .deleted(let time, _) = located.item.state else { return }
        let id = self.request.syncID(of: located.item, in: drive)
        let name = located.item.name.description
        let location = Self.location(of: located, in: drive, mounts)
        let values = Self.values(located.item, id, from: location, deleted: time)
        let href = top + DAVPath.escaped("\(name).d\(id.number)")
        wanted.describe(values, at: href + (located.item.isFolder ? "/" : ""), in: &response)
    }

    /// Returns the path that an item had in the user's tree.
    private static func location(
        of located: LocatedItem, in drive: BucketName, _ mounts: [FoundMount]
    ) -> String {
        let above = mounts.first { $0.mount.item == DriveItem(located.top, in: drive) }
        let folders = (above.map { [$0.mount.name] } ?? []) + located.folders.map(\.name)
        return (folders + [located.item.name]).map(\.description).joined(separator: "/")
    }

    /// Lists the contents of a deleted folder.
    private func listFolder(_ names: [String]) async throws {
        let wanted = try await self.request.selection()
        let item = try await self.item(names[1])
        let path = try Self.path(names, from: item)
        let href = self.base + DAVPath.escaped(names)
        let drive = try self.request.drive(item.drive)
        let entry = try await drive.find(ItemPath(from: item.number)).item
        guard case .deleted(let time, _) = entry.state else { throw DAVProblem.notFound }
        let mounts = try await FoundMounts(self.request).present
        var after: [UInt8]?
        var hasMore = true
        try await self.request.respond(MultiStatus()) { response in
            guard hasMore else { return false }
            let page = try await drive.page(of: path, after: after)
            guard !page.folder.isPresent else { throw DAVProblem.notFound }
            let location = Self.location(of: page.folder, in: item.drive, mounts)
            if after == nil {
                let id = self.request.syncID(of: page.folder.item, in: item.drive)
                wanted.describe(
                    Self.values(page.folder.item, id, from: location, deleted: time),
                    at: href + (page.folder.item.isFolder ? "/" : ""), in: &response)
            }
            for child in page.children {
                let id = self.request.syncID(of: child, in: item.drive)
                let place = "\(href)/\(DAVPath.escaped(child.name.description))"
                wanted.describe(
                    Self.values(child, id, from: "\(location)/\(child.name)", deleted: time),
                    at: place + (child.isFolder ? "/" : ""), in: &response)
            }
            (after, hasMore) = (page.nextKey, page.children.hasMore)
            return true
        }
    }

    private static func values(
        _ item: Item, _ id: SyncID, from location: String, deleted: Timestamp
    ) -> [DAVProperty] {
        var values: [DAVProperty] = [
            .resourceType(isFolder: item.isFolder),
            DAVProperty(.dav("getlastmodified"), HTTPDate.text(item.modified)),
            DAVProperty(.dav("getetag"), "\"\(item.davETag)\""),
            DAVProperty(.ownCloud("size"), "\(item.bytes)"),
            // The mobile apps expect a number here, unlike in other listings.
            DAVProperty(.ownCloud("id"), "\(id.number)"),
            DAVProperty(.ownCloud("fileid"), "\(id.number)"),
            DAVProperty(.nextcloud("has-preview"), "\(item.mayHaveThumbnail)"),
            DAVProperty(.nextcloud("trashbin-filename"), item.name.description),
            DAVProperty(.nextcloud("trashbin-original-location"), location),
            DAVProperty(.nextcloud("trashbin-deletion-time"), "\(deleted.seconds)"),
        ]
        if let file = item.file {
            let type = item.name.mediaType(with: file.head.attributes)
            values.append(DAVProperty(.dav("getcontenttype"), type))
            values.append(DAVProperty(.dav("getcontentlength"), "\(file.head.size)"))
        }
        return values
    }

    // MARK: Permanent deletion

    /// Empties the trash of the user's own drive only.
    private func empty() async throws {
        try await self.request.drive(self.request.user.drive).emptyTrash()
        await self.request.respond(.noContent)
    }
}
