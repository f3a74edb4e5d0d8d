import IORuntime
import SyncPlan

/// Tells a run what happens to its folder.
struct FolderMonitor: Sendable {
    /// The minimum time between two batches of folder events.
    private static let eventInterval = Duration.milliseconds(5)
    private static let checkInterval = Duration.seconds(1)

    let setup: SyncContext
    let engine: SharedEngine

    func start(in group: inout DiscardingTaskGroup) {
        group.addTask { await self.forwardEvents() }
        group.addTask {
            while !Task.isCancelled {
                do { try await self.setup.loop.sleep(for: Self.checkInterval) } catch { return }
                await self.check()
            }
        }
    }

    private func forwardEvents() async {
        while let events = await self.engine.watcher?.next(), !events.isEmpty {
            self.setup.inbox.post { $0.events += events }
            try? await self.setup.loop.sleep(for: Self.eventInterval)
        }
    }

    /// Starts a round if the path leads to another folder, since no event says that a folder above
    /// this one was replaced. Scans for a run that is waiting for the server.
    private func check() async {
        let (inbox, tree) = (self.setup.inbox, self.engine.tree)
        guard await self.setup.environment.blocking(.metadata, { tree.isInPlace() }) else {
            return inbox.post { $0.events = [.overflow] }
        }
        await self.engine.scan(for: inbox, on: self.setup.loop)
    }
}
