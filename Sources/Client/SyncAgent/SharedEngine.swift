import IORuntime
import Primitives
import SyncPlan
import Synchronization

/// Runs an `Engine` on the threads for blocking work.
final class SharedEngine: Sendable {
    let tree: any FolderTree
    let watcher: (any FolderWatcher)?
    /// The position when the engine was opened.
    let position: FolderPosition
    private let environment: any Environment
    private let engine: Mutex<Engine>
    /// The run's calls in progress, and the last scan between them. Both start on the run's loop.
    private let callers = Mutex<(count: Int, scan: SpawnedTask?)>((0, nil))

    static func open(_ setup: SyncContext, isContinuous: Bool) async throws(SyncError)
        -> SharedEngine
    {
        try await setup.environment.blocking(.metadata) { () throws(SyncError) in
            try SharedEngine(setup, isContinuous: isContinuous)
        }
    }

    private init(_ setup: SyncContext, isContinuous: Bool) throws(SyncError) {
        let engine = try Engine(setup, isContinuous: isContinuous)
        self.tree = engine.folder.tree
        self.watcher = engine.scanner.watcher
        self.position = engine.trees.position
        self.environment = setup.environment
        self.engine = Mutex(engine)
    }

    func run<Value: Sendable>(
        _ work: @escaping @Sendable (Engine) throws(SyncError) -> Value
    ) async throws(SyncError) -> Value {
        try await self.withEngine { engine -> Result<Value, SyncError> in
            if let failure = engine.failure { return .failure(failure) }
            return Result { () throws(SyncError) in try work(engine) }
        }.get()
    }

    /// Scans what the inbox's events name, if the run is waiting for the server. An error ends the
    /// run at its next round.
    func scan(for inbox: AgentInbox, on loop: any EventLoop) async {
        guard inbox.isWaitingForServer, self.callers.withLock({ $0.count == 0 }) else { return }
        var (events, askedAt) = ([FolderEvent](), Instant?.none)
        inbox.post {
            (events, askedAt) = (exchange(&$0.events, with: []), $0.askedAt.take())
            if !events.isEmpty || askedAt != nil { $0.hasScanned = true }
        }
        let scan = loop.spawn { [events, askedAt] in
            await self.environment.blocking(.metadata) {
                self.engine.withLock { $0.scan(events, askedAt: askedAt) }
            }
        }
        self.callers.withLock { $0.scan = scan }
        await scan.finished()
    }

    /// Returns whether the remote tree has this item.
    func knows(_ number: UInt64) async -> Bool {
        await self.withEngine { $0.trees.entry(withNumber: number)?.remote != nil }
    }

    func close() async { await self.withEngine { $0.close() } }

    /// Waits for a scan without blocking a thread, and then runs `work`.
    private func withEngine<Value: Sendable>(_ work: @escaping @Sendable (Engine) -> Value) async
        -> Value
    {
        let scan = self.callers.withLock { callers in
            callers.count += 1
            return callers.scan.take()
        }
        defer { self.callers.withLock { $0.count -= 1 } }
        await scan?.finished()
        return await self.environment.blocking(.metadata) { self.engine.withLock { work($0) } }
    }
}
