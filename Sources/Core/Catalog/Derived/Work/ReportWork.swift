import OrderedStorage
import Primitives
import Wire

/// Reports the tasks that an edge has attempted. A task ends if its result is stored, its file is
/// deleted, or it has failed too often. Otherwise it is postponed, unless it has made progress.
@Wire public struct ReportWork: Command {
    public static let rules = CommandRules(
        tag: 219, scope: .dataGroups, proposer: .edge, isIdempotent: true)
    public static let maxTasks = 16
    /// The largest filter among `results`. `maxTasks` of them must fit into the head of a call.
    public static let maxFilterBytes = 8 << 10
    public typealias Outcome = AdvanceWork.Outcome

    @Label("_") @Limit(Self.maxTasks) public let attempts: [WorkAttempt]
    @Label("of") public let work: DriveWork
    /// Results without chunks, which are stored first. One that is refused leaves its task undone.
    /// They need `ClusterVersion.release04`.
    @Limit(Self.maxTasks) public private(set) var results: [StoreDerived] = []

    private var isWellFormed: Bool {
        self.results.allSatisfy { $0.drive == self.work.drive && $0.content == nil }
    }

    public var slot: Slot? { self.work.drive.slot }
    public var grows: Bool { !self.results.isEmpty }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let drive = try entry.tree(of: self.work.drive)?.view else { return .workRecorded }
        for result in self.results { _ = try result.apply(to: entry) }
        guard !self.attempts.isEmpty else { return .workRecorded }
        try self.work.update(in: entry) { (cursor) throws(StoreError) in
            for attempt in self.attempts where try self.work.has(attempt.task, in: entry.view) {
                let next = try self.task(after: attempt, in: drive, entry)
                try self.work.setTask(of: attempt.task.item, to: next, &cursor, in: entry)
            }
        }
        return .workRecorded
    }

    private func task(
        after attempt: WorkAttempt, in drive: DriveView, _ entry: OpenEntry
    ) throws(StoreError) -> WorkTask? {
        var task = attempt.task
        if self.work.kind == .scan { return self.scan(after: attempt, entry) }
        let found = try drive.find(ItemPath(from: task.item))
        // The cursor finds a file again that has changed, or is restored later.
        guard let item = found.item, found.isPresent, item.revision == task.revision,
            try self.work.kind.isNeeded(by: item, in: drive)
        else { return nil }
        (task.retries, task.postponed) = (UInt8(clamping: Int(task.retries) + 1), entry.now)
        if attempt.verdict != .interrupted { task.awaits = attempt.awaits }
        switch attempt.verdict {
        case .done, .interrupted: break
        case .advanced: (task.retries, task.postponed, task.lastTurn) = (0, nil, entry.version)
        case .blocked: task.retries = max(task.retries, WorkTask.maxFailures)
        case .failed: task.failures &+= 1
        case .impossible: task.failures = WorkTask.maxFailures
        }
        if task.failures < WorkTask.maxFailures { return task }
        try self.work.kind.giveUp(on: item, in: drive.name, entry)
        return nil
    }

    /// Only the edge ends a scan, since checking would mean reading all of the file's versions. New
    /// content replaces the task, so the edge's report can't hide any.
    private func scan(after attempt: WorkAttempt, _ entry: OpenEntry) -> WorkTask? {
        var task = attempt.task
        switch attempt.verdict {
        case .done: return nil
        case .advanced: (task.retries, task.failures, task.lastTurn) = (0, 0, entry.version)
        case .interrupted, .blocked, .failed, .impossible:
            (task.retries, task.postponed) = (UInt8(clamping: Int(task.retries) + 1), entry.now)
            if attempt.verdict == .failed, !task.isLastAttempt { task.failures += 1 }
        }
        return task
    }
}

/// A task, and how an edge fared with it.
@Wire public struct WorkAttempt: WireMessage, Equatable {
    @Label("_") public let task: WorkTask
    @Label("_") public let verdict: WorkVerdict
    /// What a blocked task waits for.
    public private(set) var awaits: DecoderPackage?
}

/// How an attempt ended. Only `failed` and `impossible` are held against the file.
public enum WorkVerdict: UInt8, WireMessage {
    /// The result was submitted, or there was nothing to do.
    case done
    /// The cluster or the edge had a problem.
    case interrupted
    /// The edge lacks a tool.
    case blocked
    /// The file took too much time or memory.
    case failed
    /// The file is too large, or not what its name says.
    case impossible
    /// The turn ended, and the progress was submitted.
    case advanced
}
