import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Lists a drive's most recently stored files, based on the audit log.
enum RecentOperations {
    /// The number of log pages to scan, so that a frequently changed file doesn't hide the others.
    private static let pages = 3
    private static let maxFiles = 100

    static func list(_ request: FilesRequest) async throws(Refusal) {
        let drive = try DriveOperations.drive(request)
        let (subject, deadline) = (try request.subject, request.deadline)
        try await GrantOperations.checkManager(of: FileReference(drive, ItemPath()), request)
        let limit = try request.number("limit", in: 1...Self.maxFiles, default: 50)
        let documents = try await mappingErrors { () throws(DriveError) in
            // Fetch extra items, since some are deleted or are folders without new files.
            let stored = try await self.stored(
                in: drive, maxItems: 2 * limit, request.drives, subject, deadline)
            let places = try await request.drives.places(
                of: stored.map(\.item), for: subject, deadline: deadline)
            var files = RecentFiles(in: drive, for: subject, request.drives, deadline)
            for (item, time) in stored where files.documents.count < limit {
                guard let place = places[item] else { continue }
                try await files.add(place, storedAt: time)
            }
            return Array(files.documents.prefix(limit))
        }
        await request.respond(.ok, .object([Member("files", .array(documents))]))
    }

    /// Returns the items that the log shows as stored, newest first. An item may appear several
    /// times.
    private static func stored(
        in drive: BucketName, maxItems: Int, _ drives: DriveAccess, _ subject: Subject,
        _ deadline: Instant
    ) async throws(DriveError) -> [(item: DriveItem, time: Timestamp)] {
        var stored: [(item: DriveItem, time: Timestamp)] = []
        var items: Set<DriveItem> = []
        var after: AuditPosition?
        for _ in 0..<Self.pages {
            let page = try await drives.query(
                AuditQuery(of: drive, for: subject, after: after), deadline: deadline)
            for entry in page.entries where entry.action == .created || entry.action == .changed {
                guard let number = entry.item else { continue }
                let item = DriveItem(number, in: drive)
                items.insert(item)
                stored.append((item, entry.time))
                if items.count == maxItems { return stored }
            }
            after = page.next
            if after == nil { break }
        }
        return stored
    }
}

/// Collects files in the order of the log.
///
/// A batch of small files has a single log entry, which names their folder. The batch consists of
/// the folder's files that were stored at the entry's time.
private struct RecentFiles {
    private(set) var documents: [JSONValue] = []

    private let drive: BucketName
    private let subject: Subject
    private let drives: DriveAccess
    private let deadline: Instant
    private var known: Set<ItemNumber> = []
    private var folders: [ItemNumber: FolderPage] = [:]
    /// The remaining budget of folder entries to read. In a larger folder, only the first names are
    /// considered.
    private var entriesLeft = CatalogLimits.itemPage

    init(in drive: BucketName, for subject: Subject, _ drives: DriveAccess, _ deadline: Instant) {
        self.drive = drive
        self.subject = subject
        self.drives = drives
        self.deadline = deadline
    }

    /// - Parameter place: A file, or the folder in which a batch was stored.
    mutating func add(_ place: LocatedItem, storedAt time: Timestamp) async throws(DriveError) {
        guard let sums = place.item.sums else {
            guard self.known.insert(place.item.number).inserted else { return }
            return self.documents.append(FileDocument.make(place, in: self.drive))
        }
        guard sums.files > 0 else { return }
        let page = try await self.page(of: place.item.number)
        let path = FileDocument.path(ofFolder: page.folder, in: self.drive)
        for file in page.children where file.file?.head.modified == time {
            guard self.known.insert(file.number).inserted else { continue }
            self.documents.append(
                FileDocument.make(
                    file, in: self.drive, folderPath: path, owner: page.folder.owner,
                    role: page.role(on: file)))
        }
    }

    private mutating func page(of folder: ItemNumber) async throws(DriveError) -> FolderPage {
        if let known = self.folders[folder] { return known }
        let deadline = self.deadline
        let drive = self.drives.drive(self.drive, for: self.subject, deadline: deadline)
        let page = try await drive.page(of: ItemPath(from: folder), limit: self.entriesLeft)
        self.entriesLeft -= page.children.count
        self.folders[folder] = page
        return page
    }
}
