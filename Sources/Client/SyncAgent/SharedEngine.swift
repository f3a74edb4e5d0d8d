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
        try await self.environment.blocking(.metadata) { () throws(SyncError) in
            try self.engine.withLock { (engine) throws(SyncError) in
                if let failure = engine.failure { throw failure }
                return try work(engine)
            }
        }
    }

    /// Scans what the inbox's events name. An error ends the run at its next round.
    func scan(for inbox: AgentInbox) async {
        await self.environment.blocking(.metadata) {
            self.engine.withLock { engine in
                // With the lock held, the round that follows the wait is still to come.
                guard inbox.isWaitingForServer else { return }
                var (events, askedAt) = ([FolderEvent](), Instant?.none)
                inbox.post {
                    (events, askedAt) = (exchange(&$0.events, with: []), $0.askedAt.take())
                }
                engine.scan(events, askedAt: askedAt)
            }
        }
    }

    /// Returns whether the remote tree has this item.
    func knows(_ number: UInt64) async -> Bool {
        await self.environment.blocking(.metadata) {
            self.engine.withLock { $0.trees.entry(withNumber: number)?.remote != nil }
        }
    }

    func close() async {
        await self.environment.blocking(.metadata) { self.engine.withLock { $0.close() } }
    }
}
