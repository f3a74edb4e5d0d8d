import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Goes through a folder and everything below it, with a question for each page of files. A folder comes before what is
/// in it.
struct FolderWalk {
    struct Entry {
        /// From the folder on where the walk began, without a slash at either end.
        let path: String
        let item: Item
        /// Nil for a folder.
        let object: FoundObject?
    }

    private struct Place {
        let folder: ItemNumber
        /// The path of the folder above. Siblings share its storage while they wait.
        let parent: String
        let name: String
        /// How many folders the walk has entered to get here. The first is at 0.
        let depth: Int
        var after: [UInt8]?

        /// With a slash at the end, unless it is empty.
        var path: String { self.name.isEmpty ? "" : self.parent + self.name + "/" }
    }

    private let drives: DriveAccess
    private let drive: BucketName
    private let subject: LiveSubject
    private var places: [Place]
    /// The folder itself, which comes first.
    private var top: Entry?

    /// - Parameters:
    ///   - top: the folder, if it is wanted as an entry of its own.
    ///   - name: what the paths begin with; empty: they begin below the folder.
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

    /// The next entries; none at the end. Throws if a folder is gone, or the right to see it: the rest is not everything.
    mutating func next(deadline: Instant) async throws(DriveError) -> [Entry] {
        if let top = self.top.take() { return [top] }
        while let place = self.places.popLast() {
            // Folders that are moved during the walk can make its paths longer than any in a drive.
            guard place.depth <= CatalogLimits.itemDepth else { throw .refused(.tooDeep) }
            let subject = try await self.subject.current(deadline: deadline)
            let page = try await self.drives.ask(
                FilesQuery(in: place.folder, of: self.drive, for: subject, after: place.after),
                deadline: deadline)
            if page.hasMore, let last = page.files.last {
                self.places.append(
                    Place(
                        folder: place.folder, parent: place.parent, name: place.name,
                        depth: place.depth,
                        after: last.item.name.key))
            }
            let path = place.path
            let entries = page.files.map {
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
