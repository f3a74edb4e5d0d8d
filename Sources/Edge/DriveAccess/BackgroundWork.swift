import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Telemetry

/// Attempts the tasks that leaders assign to this edge, on behalf of their drives' owners.
/// See ops/design/background-work.md.
package final class BackgroundWork: Sendable {
    /// After this long, an assignment's remaining tasks are left for the drive's next turn.
    private static let timeSlice: Duration = .seconds(2)
    /// How many small text files are indexed at a time, so that their lookups and reads overlap.
    private static let maxSmallTexts = 8

    private let drives: DriveAccess
    private let pools: MemoryPools
    package let scanner: VirusScanner
    /// A file can outlast its turn. The reserve lets other tenants work meanwhile. Work that needs
    /// a decoder has only two turns, which leaves the other decoders to requests.
    private let turns = Dictionary(
        uniqueKeysWithValues: WorkKind.allCases.map {
            ($0, FairBudget(capacity: 1, reserve: $0 == .fingerprints || $0 == .scan ? 3 : 1))
        })
    /// Small texts mostly wait for other nodes, so more tenants have a turn at once.
    private let smallTextTurns = FairBudget(capacity: 1, reserve: 7)
    /// The assignments that this edge has, and whether their tasks are still being attempted.
    private let accepted = Mutex<[(assignment: WorkAssignment, isRunning: Bool)]>([])

    package init(_ drives: DriveAccess, _ pools: MemoryPools, _ registry: MetricsRegistry) {
        self.pools = pools
        (self.drives, self.scanner) = (drives, VirusScanner(drives, registry: registry))
    }

    package func perform(_ assignment: WorkAssignment, on loop: any EventLoop) async {
        let (work, deadline) = (assignment.work, self.drives.stepDeadline)
        guard self.accept(assignment) else { return }
        defer { self.accepted.withLock { $0.removeAll { $0.assignment == assignment } } }
        do {
            let bucket = try await self.drives.open(work.drive, deadline: deadline).bucket
            guard let owner = UserName(bucket.owner.text) else { return }
            TenantContext.current.identify(as: .user(owner.text))
            var (done, results) = await self.indexSmallTexts(of: assignment, owner, on: loop)
            var attempts = done.map { WorkAttempt($0, .done) }
            let rest = assignment.tasks.filter { !done.contains($0) }
            // The rest may take minutes, for which these texts shouldn't be missing from searches.
            if !rest.isEmpty { try await self.report([], exchange(&results, with: []), of: work) }
            if !rest.isEmpty, let turns = self.turns[work.kind],
                let turn = await turns.take(1, on: loop, by: deadline)
            {
                let began = loop.now
                let end = began + Self.timeSlice
                // The leader recognizes the report by the first task.
                for task in rest where loop.now < end || task == rest.first {
                    do {
                        let verdict = try await self.attempt(
                            task, work, owner, until: end, on: loop)
                        guard let verdict else { break }
                        attempts.append(WorkAttempt(task, verdict))
                    } catch {
                        let reason = error as? DecodeError
                        attempts.append(
                            WorkAttempt(
                                task, reason?.verdict ?? .interrupted,
                                awaits: reason?.awaits))
                    }
                }
                turns.release(turn, charging: Int((loop.now - began) / .milliseconds(1)))
            }
            self.noteAttempted(assignment)
            try await self.report(attempts, results, of: work)
        } catch {
            // The leader assigns the tasks again.
        }
    }

    /// Returns `false` for a repeated assignment, and while another of the same work is running.
    private func accept(_ new: WorkAssignment) -> Bool {
        self.accepted.withLock { accepted in
            let isBusy = accepted.contains {
                $0.assignment == new || ($0.isRunning && $0.assignment.work == new.work)
            }
            if !isBusy { accepted.append((new, true)) }
            return !isBusy
        }
    }

    /// Admits the work's next assignment. The leader sends it as soon as it has the report, so it
    /// may arrive before the report's outcome. If it were ignored, it would return only after 2 s.
    private func noteAttempted(_ assignment: WorkAssignment) {
        self.accepted.withLock { accepted in
            for index in accepted.indices where accepted[index].assignment == assignment {
                accepted[index].isRunning = false
            }
        }
    }

    private func report(_ attempts: [WorkAttempt], _ results: [StoreDerived], of work: DriveWork)
        async throws
    {
        guard !attempts.isEmpty || !results.isEmpty else { return }
        do {
            _ = try await self.drives.submit(
                ReportWork(attempts, of: work, results: results), deadline: self.drives.stepDeadline
            )
        } catch AccessError.diskFull where !results.isEmpty {
            // That postpones the tasks. Unreported, they would be repeated every two seconds.
            try await self.report(attempts, [], of: work)
        }
    }

    /// Does the tasks that need no decoder and little memory.
    ///
    /// - Returns: Those that succeeded, and those of their results that are yet to be stored.
    private func indexSmallTexts(
        of assignment: WorkAssignment, _ owner: UserName, on loop: any EventLoop
    ) async -> (done: [WorkTask], results: [StoreDerived]) {
        guard assignment.work.kind == .text,
            let turn = await self.smallTextTurns.take(1, on: loop, by: self.drives.stepDeadline)
        else { return ([], []) }
        let began = loop.now
        let end = began + Self.timeSlice
        defer {
            self.smallTextTurns.release(turn, charging: Int((loop.now - began) / .milliseconds(1)))
        }
        let outcomes = await assignment.tasks.concurrentMap(limit: Self.maxSmallTexts) {
            task -> TextIndexing.Outcome in
            guard task.awaits == nil, loop.now < end else { return .skipped }
            do {
                return try await TextIndexing.index(
                    DriveItem(task.item, in: assignment.work.drive), for: owner, self.drives,
                    onlySmallText: true, reserving: self.pools, on: loop)
            } catch { return .skipped }
        }
        var (done, results) = ([WorkTask](), [StoreDerived]())
        for (task, outcome) in zip(assignment.tasks, outcomes) {
            if case .skipped = outcome { continue }
            done.append(task)
            if case .unreported(let result) = outcome { results.append(result) }
        }
        return (done, results)
    }

    /// Returns `nil` if no task of this kind can be attempted now.
    private func attempt(
        _ task: WorkTask, _ work: DriveWork, _ owner: UserName, until end: Instant,
        on loop: any EventLoop
    ) async throws -> WorkVerdict? {
        if let awaited = task.awaits, self.drives.thumbnails.lacks(awaited) {
            throw DecodeError.missing(awaited)
        }
        let item = DriveItem(task.item, in: work.drive)
        switch work.kind {
        case .fingerprints:
            let isDone = try await FileHashing(self.drives, for: owner.subject, isBackground: true)
                .advance(item, until: end, on: loop)
            return isDone ? .done : .advanced
        case .scan:
            return try await self.scanner.attempt(task, in: work.drive, until: end, on: loop)
        case .thumbnails:
            try await self.drives.generateThumbnailsAhead(
                ThumbnailQuery(of: ItemPath(from: task.item), in: work.drive, for: owner), on: loop)
        case .text:
            _ = try await TextIndexing.index(
                item, for: owner, self.drives, reserving: self.pools, on: loop)
        }
        return .done
    }
}
