import IORuntime
import Primitives

/// Watches the folders of a `SimulatedFolderTree`, with the limits of inotify(7).
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class SimulatedFolderWatcher: FolderWatcher, @unchecked Sendable {
    private let tree: SimulatedFolderTree
    private var watched: [Int32: DiskDirectory] = [:]
    private var lastNumber: Int32 = 0
    private var queue: [FolderEvent] = []
    private var waiter: UnsafeContinuation<Void, Never>?
    private var isClosed = false

    init(_ tree: SimulatedFolderTree) { self.tree = tree }

    func add(_ folder: [UInt8]) throws(FileError) -> Int32? {
        try self.tree.begin(.metadata, "inotify_add_watch", folder)
        let directory = try self.tree.directory(folder)
        if let watch = directory.watches.first(where: { $0.watcher === self }) {
            return watch.number
        }
        guard !self.isClosed, self.watched.count < self.tree.conditions.maxWatches else {
            return nil
        }
        self.lastNumber += 1
        self.watched[self.lastNumber] = directory
        directory.watches.append((self, self.lastNumber))
        return self.lastNumber
    }

    func remove(_ watch: Int32) {
        self.watched.removeValue(forKey: watch)?.watches.removeAll { $0.watcher === self }
    }

    func next() async -> [FolderEvent] {
        await withTaskCancellationHandler {
            await withUnsafeContinuation { waiter in
                guard self.queue.isEmpty, !self.isClosed else { return waiter.resume() }
                invariant(self.waiter == nil, "only one task waits for a watcher")
                self.waiter = waiter
            }
        } onCancel: {
            self.close()
        }
        defer { self.queue = [] }
        return self.queue
    }

    func close() {
        self.isClosed = true
        self.queue = []
        for watch in self.watched.keys.sorted() { self.remove(watch) }
        self.waiter.take()?.resume()
    }

    /// Queues an event, unless it equals the last one or is lost.
    func report(_ event: FolderEvent) {
        let conditions = self.tree.conditions
        guard self.tree.fileSystem.isAlive, self.queue.last != event else { return }
        if self.tree.disk.generator.chance(conditions.eventLossProbability) { return }
        let event = self.queue.count < conditions.maxQueuedEvents ? event : .overflow
        if self.queue.last != event { self.queue.append(event) }
        self.waiter.take()?.resume()
    }

    /// Notes that a watched directory has lost its name.
    func moved(_ directory: DiskDirectory) {
        if directory === self.tree.root { self.report(.overflow) }
    }
}
