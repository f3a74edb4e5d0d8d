import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

/// Traverses a folder recursively, with one query per page. A folder precedes its contents.
///
/// A walk goes by names, and a slow download makes it last for hours. If ben renames `z.txt` to
/// `a.txt` while it is at `m.txt`, it meets neither. So at its end it asks what has moved since it
/// began, and returns those items at their new paths, until nothing more has moved.
///
/// Invariant: a walk that ends without an error has returned each file that the folder had at its
/// start and still has, at its last path. It may have returned it at an earlier path too. Leaving
/// that out would lose a file if two swap their names, since the later entry replaces the earlier.
struct DriveWalk {
    struct Entry {
        /// The path relative to the start of the walk, without leading or trailing slash.
        let path: String
        let item: Item
        /// The content, or `nil` for a folder.
        let object: FoundObject?
        /// Whether the item, or a folder above it, has moved. An earlier entry may have its path.
        var hasMoved = false

        /// The text that an archive has in place of content that virus scanning withholds.
        var note: [UInt8]? {
            self.object?.blockingVerdict.map { Array("\($0.explanation).\n".utf8) }
        }

        /// What `ArchivePermission` must check, or `nil` if no content is sent.
        var sentFile: ContentsQuery.File? {
            guard let object, object.blockingVerdict == nil else { return nil }
            return ContentsQuery.File(self.item.number, reading: object)
        }

        /// Returns the path that the entry has in a copy of the walk's folder.
        func place(below copy: ItemNumber) -> ItemPath {
            let names = self.path.splitBytes(separator: "/").compactMap { ItemName(String($0)) }
            return ItemPath(from: copy, names)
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

    /// How many items are looked up at once, with their manifests.
    private static let lookupBatch = 32
    /// A walk gives up on a folder that never rests after this many pages of the search for moves,
    /// or this many that have found some.
    private static let maxSearches = (all: 65_536, fruitful: 256)

    private let drives: DriveAccess
    private let drive: BucketName
    private let subject: LiveSubject
    private let folder: ItemNumber
    private let name: String
    private var places: [Place]
    /// The starting folder's own entry, which is returned first.
    private var top: Entry?
    /// The items to look up by their numbers: those that were chosen, or have moved.
    private var numbers: ArraySlice<ItemNumber> = []
    private let isSelection: Bool
    /// The folder's change number up to which no move is missed.
    private var since: VersionID?
    /// Where the search for later moves continues, or `nil` if it has ended without finding any.
    private var search: [ChangePosition]? = []
    private var searches = (all: 0, fruitful: 0)

    /// - Parameters:
    ///   - top: The folder's item, if it should be returned as an entry.
    ///   - only: The only items to return, if they are below the folder. Each costs one lookup.
    ///   - name: The first path component, or empty for paths relative to the folder.
    init(
        _ folder: ItemNumber, with top: Item? = nil, only: Set<ItemNumber>? = nil,
        named name: String, in drive: BucketName, for subject: LiveSubject, _ drives: DriveAccess
    ) {
        (self.drives, self.drive, self.subject) = (drives, drive, subject)
        (self.folder, self.name, self.since) = (folder, name, top?.change)
        self.isSelection = only != nil
        self.places = only == nil ? [Place(folder: folder, parent: "", name: name, depth: 0)] : []
        if let only {
            (self.numbers, self.search) = (only.sorted()[...], nil)
        } else {
            self.top = top.map { Entry(path: name, item: $0, object: nil) }
        }
    }

    /// Whether folders are still to be listed, and no item has been found to have moved. Until one
    /// has, all entries have different paths.
    var isListing: Bool { !self.places.isEmpty && self.searches.fruitful == 0 }

    /// Returns the next entries, or an empty array at the end. New content may make it wait for a
    /// virus scan.
    ///
    /// - Throws: If a folder has disappeared or become inaccessible, or items keep moving, since
    ///   the walk would be incomplete.
    mutating func next(deadline: Instant) async throws -> [Entry] {
        if let top = self.top.take() { return [top] }
        while !self.places.isEmpty || !self.numbers.isEmpty || self.search != nil {
            let subject = try await self.subject.current(deadline: deadline)
            let drive = self.drives.drive(self.drive, for: subject, deadline: deadline)
            var entries: [Entry] = []
            if self.since == nil {
                self.since = try await drive.find(ItemPath(from: self.folder)).item.change
            } else if let place = self.places.popLast() {
                entries = try await self.list(place, in: drive)
            } else if !self.numbers.isEmpty {
                entries = try await self.lookUp(in: drive)
            } else {
                try await self.searchMoves(in: drive)
            }
            if !entries.isEmpty { return entries }
        }
        return []
    }

    private mutating func list(_ place: Place, in drive: DriveHandle) async throws -> [Entry] {
        // Concurrent moves can make the walk deeper than any path in a drive.
        guard place.depth <= CatalogLimits.itemDepth else { throw DriveRefusal.tooDeep }
        let page = try await drive.verdicts.page(
            FilesQuery(in: place.folder, of: self.drive, for: drive.subject, after: place.after))
        if let next = page.next {
            var rest = place
            rest.after = next.bytes
            self.places.append(rest)
        }
        let path = place.path
        return self.entering(page.files.map { (path, $0) }, at: place.depth + 1)
    }

    private mutating func lookUp(in drive: DriveHandle) async throws -> [Entry] {
        let batch = Array(self.numbers.prefix(Self.lookupBatch))
        self.numbers.removeFirst(batch.count)
        let (verdicts, start) = (drive.verdicts, self.name.isEmpty ? "" : self.name + "/")
        let results = await batch.concurrentResults { (number) async throws -> FoundItem in
            try await verdicts.find(ItemPath(from: number))
        }
        var files: [(parent: String, file: ListedFile)] = []
        for result in results {
            let found: FoundItem
            do { found = try result.get() } catch DriveRefusal.noSuchItem { continue }
            let located = found.located
            let above = [located.top] + located.folders.map(\.number)
            guard located.isPresent, found.item.number != self.folder,
                let depth = above.firstIndex(of: self.folder)
            else { continue }
            let names = located.folders.dropFirst(depth).map { $0.name.description + "/" }
            files.append(
                (start + names.joined(), ListedFile(item: found.item, object: found.object)))
        }
        return self.entering(files, at: 1)
    }

    /// Returns the entries of some items, and notes the folders among them for later.
    private mutating func entering(
        _ files: [(parent: String, file: ListedFile)], at depth: Int
    ) -> [Entry] {
        for (parent, file) in files.reversed() where file.item.isFolder && !self.isSelection {
            let name = file.item.name.description
            self.places.append(
                Place(folder: file.item.number, parent: parent, name: name, depth: depth))
        }
        return files.map { parent, file in
            Entry(
                path: parent + file.item.name.description, item: file.item, object: file.object,
                hasMoved: self.searches.fruitful > 0)
        }
    }

    private mutating func searchMoves(in drive: DriveHandle) async throws {
        guard let start = self.search.take(), let since = self.since,
            self.drives.objects.metadata.cluster.isSupportedByAllNodes(.release04)
        else { return }
        guard self.searches.all < Self.maxSearches.all,
            self.searches.fruitful < Self.maxSearches.fruitful
        else { throw DriveRefusal.changed }
        let page = try await drive.query(
            MovedItemsQuery(
                below: self.folder, since: since, in: self.drive, for: drive.subject, start: start))
        self.numbers = page.numbers.sorted()[...]
        self.searches.all += 1
        if !self.numbers.isEmpty { self.searches.fruitful += 1 }
        if page.next.isEmpty { self.since = page.change }
        // What moves while this page's items are returned is found by the next page, or search.
        if !page.next.isEmpty || !self.numbers.isEmpty { self.search = page.next }
    }
}
