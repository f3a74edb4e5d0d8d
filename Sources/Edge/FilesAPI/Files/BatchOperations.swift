import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Applies many changes in one request, to save round trips.
enum BatchOperations {
    private static let maxChanges = 1_000
    private static let documentLimitBytes = 4 << 20
    /// The timeout for each restored item.
    private static let restoreTimeout: Duration = .seconds(30)

    private struct Change: Sendable {
        enum Action: Sendable {
            case delete
            /// Moves an item within its drive.
            case move(ItemPath, replaces: Bool)
            /// Copies a file. Folders are copied by jobs instead, since that takes long.
            case copy(ItemPath, replaces: Bool)
            case restore
            case purge
        }

        let item: DriveItem
        let action: Action
        /// The action as the client named it.
        let verb: String

        var isRestore: Bool { if case .restore = self.action { true } else { false } }
    }

    /// Applies the changes, each of which succeeds or fails independently. If one is malformed,
    /// none is applied.
    static func run(_ request: FilesRequest) async throws(Refusal) {
        let document = try await request.document(limitBytes: Self.documentLimitBytes)
        guard let values = try document.list("changes", limit: Self.maxChanges) else {
            throw .invalid("changes", "changes is missing")
        }
        var changes: [Change] = []
        for value in values { changes.append(try self.change(value)) }
        let outcomes = await self.perform(
            changes, request.drives, for: try request.subject, by: request.deadline)
        let results = zip(changes, outcomes).map { (change, outcome) -> JSONValue in
            switch outcome {
            case .success(let file): .object(self.describe(file, in: change.item.drive))
            case .failure(let error):
                .object([Member("problem", error.refusal.problem(request.exchange.id))])
            }
        }
        await request.respond(.ok, .object([Member("results", .array(results))]))
    }

    private static func change(_ value: JSONValue) throws(Refusal) -> Change {
        guard value.names != nil else { throw .invalid("changes", "A change must be an object") }
        let document = JSONBody(value)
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
        case "delete-permanently": action = .purge
        default:
            throw .invalid(
                "action", "action must be one of delete, move, copy, restore, delete-permanently")
        }
        return Change(item: DriveItem(file.path.start, in: file.drive), action: action, verb: verb)
    }

    private static func target(
        _ document: JSONBody, of file: FileReference
    ) throws(Refusal) -> ItemPath {
        let target = try FileReference(target: document)
        guard target.drive == file.drive else {
            throw .invalid(
                "parent_id", "A batch can't move or copy to another drive. Send a separate request")
        }
        return target.path
    }

    /// Describes a result. For a deleted item it has only the time, since the client knows the
    /// rest.
    private static func describe(_ place: LocatedItem, in drive: BucketName) -> [Member] {
        switch place.item.state {
        case .present: [Member("file", FileDocument.make(place, in: drive))]
        case .deleted(let time, _): [Member("deleted_at", .text(ISOTime.text(time)))]
        case .purged: []
        }
    }

    /// Runs consecutive changes with the same action concurrently, and these groups in order. All
    /// restores run with the first one, so that no file is restored before its folder.
    ///
    /// - Returns: The item's new state or the error, for each change.
    private static func perform(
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
                    try await self.perform(changes[index], drives, for: subject, by: deadline)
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

    private static func perform(
        _ change: Change, _ drives: DriveAccess, for subject: Subject, by deadline: Instant
    ) async throws(DriveError) -> LocatedItem {
        let (path, name) = (ItemPath(from: change.item.number), change.item.drive)
        let drive = drives.drive(name, for: subject, deadline: deadline)
        switch change.action {
        case .delete: return try await drive.delete(path)
        case .move(let target, let replaces):
            // A move must not restore an item from the trash.
            let found = try await drives.find(path, in: name, for: subject, deadline: deadline)
            guard found.place.isPresent else { throw .refused(.noSuchItem) }
            return try await drive.move(path, to: target, replaces: replaces)
        case .copy(let target, let replaces):
            do throws(DriveError) {
                return try await drive.copyFile(
                    path, to: target, precondition: replaces ? .none : .absent)
            } catch { throw error == .refused(.changed) ? .refused(.nameTaken) : error }
        case .restore: brokenInvariant("restores must run as a group")
        case .purge: return try await drive.purge(change.item.number)
        }
    }
}
