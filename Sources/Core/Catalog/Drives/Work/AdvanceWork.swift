import OrderedStorage
import Primitives
import Wire

/// Moves a `WorkCursor` past some changes, and adds the tasks that the leader found in them.
@Wire public struct AdvanceWork: Command {
    public static let rules = CommandRules(
        tag: 217, scope: .dataGroups, proposer: .leader, isIdempotent: true, grows: true)
    static let maxTasks = 128

    let work: DriveWork
    /// The cursor in the snapshot that was read.
    let start: WorkCursor
    let end: WorkPosition
    @Limit(Self.maxTasks) let tasks: [WorkTask]

    public enum Outcome: UInt8, CommandOutcome {
        case workRecorded = 217
    }

    public var slot: Slot? { self.work.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let tree = self.work.kind == .fingerprints ? try entry.tree(of: self.work.drive) : nil
        try self.work.update(in: entry) { (cursor) throws(StoreError) in
            guard cursor.backlog.isScanning, cursor.position == self.start.position else { return }
            // A pass that has started over must replace the tasks of the previous one.
            if self.work.kind == .scan, cursor.woken != self.start.woken { return }
            for var task in self.tasks {
                let old = try entry.view.get(self.work.key(of: task.item))
                guard old?.revision != task.revision else { continue }
                if old?.isBehind == false { task.isBehind = false }
                if try tree?.adoptHashes(of: task.item) == true { continue }
                try self.work.setTask(of: task.item, to: task, &cursor, in: entry)
            }
            cursor.position = self.end
            cursor.backlog.isScanning =
                !self.end.folders.isEmpty || self.end.lastItem != nil
                || cursor.woken != self.start.woken
        }
        return .workRecorded
    }
}
