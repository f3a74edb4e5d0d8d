import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Deleted files as sync clients list and restore them, those of shared folders included. A name is followed by `.d` and the
/// number of the item, because several may have the same.
struct TrashFolder {
    /// A client gets the latest ones.
    private static let maxItems = 10_000

    private let request: DAVRequest
    private let path: DAVPath

    init(_ request: DAVRequest, _ path: DAVPath) {
        self.request = request
        self.path = path
    }

    func respond(_ names: [String]) async throws(DAVProblem) {
        switch (self.request.head.method.description, names.count) {
        case ("PROPFIND", 1): try await self.list()
        case ("PROPFIND", _): try await self.listFolder(names)
        case ("DELETE", 1): try await self.empty()
        case ("DELETE", 2):
            let item = try await self.item(names[1])
            _ = try await self.request.change(
                PurgeItem(item.number, in: item.drive, by: self.request.subject))
            await self.request.respond(.noContent)
        case ("MOVE", 2):
            let item = try await self.item(names[1])
            let target = self.request.head.headers.stated("destination").flatMap(DAVPath.path)
            guard let target, target.path.starts(with: (self.path.base + "/restore/").utf8) else {
                throw DAVProblem(.forbidden, "Deleted files are moved to \(self.path.base)/restore")
            }
            let place = try await mappingErrors { () throws(DriveError) in
                try await self.request.drives.restore(
                    item, by: self.request.subject, deadline: self.request.deadline)
            }
            await FileOperations.respond(place, in: item.drive, isNew: true, self.request)
        default: throw DAVProblem(Refusal.methodNotAllowed(but: "PROPFIND, MOVE, DELETE"))
        }
    }

    /// The item of an entry's name.
    private func item(_ name: String) async throws(DAVProblem) -> DriveItem {
        guard let mark = name.utf8.lastIndex(of: UInt8(ascii: "d")),
            let number = UInt64(name[name.index(after: mark)...])
        else { throw .notFound }
        return try await self.request.item(ofSyncID: number)
    }

    // MARK: Listing

    private func list() async throws(DAVProblem) {
        let wanted = try PropertyOperations.Wanted(try await self.request.document())
        var answer = MultiStatus()
        let top = self.path.base + "/trash/"
        wanted.describe([(.dav("resourcetype"), "<d:collection/>")], at: top, in: &answer)
        guard try self.request.depth(else: .children) != .item else {
            return try await self.request.respond(answer)
        }
        let mounts = try await FoundMounts(self.request).present
        let shared = Set(mounts.map(\.mount.item.drive)).sorted { $0.text < $1.text }
        var drives = ([self.request.user.drive] + shared)[...]
        var after: TrashPlace?
        var count = 0
        try await self.request.respond(answer) { (answer) async throws(DAVProblem) in
            guard let drive = drives.first else { return false }
            let query = TrashQuery(of: drive, for: self.request.subject, after: after)
            let page = try await mappingErrors { () throws(DriveError) in
                try await self.request.drives.ask(query, deadline: self.request.exchange.deadline)
            }
            for item in page.items {
                self.describe(item, in: drive, mounts, at: top, wanted, &answer)
            }
            count += page.items.count
            after = page.next
            if after == nil || count >= Self.maxItems {
                (drives, after, count) = (drives.dropFirst(), nil, 0)
            }
            return true
        }
    }

    private func describe(
        _ place: LocatedItem, in drive: BucketName, _ mounts: [FoundMount], at top: String,
        _ wanted: PropertyOperations.Wanted, _ answer: inout MultiStatus
    ) {
        guard case .deleted(let time, _) = place.item.state else { return }
        let id = self.request.syncID(of: place.item, in: drive)
        let name = place.item.name.description
        let above = mounts.first { $0.mount.item == DriveItem(place.top, in: drive) }
        let folders = (above.map { [$0.mount.name] } ?? []) + place.folders.map(\.name)
        let location = (folders.map(\.description) + [name]).joined(separator: "/")
        let values =
            Self.defaultValues(place.item, id) + [
                (XMLName(XMLName.nextcloud, "trashbin-filename"), name.escapedForXML),
                (
                    XMLName(XMLName.nextcloud, "trashbin-original-location"),
                    location.escapedForXML
                ),
                (
                    XMLName(XMLName.nextcloud, "trashbin-deletion-time"),
                    "\(time.milliseconds / 1_000)"
                ),
            ]
        let href = top + DAVPath.escaped("\(name).d\(id.number)")
        wanted.describe(values, at: href + (place.item.isFolder ? "/" : ""), in: &answer)
    }

    /// What is in a deleted folder.
    private func listFolder(_ names: [String]) async throws(DAVProblem) {
        let wanted = try PropertyOperations.Wanted(try await self.request.document())
        let item = try await self.item(names[1])
        let below = names.dropFirst(2).compactMap { ItemName($0) }
        let href = self.path.base + DAVPath.escaped(names)
        let (subject, deadline) = (self.request.subject, self.request.deadline)
        var after: [UInt8]?
        var hasMore = true
        try await self.request.respond(MultiStatus()) { (answer) async throws(DAVProblem) in
            guard hasMore else { return false }
            let query = ChildrenQuery(
                of: ItemPath(from: item.number, below), in: item.drive, for: subject, after: after)
            let page = try await mappingErrors { () throws(DriveError) in
                try await self.request.drives.ask(query, deadline: deadline)
            }
            guard !page.folder.isPresent, below.count == names.count - 2 else { throw .notFound }
            if after == nil {
                let id = self.request.syncID(of: page.folder.item, in: item.drive)
                wanted.describe(
                    Self.defaultValues(page.folder.item, id),
                    at: href + (page.folder.item.isFolder ? "/" : ""), in: &answer)
            }
            for child in page.children {
                let id = self.request.syncID(of: child, in: item.drive)
                let place = "\(href)/\(DAVPath.escaped(child.name.description))"
                let name = XMLName(XMLName.nextcloud, "trashbin-filename")
                wanted.describe(
                    Self.defaultValues(child, id) + [(name, child.name.description.escapedForXML)],
                    at: place + (child.isFolder ? "/" : ""), in: &answer)
            }
            (after, hasMore) = (page.children.last?.name.key, page.hasMore)
            return true
        }
    }

    private static func defaultValues(_ item: Item, _ id: SyncID) -> [(XMLName, String)] {
        var values: [(XMLName, String)] = [
            (.dav("resourcetype"), item.isFolder ? "<d:collection/>" : ""),
            (.dav("getlastmodified"), HTTPDate.text(item.modified)),
            (.dav("getetag"), "&quot;\(item.davTag)&quot;"),
            (XMLName(XMLName.ownCloud, "size"), "\(item.bytes)"),
            // Phones read a number here, and text with letters elsewhere.
            (XMLName(XMLName.ownCloud, "id"), "\(id.number)"),
            (XMLName(XMLName.ownCloud, "fileid"), "\(id.number)"),
        ]
        if let file = item.file {
            let type = item.name.mediaType(with: file.head.attributes)
            values.append((.dav("getcontenttype"), type.escapedForXML))
            values.append((.dav("getcontentlength"), "\(file.head.size)"))
        }
        return values
    }

    // MARK: Deleting for good

    /// The trash of the user's own drive. That of others belongs to them.
    private func empty() async throws(DAVProblem) {
        try await mappingErrors { () throws(DriveError) in
            try await self.request.drives.emptyTrash(
                of: self.request.user.drive, by: self.request.subject,
                deadline: self.request.deadline)
        }
        await self.request.respond(.noContent)
    }
}

extension DAVRequest {
    /// The item that a client names by its number.
    func item(ofSyncID number: UInt64) async throws(DAVProblem) -> DriveItem {
        let mounts = try await mappingErrors { () throws(DriveError) in
            try await self.mounts.list(of: self.subject, deadline: self.deadline).items
        }
        let item = SyncID.item(
            number, own: self.user.drive, others: mounts.lazy.map(\.item.drive))
        guard let item else { throw .notFound }
        return item
    }
}
