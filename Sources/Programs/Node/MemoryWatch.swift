import CachePolicy
import EdgeNode
import HTTPTransport
import IORuntime
import ObjectAccess
import Telemetry

/// Keeps the process within `--memory`, by resizing the slice cache as `MemoryGovernor` decides,
/// and by rationing the memory of requests if that is not enough.
struct MemoryWatch: Sendable {
    let startup: NodeStartup
    let slices: SliceReader
    /// Count the bytes that the node receives, as an edge and as a store.
    var uploads: [Counter] = []

    private var loop: any EventLoop { self.startup.environment.loopRoles.background }

    func start() {
        self.startup.registry.gauge("holdfast_memory_limit_bytes", help: "The value of --memory.")
            .set(Int64(self.startup.options.memoryBytes))
        self.loop.spawn { await self.run() }
    }

    /// Runs until cancelled. In the simulator, which has no resident size, it returns at once.
    private func run() async {
        let (environment, limit) = (self.startup.environment, self.startup.options.memoryBytes)
        guard environment.residentBytes != nil else { return }
        var governor = MemoryGovernor(limitBytes: limit)
        // A commit frees the buffers of many uploads at once, and the next ones need as many.
        AlignedBufferPool.shared.allowSpare(bytes: limit / 16)
        while true {
            do { try await self.loop.sleep(for: governor.period) } catch { return }
            AlignedBufferPool.shared.tick(governor.period)
            // Measuring fails while the process is out of file descriptors.
            guard let resident = environment.residentBytes else { continue }
            self.startup.options.edge.http.pools?.setOverLimit(Int(resident) > limit)
            let uploaded: UInt64 = self.uploads.reduce(0) { $0 + $1.value }
            let decision = governor.measured(
                residentBytes: Int(resident), cachedBytes: self.slices.memoryBytes,
                uploadedBytes: uploaded)
            if let capacity = decision.capacityBytes { self.slices.resizeMemory(to: capacity) }
            if decision.releasesFreeMemory {
                await environment.blocking(.compute) { environment.releaseFreeMemory() }
            }
        }
    }
}
