import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// Attempts the tasks that leaders assign to this edge, one at a time, on behalf of their drives'
/// owners. See ops/design/background-work.md.
package final class BackgroundWork: Sendable {
    /// After this long, an assignment's remaining tasks are left for the drive's next turn.
    private static let timeSlice: Duration = .seconds(2)

    private let drives: DriveAccess
    private let turns = FairBudget(capacity: 1)
    private let accepted = Mutex<Set<DriveWork>>([])

    package init(_ drives: DriveAccess) { self.drives = drives }

    package func perform(_ assignment: WorkAssignment, on loop: any EventLoop) async {
        let (work, deadline) = (assignment.work, self.drives.stepDeadline)
        guard self.accepted.withLock({ $0.insert(work).inserted }) else { return }
        defer { self.accepted.withLock { _ = $0.remove(work) } }
        do {
            let bucket = try await self.drives.open(work.drive, deadline: deadline).bucket
            guard let owner = UserName(bucket.owner.text) else { return }
            TenantContext.current.identify(as: .user(owner.text))
            let namesPackages = try await self.drives.canStoreDerivations()
            guard let turn = await self.turns.take(1, on: loop, by: deadline) else { return }
            let began = loop.now
            var attempts: [WorkAttempt] = []
            for task in assignment.tasks where loop.now - began < Self.timeSlice {
                do {
                    let verdict = try await self.attempt(
                        task, work, owner, until: began + Self.timeSlice, on: loop)
                    attempts.append(WorkAttempt(task, verdict))
                } catch {
                    let reason = error as? DecodeError
                    attempts.append(
                        WorkAttempt(
                            task, reason?.verdict ?? .interrupted,
                            awaits: namesPackages ? reason?.awaits : nil))
                }
            }
            self.turns.release(turn, charging: Int((loop.now - began) / .milliseconds(1)))
            _ = try await self.drives.submit(
                ReportWork(attempts, of: work), deadline: self.drives.stepDeadline)
        } catch {
            // The leader assigns the tasks again.
        }
    }

    private func attempt(
        _ task: WorkTask, _ work: DriveWork, _ owner: UserName, until end: Instant,
        on loop: any EventLoop
    ) async throws -> WorkVerdict {
        if let awaited = task.awaits, self.drives.thumbnails.lacks(awaited) {
            throw DecodeError.missing(awaited)
        }
        let item = DriveItem(task.item, in: work.drive)
        switch work.kind {
        case .fingerprints:
            let isDone = try await Fingerprints(self.drives, for: owner.subject)
                .verify(item, until: end, on: loop)
            return isDone ? .done : .advanced
        case .thumbnails:
            try await self.drives.generateThumbnailsAhead(
                ThumbnailQuery(of: ItemPath(from: task.item), in: work.drive, for: owner), on: loop)
        case .text: try await TextIndexing.index(item, for: owner, self.drives, on: loop)
        }
        return .done
    }
}
