import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Applies many changes in one request, to save round trips and commits.
struct BatchOperations: Sendable {
    /// More changes are parsed on a compute thread, since folding their names can take seconds.
    private static let maxChangesOnLoop = 4
    /// The timeout for all changes once the body has arrived. Puts on a slow network add to it.
    private static let timeout: Duration = .seconds(30)
    /// A result has a path of up to 16 KB, which is known only after its change. So changes
    /// run in steps of this many, and the response is reserved once its paths have `maxFreeBytes`.
    private static let changesPerStep = 128
    private static let maxFreeBytes = 1 << 20

    private typealias Parsed = Result<BatchChange, any Error>
    private typealias Outcome = Result<BatchDocument.Change, any Error>

    private let drives: DriveAccess
    private var subject: Subject
    private let loop: any EventLoop
    private var deadline: Instant

    private static let notApplied = Refusal(
        .conflict, code: "not-applied", "Another change of this atomic batch was refused")

    /// Applies the changes, each of which succeeds or fails independently unless the batch is
    /// atomic. If one is malformed, none is applied.
    static func run(_ request: FilesRequest) async throws -> BatchDocument {
        let sender = LiveSubject(try request.subject, request.drives)
        let (read, isAtomic) = try await self.changes(of: request)
        let parsed = await self.refusingUnsupported(read, isAtomic: isAtomic, request)
        let loop = request.exchange.loop
        let deadline = loop.now + Self.timeout
        // The client chooses how long the body takes, and may have lost access meanwhile.
        let subject = try await sender.current(deadline: deadline)
        let batch = Self(drives: request.drives, subject: subject, loop: loop, deadline: deadline)
        let changes = parsed.compactMap {
            if case .success(let change) = $0 { change } else { nil }
        }
        var outcomes: ArraySlice<Outcome>
        if !isAtomic {
            outcomes = await batch.perform(changes, by: sender)[...]
        } else if changes.count == parsed.count {
            outcomes = try await batch.performAtomically(changes)[...]
        } else {
            outcomes = ArraySlice(repeating: .failure(Self.notApplied), count: changes.count)
        }
        let results = parsed.map { change -> EntryResult<BatchDocument.Change> in
            switch change.flatMap({ _ in outcomes.removeFirst() }) {
            case .success(let outcome): .success(outcome)
            case .failure(let error): .failure(request.problem(ofEntry: error))
            }
        }
        return BatchDocument(results: results)
    }

    /// Fails the changes that need a cluster version which the cluster doesn't have yet.
    private static func refusingUnsupported(
        _ changes: [Parsed], isAtomic: Bool, _ request: FilesRequest
    ) async -> [Parsed] {
        let needsVersion = changes.map { change -> Bool in
            guard case .success(let change) = change else { return isAtomic }
            return isAtomic || change.hasReadersField
        }
        guard needsVersion.contains(true) else { return changes }
        do { try await request.requireReadersFields() } catch {
            return zip(changes, needsVersion).map { $1 ? .failure(error) : $0 }
        }
        return changes
    }

    /// Reads the body. An invalid name fails only its own change, since names come from users.
    private static func changes(
        of request: FilesRequest
    ) async throws -> (changes: [Parsed], isAtomic: Bool) {
        let body = try await BatchBody(of: request)
        let (members, restoreGeneration) = (body.document.changes, body.document.restoreGeneration)
        let isAtomic = body.document.atomic == true
        let parse: @Sendable () -> [Parsed] = {
            members.map { member in Result { try BatchChange(member, isAtomic: isAtomic) } }
        }
        let results =
            members.count > Self.maxChangesOnLoop
            ? await request.drives.environment.blocking(.compute, parse) : parse()
        var changes: [Parsed] = []
        var sizes: [Int] = []
        var checkedDrive: BucketName?
        for (member, result) in zip(members, results) {
            // A change that fails still has its bytes in the body, ahead of the later ones'.
            sizes.append(try self.contentSize(of: member))
            do {
                var change = try result.get()
                if change.verb == .put || change.verb == .createFolder {
                    change.path = try request.spelled(change.path)
                }
                if change.drive != checkedDrive {
                    try await request.checkRestoreGeneration(restoreGeneration, of: change.drive)
                }
                checkedDrive = change.drive
                changes.append(.success(change))
            } catch {
                guard self.isInvalidName(error, in: member, isAtomic: isAtomic) else { throw error }
                changes.append(.failure(error))
            }
        }
        let contents = try body.contents(ofSizes: sizes)
        let filled = zip(changes, contents).map { parsed, content -> Parsed in
            parsed.map { change in
                var change = change
                change.content = content
                return change
            }
        }
        return (filled, isAtomic)
    }

    /// A name that is missing or out of place is the client's mistake, not a user's.
    private static func isInvalidName(
        _ error: any Error, in change: Requests.Change, isAtomic: Bool
    ) -> Bool {
        let field = Refusal(of: error).field ?? ""
        guard BatchChange.Verb(rawValue: change.action)?.fields.contains(field) == true else {
            return false
        }
        return switch field {
        case "name": change.name != nil && change.path == nil
        case "path": change.path != nil && !isAtomic
        case "new_folders": isAtomic
        default: false
        }
    }

    private static func contentSize(of change: Requests.Change) throws -> Int {
        guard change.action == BatchChange.Verb.put.rawValue else { return 0 }
        guard let size = change.size, size <= FileBatch.largestFileBytes else {
            throw Refusal.invalid(
                "size", "size must be a number from 0 to \(FileBatch.largestFileBytes)")
        }
        return Int(size)
    }

    /// Applies moves and deletions with one command.
    ///
    /// - Throws: 400 if they are in several drives, or name an item twice.
    private func performAtomically(_ changes: [BatchChange]) async throws -> [Outcome] {
        guard let drive = changes.first?.drive else { return [] }
        guard changes.allSatisfy({ $0.drive == drive }),
            Set(changes.map(\.path.start)).count == changes.count
        else {
            throw Refusal.invalid("id", "An atomic batch must change different items of one drive")
        }
        let steps = changes.map { change in
            RearrangeItems.Change(
                change.path.start, to: change.verb == .move ? change.target : nil,
                precondition: change.precondition, readers: change.readers,
                requiresUnshared: change.requiresUnshared)
        }
        do {
            if changes.count > Self.changesPerStep {
                try await TenantContext.current.memory?.reserve(
                    .max, for: .response, by: self.deadline)
            }
            let handle = self.drives.drive(drive, for: self.subject, deadline: self.deadline)
            switch try await handle.rearrange(steps) {
            case .itemsRearranged(let items):
                return items.map { .success(Self.describe($0, in: drive)) }
            case .changesRefused(let refusals):
                return changes.indices.map { index -> Outcome in
                    .failure(refusals[UInt16(index)].map { Refusal(of: $0) } ?? Self.notApplied)
                }
            }
        } catch AccessError.exceedsLimit {
            return changes.map { _ in .failure(DriveRefusal.limitReached) }
        } catch {
            return changes.map { _ in .failure(error) }
        }
    }

    /// Runs consecutive changes with the same action together, and these groups in order. All
    /// restores run with the first one, so that no file is restored before its folder.
    private func perform(_ changes: [BatchChange], by sender: LiveSubject) async -> [Outcome] {
        var runs: [[Int]] = []
        for (index, change) in changes.enumerated() {
            let first = change.verb == .restore ? 0 : max(0, runs.count - 1)
            let run = runs[first...].firstIndex { run in
                let other = changes[run[0]]
                let isFull =
                    run.count >= Self.changesPerStep && other.verb != .put && other.verb != .restore
                return other.verb == change.verb && !isFull
                    && (other.verb != .put || other.drive == change.drive)
            }
            if let run { runs[run].append(index) } else { runs.append([index]) }
        }
        var outcomes = [Outcome](repeating: .success(.init()), count: changes.count)
        var (batch, pathBytes) = (self, 0)
        for run in runs {
            let began = self.loop.now
            do {
                if pathBytes > Self.maxFreeBytes {
                    try await TenantContext.current.memory?.reserve(
                        .max, for: .response, by: batch.deadline)
                }
                // The user may have left a team during the earlier runs.
                let subject = try await sender.current(deadline: batch.deadline)
                batch.subject = subject
                let results = await batch.perform(run: run.map { changes[$0] })
                for (index, result) in zip(run, results) { outcomes[index] = result }
                for case .success(let change) in results {
                    pathBytes += change.file?.path.utf8.count ?? 0
                }
            } catch {
                for index in run { outcomes[index] = .failure(error) }
            }
            // Copies can take minutes to cross a slow network. If that used up the timeout, all
            // later changes would fail, and again whenever the batch is repeated.
            if changes[run[0]].verb == .put, self.drives.objects.bodies.hasSlowNetwork {
                batch.deadline = batch.deadline + (self.loop.now - began)
            }
        }
        return outcomes
    }

    private func perform(run changes: [BatchChange]) async -> [Outcome] {
        let items: [Result<LocatedItem, any Error>]
        switch changes[0].verb {
        case .put: return await self.put(changes, in: changes[0].drive)
        case .restore:
            items = await self.restore(changes.map { DriveItem($0.path.start, in: $0.drive) })
        case .createFolder, .move, .copy, .delete: items = await self.change(changes)
        case .setAttributes, .purge:
            items = await changes.concurrentResults(limit: DriveAccess.maxCalls) { change in
                try await self.perform(change)
            }
        }
        return zip(changes, items).map { change, item in
            item.map { Self.describe($0, in: change.drive) }
        }
    }

    /// Describes a result. For a deleted item it has only the time, since the client knows the
    /// rest.
    private static func describe(
        _ located: LocatedItem, in drive: BucketName
    ) -> BatchDocument.Change {
        switch located.item.state {
        case .present: .init(file: .make(located, in: drive))
        case .deleted(let time, _): .init(deletedAt: ISOTime.text(time))
        case .purged: .init()
        }
    }

    private func put(_ changes: [BatchChange], in drive: BucketName) async -> [Outcome] {
        let files = changes.map { change in
            var file = FileBatch.File(change.content, to: change.path)
            file.details = change.details ?? FileDetails()
            (file.precondition, file.plannedMove) = (change.precondition, change.plannedMove)
            return file
        }
        let results = await self.drives.store(
            files, in: drive, by: self.subject, on: self.loop, deadline: self.deadline)
        return results.map { result in
            result.map { outcome -> BatchDocument.Change in
                switch outcome {
                case .stored(let stored, let file):
                    .init(file: .make(stored, file, in: drive, by: self.subject.user))
                case .unchanged(let item): Self.describe(item, in: drive)
                }
            }
        }
    }

    private func restore(_ items: [DriveItem]) async -> [Result<LocatedItem, any Error>] {
        let user = UserDrives(of: self.subject, self.drives, deadline: self.deadline)
        var results = await user.find(items)
        var indices: [Int] = []
        var found: [(located: LocatedItem, drive: BucketName)] = []
        for (index, result) in results.enumerated() {
            guard case .success(let item) = result else { continue }
            indices.append(index)
            found.append((item, items[index].drive))
        }
        let restored = await self.drives.restore(found, by: self.subject)
        for (index, result) in zip(indices, restored) { results[index] = result }
        return results
    }

    /// Applies changes that have a `BatchChange.command`.
    private func change(_ changes: [BatchChange]) async -> [Result<LocatedItem, any Error>] {
        let results = await self.drives.change(
            all: changes.map { $0.command(by: self.subject) }, deadline: self.deadline)
        return zip(changes, results).map { change, result in
            result.mapError { error in
                change.needsFreeName && error as? DriveRefusal == .changed
                    ? DriveRefusal.nameTaken : error
            }
        }
    }

    /// Sets an item's attributes, or deletes it permanently.
    private func perform(_ change: BatchChange) async throws -> LocatedItem {
        let drive = self.drives.drive(change.drive, for: self.subject, deadline: self.deadline)
        if change.verb == .purge { return try await drive.purge(change.path.start) }
        return try await drive.setDetails(
            change.details ?? FileDetails(), of: change.path, precondition: change.precondition)
    }
}
