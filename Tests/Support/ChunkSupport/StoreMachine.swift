import ChunkProtocol
import ChunkStore
import Health
import IORuntime
import Primitives
import SimulatedRuntime
import Telemetry
import Testing

/// A simulated machine with a chunk store on its disk.
package struct StoreMachine: Sendable {
    package let simulator: Simulator
    package let node: SimulatedNode
    package var settings: ChunkStoreSettings

    package init(
        seed: UInt64 = 1, capacityBytes: UInt64 = 64 << 20, segmentBytes: UInt64 = 1 << 20,
        reserveBytes: UInt64 = 0, intakeBudgetBytes: Int = 8 << 20, spareBytes: Int = 8 << 10
    ) {
        self.simulator = Simulator(seed: seed)
        self.node = self.simulator.makeNode(
            "a", host: "10.0.0.1", capacityBytes: capacityBytes)
        self.settings = ChunkStoreSettings(
            directory: "/chunks", intakeBudgetBytes: intakeBudgetBytes,
            reserveBytes: reserveBytes, segmentBytes: segmentBytes, spareBytes: spareBytes)
    }

    package var files: any FileSystem { self.node.environment.files }

    /// Opens the store, starting the machine's process if necessary.
    package func open() async throws(ChunkStoreError) -> ChunkStore {
        let environment = self.node.environment
        return try await ChunkStore.open(
            self.settings, in: environment, loop: environment.simulatedLoops[0],
            stores: SimulatedStoreFactory(self.node))
    }

    /// Opens the store, runs `work` and closes it. Restarts a crashed process first.
    @discardableResult
    package func run(
        sourceLocation: SourceLocation = #_sourceLocation,
        _ work: @escaping @Sendable (ChunkStore) async throws -> Void
    ) -> SimulationOutcome {
        if !self.node.isRunning { self.node.restart() }
        self.simulator.spawn("work", on: self.node.environment.simulatedLoops[0]) {
            do {
                let store = try await self.open()
                try await work(store)
                await store.close()
            } catch {
                // Errors after a simulated crash are ignored.
                guard self.node.isRunning else { return }
                Issue.record("\(error)", sourceLocation: sourceLocation)
            }
        }
        let outcome = self.simulator.run(for: .seconds(600))
        #expect(outcome.blockingCallsOnLoops == 0, sourceLocation: sourceLocation)
        return outcome
    }

    /// Opens the machine's disks, runs `work` and closes them.
    package func runDisks(
        isRefused: Bool = false, _ work: @escaping @Sendable (DiskSet) async throws -> Void
    ) {
        let (environment, closed) = (self.node.environment, Notes<Bool>())
        self.simulator.spawn("work", on: environment.simulatedLoops[0]) {
            var store = self.settings
            store.directory = "/data"
            let settings = DiskSet.Settings(
                store: store, firstDisks: self.node.chunkDisks.compactMap(\.mountPoint),
                absenceTimeout: .seconds(60))
            do {
                try await environment.blocking(.disk) {
                    try self.files.makeDirectoryDurably("/data")
                    try self.files.replace(
                        "/data/node", with: Array("cluster 1 node 4 format 1".utf8))
                }
                let set = try await DiskSet(
                    settings, in: environment, loop: environment.loops[0],
                    stores: SimulatedStoreFactory(self.node), registry: MetricsRegistry(),
                    logger: .silent, clock: { environment.wallClock })
                try await work(set)
                await set.close()
                closed.add(true)
            } catch is DiskList.Refusal where isRefused {
                closed.add(false)
            } catch { Issue.record("\(error)") }
        }
        #expect(self.simulator.run(for: .seconds(600)).blockingCallsOnLoops == 0)
        #expect(closed.all == [!isRefused])
    }

    package var segments: [String] {
        self.node.disk.filePaths.filter { $0.hasSuffix(".segment") }
    }

    package func loseIndex() throws { try self.files.removeTree("/chunks/index") }
}

/// Results collected by simulated tasks. Accessed only on the simulator's thread.
package final class Notes<Note>: @unchecked Sendable {
    package private(set) var all: [Note] = []

    package init() {}

    package func add(_ note: Note) { self.all.append(note) }
}
