import FileClient
import Health
import IORuntime
import Primitives

/// Steps that all scenarios share.
extension ProcessCluster {
    /// Starts all nodes, calls `prepare`, and runs `injectFaults` concurrently with `load`.
    /// Whatever the result, it then calls `end` and waits for the load to stop.
    nonisolated func run<Value: Sendable>(
        preparing prepare: () async throws(FileClientError) -> Void,
        under load: @escaping @Sendable () async -> Void, endedBy end: () async -> Void,
        _ injectFaults: () async throws(ProcessClusterError) -> Value
    ) async throws(ChaosError) -> Value {
        do throws(ProcessClusterError) { try await self.startAll() } catch {
            throw .cluster(error)
        }
        do throws(FileClientError) { try await prepare() } catch { throw .client(error) }
        async let loading: Void = load()
        let result: Result<Value, ProcessClusterError>
        do throws(ProcessClusterError) { result = .success(try await injectFaults()) } catch {
            result = .failure(error)
        }
        await end()
        await loading
        do throws(ProcessClusterError) { return try result.get() } catch { throw .cluster(error) }
    }

    /// Returns each group's leader, according to the nodes' own status.
    func leaders() async -> [UInt32: NodeID] {
        var leaders: [UInt32: NodeID] = [:]
        for (node, status) in zip(self.nodes, await self.statuses(of: self.nodes)) {
            for group in status?.groups ?? [] where group.leader == node.rawValue {
                leaders[group.group] = node
            }
        }
        return leaders
    }

    /// Sleeps for `span`.
    nonisolated func wait(for span: Duration) async throws(ProcessClusterError) {
        do { try await self.loop.sleep(for: span) } catch { throw .cancelled }
    }

    /// Polls until `condition` is true. Returns `false` on a timeout.
    nonisolated func wait(
        within limit: Duration, pollingEvery span: Duration,
        until condition: () async throws(ProcessClusterError) -> Bool
    ) async throws(ProcessClusterError) -> Bool {
        let deadline = self.loop.now + limit
        while try await !condition() {
            guard self.loop.now < deadline else { return false }
            try await self.wait(for: span)
        }
        return true
    }
}
