import OrderedStorage
import Primitives
import Wire

/// How the leader finds the tasks, for which it must know the results that files already have.
extension AdvanceWork {
    private static let maxRowsRead = 4_096
    /// How many full commands one log entry is worth.
    private static let maxBatchSize = 4

    /// Reads the next changes of as many of `works` as suit one log entry: all of them if each has
    /// a few changes, but only some if they have many.
    ///
    /// - Returns: Also the last work that was read.
    public static func next(
        ofFirst works: [DriveWork], in snapshot: CatalogView
    ) throws(StoreError) -> (commands: [AdvanceWork], last: DriveWork?) {
        let view = snapshot.metered
        var (commands, taskCount) = ([AdvanceWork](), 0)
        for work in works {
            guard let command = try Self.next(of: work, in: view) else { continue }
            commands.append(command)
            taskCount += command.tasks.count
            if taskCount >= Self.maxBatchSize * Self.maxTasks
                || view.rowsRead >= Self.maxBatchSize * Self.maxRowsRead
            {
                return (commands, work)
            }
        }
        return (commands, works.last)
    }

    /// Reads the next changes, or returns `nil` if the cursor has none.
    public static func next(
        of work: DriveWork, in snapshot: CatalogView
    ) throws(StoreError) -> AdvanceWork? {
        let drive = snapshot.metered.drive(work.drive)
        guard let cursor = try snapshot.get(work.key), cursor.backlog.isScanning else { return nil }
        let since = cursor.position.since
        guard let root = try drive.item(.root), root.isPresent else {
            // The drive was deleted, so the pass ends here.
            let end = WorkPosition(since: since)
            return AdvanceWork(work: work, start: cursor, end: end, tasks: [])
        }
        if work.kind == .scan { return try Self.nextScans(of: work, from: cursor, in: drive) }
        var walk = try ChangeWalk(
            below: root, since: since, from: cursor.position.folders, drive,
            includesArrivedContents: true)
        var budget = PageBudget(Self.maxTasks, rows: Self.maxRowsRead, in: drive.view)
        var tasks: [WorkTask] = []
        let coveredAt = try drive.row()?.derived.coveredAt
        while !budget.isSpent, !walk.positions.isEmpty {
            var task: WorkTask?
            if case .item(let item) = try walk.step(), try work.kind.isNeeded(by: item, in: drive) {
                task = WorkTask(item: item.number, revision: item.revision)
                // This sorts the files that a drive already had behind new ones.
                if let coveredAt, item.revision < coveredAt { task?.retries = 1 }
            }
            budget.step(adding: task, to: &tasks)
        }
        let end = WorkPosition(
            since: walk.positions.isEmpty ? root.change : since, folders: walk.positions)
        return AdvanceWork(work: work, start: cursor, end: end, tasks: tasks)
    }

    /// Reads the next items by number, since the change index has neither the trash nor a stable
    /// order. The tasks have the revision at which the pass began.
    private static func nextScans(
        of work: DriveWork, from cursor: WorkCursor, in drive: DriveView
    ) throws(StoreError) -> AdvanceWork {
        var (end, tasks) = (WorkPosition(since: cursor.position.since), [WorkTask]())
        let last = cursor.position.lastItem.map { (work.drive, $0) }
        let rows = drive.view.scan(Tables.itemLocations.prefix(work.drive).after(last))
        let count = try drive.scanPolicy()?.isOn == true ? Self.maxTasks : 0
        for _ in 0..<count {
            end.lastItem = try rows.next()?.fields().1
            guard let number = end.lastItem else { break }
            guard try drive.item(number)?.file != nil else { continue }
            var task = WorkTask(item: number, revision: cursor.woken)
            task.isBehind = true
            tasks.append(task)
        }
        return AdvanceWork(work: work, start: cursor, end: end, tasks: tasks)
    }
}
