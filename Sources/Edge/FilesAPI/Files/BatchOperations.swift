import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Many changes in one request, so that a client needn't wait for the answer to each.
enum BatchOperations {
    private static let maxChanges = 1_000
    private static let documentLimitBytes = 4 << 20
    /// For each item that is restored.
    private static let restoreTimeout: Duration = .seconds(30)

    private struct Change: Sendable {
        enum Action: Sendable {
            case delete
            /// To another place of the drive.
            case move(ItemPath, replaces: Bool)
            /// A file. Folders take long: they are copied by a job.
            case copy(ItemPath, replaces: Bool)
            case restore
            case deleteForGood
        }

        let item: DriveItem
        let action: Action
        /// The action as the client named it.
        let verb: String

        var isRestore: Bool { if case .restore = self.action { true } else { false } }
    }

    /// Each change succeeds or fails by itself. If one of them makes no sense, none is made.
    static func run(_ request: FilesRequest) async throws(Problem) {
        let document = try await request.document(limitBytes: Self.documentLimitBytes)
        guard let values = try document.list("changes", limit: Self.maxChanges) else {
            throw .invalid("changes", "changes is missing")
        }
        var changes: [Change] = []
        for value in values { changes.append(try self.change(value)) }
        let outcomes = await self.carryOut(
            changes, request.drives, for: try request.subject, by: request.exchange.deadline)
        let results = zip(changes, outcomes).map { (change, outcome) -> JSONValue in
            switch outcome {
            case .success(let file): .object(self.describe(file, in: change.item.drive))
            case .failure(let error):
                .object([Member("problem", Problem(error).value(request.exchange.id))])
            }
        }
        await request.respond(.ok, .object([Member("results", .array(results))]))
    }

    private static func change(_ value: JSONValue) throws(Problem) -> Change {
        guard value.names != nil else { throw .invalid("changes", "A change must be an object") }
        let document = FilesDocument(value)
        let file = try FileReference(id: try document.requiredText("id"), field: "id")
        let action: Change.Action
        let verb = try document.requiredText("action")
        switch verb {
        case "delete": action = .delete
        case "move":
            action = .move(
                try self.target(document, of: file), replaces: try document.flag("replace"))
        case "copy":
            action = .copy(
                try self.target(document, of: file), replaces: try document.flag("replace"))
        case "restore": action = .restore
        case "delete-for-good": action = .deleteForGood
        default:
            throw .invalid(
                "action", "action must be one of delete, move, copy, restore, delete-for-good")
        }
        return Change(item: DriveItem(file.path.start, in: file.drive), action: action, verb: verb)
    }

    private static func target(
        _ document: FilesDocument, of file: FileReference
    ) throws(Problem) -> ItemPath {
        let target = try FileReference(target: document)
        guard target.drive == file.drive else {
            throw .invalid(
                "parent_id", "In a batch, files stay in their drive. Send a request for this one")
        }
        return target.path
    }

    /// Of a deleted file, the answer has only the time: the client knows the rest.
    private static func describe(_ place: LocatedItem, in drive: BucketName) -> [Member] {
        switch place.item.state {
        case .present: [Member("file", FileDocument.make(place, in: drive))]
        case .deleted(let time, _): [Member("deleted_at", .text(ISOTime.text(time)))]
        case .purged: []
        }
    }

    /// Runs neighbouring changes with the same action together, and these runs one after another.
    /// All restores join the first one, so that no file comes back before its folder.
    ///
    /// - Returns: the file as it is then, or why it stays as it was, for each change.
    private static func carryOut(
        _ changes: [Change], _ drives: DriveAccess, for subject: Subject, by deadline: Instant
    ) async -> [Result<LocatedItem, DriveError>] {
        var runs: [[Int]] = []
        for (index, change) in changes.enumerated() {
            let first = change.isRestore ? 0 : max(0, runs.count - 1)
            if let run = runs[first...].firstIndex(where: { changes[$0[0]].verb == change.verb }) {
                runs[run].append(index)
            } else {
                runs.append([index])
            }
        }
        var outcomes: [(Int, Result<LocatedItem, DriveError>)] = []
        for run in runs {
            let results: [Result<LocatedItem, DriveError>]
            if changes[run[0]].isRestore {
                results = await self.restore(
                    run.map { changes[$0].item }, drives, for: subject, by: deadline)
            } else {
                results = await DriveAccess.concurrently(run) { (index) async throws(DriveError) in
                    try await self.carryOut(changes[index], drives, for: subject, by: deadline)
                }
            }
            outcomes += zip(run, results).map { ($0, $1) }
        }
        return outcomes.sorted { $0.0 < $1.0 }.map { $0.1 }
    }

    private static func restore(
        _ items: [DriveItem], _ drives: DriveAccess, for subject: Subject, by deadline: Instant
    ) async -> [Result<LocatedItem, DriveError>] {
        var results = await drives.find(items, for: subject, deadline: deadline)
        var indices: [Int] = []
        var found: [(place: LocatedItem, drive: BucketName)] = []
        for (index, result) in results.enumerated() {
            guard case .success(let place) = result else { continue }
            indices.append(index)
            found.append((place, items[index].drive))
        }
        let restored = await drives.restore(found, by: subject, stepTimeout: Self.restoreTimeout)
        for (index, result) in zip(indices, restored) { results[index] = result }
        return results
    }

    private static func carryOut(
        _ change: Change, _ drives: DriveAccess, for subject: Subject, by deadline: Instant
    ) async throws(DriveError) -> LocatedItem {
        let (path, drive) = (ItemPath(from: change.item.number), change.item.drive)
        switch change.action {
        case .delete:
            return try await drives.change(
                DeleteItem(path, in: drive, by: subject), deadline: deadline)
        case .move(let target, let replaces):
            // Only the trash brings back what was deleted.
            let found = try await drives.find(path, in: drive, for: subject, deadline: deadline)
            guard found.place.isPresent else { throw .refused(.noSuchItem) }
            return try await drives.change(
                MoveItem(path, to: target, in: drive, by: subject, replaces: replaces),
                deadline: deadline)
        case .copy(let target, let replaces):
            do throws(DriveError) {
                return try await drives.change(
                    CopyFile(
                        path, to: target, in: drive, by: subject,
                        precondition: replaces ? .none : .absent),
                    deadline: deadline)
            } catch { throw error == .refused(.changed) ? .refused(.nameTaken) : error }
        case .restore: brokenInvariant("restores run together")
        case .deleteForGood:
            return try await drives.change(
                PurgeItem(change.item.number, in: drive, by: subject), deadline: deadline)
        }
    }
}
