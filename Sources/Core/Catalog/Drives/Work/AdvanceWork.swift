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
            // The leader found the tasks in a snapshot. If the cursor has moved since, this command
            // is a repeat or late, and would take the cursor back.
            guard cursor.backlog.isScanning, cursor.position == self.start.position else { return }
            // A pass that has started over must replace the tasks of the previous one.
            if self.work.kind == .scan, cursor.woken != self.start.woken { return }
            for var task in self.tasks {
                let old = try entry.view.get(self.work.key(of: task.item))
                // A task for the same revision keeps its count of failures and its pause.
                guard old?.revision != task.revision else { continue }
                // A pass over all files must not lower the priority of a new file that is waiting.
                if old?.isBehind == false { task.isBehind = false }
                if try tree?.adoptHashes(of: task.item) == true { continue }
                try self.work.setTask(of: task.item, to: task, &cursor, in: entry)
            }
            cursor.position = self.end
            // If `woken` has changed, there are changes that the snapshot lacked. They need another
            // pass, even if this one is finished.
            cursor.backlog.isScanning =
                !self.end.folders.isEmpty || self.end.lastItem != nil
                || cursor.woken != self.start.woken
        }
        return .workRecorded
    }
}
