import OrderedStorage
import Primitives

/// A pass over the postponed tasks of a `DriveWork` that lacked one package.
public struct WaitingTasks: Sendable {
    private static let maxCursors = 20_000
    private static let maxRowsRead = 4_096

    public let work: DriveWork
    public let awaited: DecoderPackage
    private var last = ItemNumber.none

    /// Returns a pass for each of the group's backlogs and each package that it waits for.
    public static func all(in view: CatalogView) throws(StoreError) -> [WaitingTasks] {
        let cursor = view.scan(Tables.workCursors.all)
        var passes: [WaitingTasks] = []
        for _ in 0..<Self.maxCursors {
            guard let row = try cursor.next() else { break }
            let ((drive, kind), counts) = (try row.fields(), try row.value().backlog.awaiting)
            guard try view.owns(drive.slot) else { continue }
            for awaited in DecoderPackage.allCases where counts[awaited.rawValue] != nil {
                passes.append(WaitingTasks(work: DriveWork(kind, in: drive), awaited: awaited))
            }
        }
        return passes
    }

    /// Returns the next tasks, which may be none, or `nil` at the end. The pass continues after the
    /// first of them, since an edge may attempt only that one.
    public mutating func next(in view: CatalogView) throws(StoreError) -> [WorkTask]? {
        let (drive, kind) = (self.work.drive, self.work.kind)
        let cursor = view.scan(Tables.workTasks.prefix(drive, kind).after((drive, kind, self.last)))
        var tasks: [WorkTask] = []
        for _ in 0..<Self.maxRowsRead where tasks.count < ReportWork.maxTasks {
            guard let task = try cursor.next()?.value() else { return tasks.isEmpty ? nil : tasks }
            if tasks.isEmpty { self.last = task.item }
            if task.awaits == self.awaited, !task.isReady { tasks.append(task) }
        }
        return tasks
    }

    /// Returns the present state of the first task that `next` returned, or `nil` if it has ended.
    public func first(in view: CatalogView) throws(StoreError) -> WorkTask? {
        try view.get(self.work.key(of: self.last))
    }
}

extension WorkTask {
    /// Whether the task isn't postponed.
    public var isReady: Bool { self.postponed == nil }
}
