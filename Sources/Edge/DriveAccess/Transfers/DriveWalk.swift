import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Traverses a folder recursively, with one query per page. A folder precedes its contents.
struct DriveWalk {
    struct Entry {
        /// The path relative to the start of the walk, without leading or trailing slash.
        let path: String
        let item: Item
        /// The content, or `nil` for a folder.
        let object: FoundObject?

        /// The text that an archive has in place of content that virus scanning withholds.
        var note: [UInt8]? {
            self.object?.blockingVerdict.map { Array("\($0.explanation).\n".utf8) }
        }

        /// What `ArchivePermission` must check, or `nil` if no content is sent.
        var sentFile: ContentsQuery.File? {
            guard let object, object.blockingVerdict == nil else { return nil }
            return ContentsQuery.File(self.item.number, reading: object)
        }

        var isSymbolicLink: Bool {
            self.item.file?.details.isSymbolicLink == true && self.note == nil
        }
    }

    private struct Place {
        let folder: ItemNumber
        /// The parent's path. Pending siblings share its storage.
        let parent: String
        let name: String
        /// The depth below the starting folder, which is at 0.
        let depth: Int
        var after: [UInt8]?

        /// The folder's path, with a trailing slash unless it is empty.
        var path: String { self.name.isEmpty ? "" : self.parent + self.name + "/" }
    }

    private let drives: DriveAccess
    private let drive: BucketName
    private let subject: LiveSubject
    private var places: [Place]
    /// The starting folder's own entry, which is returned first.
    private var top: Entry?

    /// - Parameters:
    ///   - top: The folder's item, if it should be returned as an entry.
    ///   - name: The first path component, or empty for paths relative to the folder.
    init(
        _ folder: ItemNumber, with top: Item? = nil, named name: String, in drive: BucketName,
        for subject: LiveSubject, _ drives: DriveAccess
    ) {
        self.drives = drives
        self.drive = drive
        self.subject = subject
        self.top = top.map { Entry(path: name, item: $0, object: nil) }
        self.places = [Place(folder: folder, parent: "", name: name, depth: 0)]
    }

    /// Returns the next entries, or an empty array at the end.
    ///
    /// - Throws: If a folder has disappeared or become inaccessible, since the walk
    ///   would be incomplete.
    mutating func next(deadline: Instant) async throws -> [Entry] {
        if let top = self.top.take() { return [top] }
        while let place = self.places.popLast() {
            // Concurrent moves can make the walk deeper than any path in a drive.
            guard place.depth <= CatalogLimits.itemDepth else { throw DriveRefusal.tooDeep }
            let subject = try await self.subject.current(deadline: deadline)
            let page = try await self.drives.query(
                FilesQuery(in: place.folder, of: self.drive, for: subject, after: place.after),
                deadline: deadline)
            if let next = page.next {
                var rest = place
                rest.after = next.bytes
                self.places.append(rest)
            }
            let path = place.path
            let entries = page.map {
                Entry(path: path + $0.item.name.description, item: $0.item, object: $0.object)
            }
            for entry in entries.reversed() where entry.item.isFolder {
                self.places.append(
                    Place(
                        folder: entry.item.number, parent: path, name: entry.item.name.description,
                        depth: place.depth + 1))
            }
            if !entries.isEmpty { return entries }
        }
        return []
    }
}
