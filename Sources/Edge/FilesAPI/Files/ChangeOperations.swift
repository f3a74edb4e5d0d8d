import APIDocuments
import Catalog
import ClusterClient
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Wire

/// The change feed of a folder.
///
/// A client first requests a cursor by omitting `since`, and then lists the folder. Anything that
/// changes during the listing is in the next response.
enum ChangeOperations {
    private static let maxWaitSeconds = 60

    static func list(_ request: FilesRequest) async throws -> ChangesDocument? {
        let subject = try request.subject
        var folder = FileReference(subject.user.drive, ItemPath())
        if let id = request.parameter("folder") {
            folder = try FileReference(id: id, field: "folder")
        }
        let limit = try request.number("limit", in: 1...CatalogLimits.listPage, default: 1_000)
        let wait = try request.number("wait", in: 0...Self.maxWaitSeconds, default: 0)
        let (restoreGeneration, ancestors) = (
            request.parameter("restore_generation"), try request.flag("ancestors")
        )
        let acceptsPlaceholders = try request.flag("placeholders")
        try await request.checkRestoreGeneration(restoreGeneration, of: folder.drive)
        let text = request.parameter("since")
        if let text {
            var cursor = try ChangeCursor(cursor: text, field: "since")
            let seen = try self.seen(request)
            // Wait only if there is nothing to answer yet. In the middle of a pass, the next page
            // is due. And only the query checks that the numbers in `seen` are from the drive's
            // history.
            if cursor.places.isEmpty, seen.isEmpty, wait > 0,
                try await self.holds(request, for: folder, after: cursor.since, seconds: wait)
            {
                return nil
            }
            let query = ItemChangesQuery(
                below: folder.path, since: cursor.since, seen: [cursor.since, cursor.seen] + seen,
                in: folder.drive, for: subject, start: cursor.places, limit: limit,
                includesAncestors: ancestors, snapshot: try self.snapshot(request),
                acceptsPlaceholders: acceptsPlaceholders)
            // After a restore from a backup, the cursor may refer to changes that the drive has
            // lost. Such a cursor fails one of these checks. The client then gets 409 if it has
            // sent `restore_generation`, and otherwise a new cursor with `reset`.
            if let changes = try await self.changes(query, request),
                cursor.driveCreated == changes.driveCreated,
                cursor.since <= changes.folder.item.change
            {
                (cursor.places, cursor.seen) = (changes.next, changes.folder.item.change)
                if changes.next.isEmpty { cursor = ChangeCursor(after: changes) }
                return try await self.document(
                    changes, in: folder.drive, cursor, isReset: !changes.isComplete, request)
            }
            if restoreGeneration != nil { throw RestoreGeneration.refusal }
        }
        // No change is this new, so the result has only the folder.
        let latest = ItemChangesQuery(
            below: folder.path, since: VersionID(rawValue: .max), in: folder.drive, for: subject,
            snapshot: try self.snapshot(request))
        guard let found = try await self.changes(latest, request) else {
            throw DriveRefusal.noSuchDrive
        }
        return try await self.document(
            found, in: folder.drive, ChangeCursor(after: found), isReset: text != nil, request)
    }

    /// Returns the request's `SnapshotQuery.snapshot`.
    static func snapshot(_ request: FilesRequest) throws -> UInt64? {
        guard let text = request.parameter("snapshot") else { return nil }
        guard let id = UInt64(text) else {
            throw Refusal.invalid("snapshot", "snapshot must be 0 or come from a response")
        }
        return id
    }

    /// Returns the change numbers that the client has got from other requests, such as its writes.
    private static func seen(_ request: FilesRequest) throws -> [VersionID] {
        let words = request.parameter("seen")?.splitBytes(separator: ",") ?? []
        // The cursor has the other two.
        let limit = ItemChangesQuery.maxSeen - 2
        let seen = words.prefix(limit).compactMap { UInt128($0).map(VersionID.init) }
        guard seen.count == words.count else {
            throw Refusal.invalid("seen", "seen must be a list of at most \(limit) change numbers")
        }
        return seen
    }

    /// Returns `nil` if no drive with the query's history exists.
    private static func changes(
        _ query: ItemChangesQuery, _ request: FilesRequest
    ) async throws -> ItemChanges? {
        let deadline = request.exchange.loop.now + .seconds(10)
        do {
            return try await request.drives.query(query, deadline: deadline)
        } catch DriveRefusal.noSuchDrive {
            return nil
        }
    }

    /// Parks the request if nothing below the folder has changed. Returns `false` if it must be
    /// answered now.
    private static func holds(
        _ request: FilesRequest, for folder: FileReference, after change: VersionID, seconds: Int
    ) async throws -> Bool {
        try await request.gateway.admitListener(request.exchange)
        guard let found = try await request.userDrives.watched([folder.start]).first,
            found.state?.change == change
        else { return false }
        return try await request.hold(for: found.topics, seconds: seconds)
    }

    private static func document(
        _ changes: ItemChanges, in drive: BucketName, _ cursor: ChangeCursor, isReset: Bool,
        _ request: FilesRequest
    ) async throws -> ChangesDocument {
        let (folder, fields) = (changes.folder, FileDocument.fields(of: request))
        let entries = changes.entries.map { self.describe($0, in: drive, of: folder.owner, fields) }
        let lockState = try await self.lockState(of: folder, in: drive, request)
        var editable: [String]?
        if folder.role == .viewer, folder.isPresent, cursor.places.isEmpty {
            let top = DriveItem(folder.item.number, in: drive)
            editable = try await request.userDrives.editableItems(below: top).map(\.fileID)
        }
        return ChangesDocument(
            reset: isReset, changes: entries, cursor: cursor.cursorText,
            hasMore: !cursor.places.isEmpty,
            role: "\(folder.role)", folder: .make(folder, in: drive),
            restoreGeneration: RestoreGeneration.token(created: changes.driveCreated),
            time: ISOTime.text(request.drives.environment.wallClock),
            snapshot: changes.snapshot.map { "\($0)" }, lockState: lockState, editable: editable)
    }

    /// Returns a digest of the locks on and below a folder, if the client asks for it. A lock
    /// doesn't change its item, so the feed has no entry for it.
    private static func lockState(
        of folder: LocatedItem, in drive: BucketName, _ request: FilesRequest
    ) async throws -> String? {
        guard try request.flag("locks"), folder.isPresent else { return nil }
        let found = try await request.drive(drive).locks(of: ItemPath(from: folder.item.number))
        let tokens: [String] = (found.covering + found.below).map(\.token.description)
        return String(StableHash.of(tokens.joined(separator: " ").utf8), radix: 36)
    }

    private static func describe(
        _ entry: ItemChanges.Entry, in drive: BucketName, of owner: OwnerID, _ fields: FileFields
    ) -> ChangesDocument.Entry {
        switch entry {
        case .item(let item):
            // The folder's path may have changed too, so clients identify it by its ID.
            .init(kind: "changed", file: .make(withoutPath: item, of: owner, drive, fields))
        case .left(let item, let folder):
            .init(
                kind: "left", id: FileDocument.id(item, in: drive),
                parentID: FileDocument.id(folder, in: drive))
        }
    }
}

/// A client's position in the change feed. Clients treat it as an opaque string.
///
/// A *pass* is the series of pages that reports all changes after `since`. It advances `since` only
/// with its last page.
@Wire struct ChangeCursor: WireMessage, Equatable {
    let since: VersionID
    /// See `ItemChanges.driveCreated`.
    let driveCreated: Timestamp
    /// The folder's change number when the last page was read.
    var seen: VersionID
    /// Where the next page begins, in the middle of a pass.
    @Limit(CatalogLimits.itemDepth) var places: [ChangePosition] = []

    /// Creates the cursor for what happens after a page was read.
    init(after changes: ItemChanges) {
        (self.since, self.seen) = (changes.folder.item.change, changes.folder.item.change)
        self.driveCreated = changes.driveCreated
    }
}
