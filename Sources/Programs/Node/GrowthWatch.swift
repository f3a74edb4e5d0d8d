import ClusterClient
import Health
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Feeds a `GrowthHistory`, and keeps it in the data directory across restarts.
final class GrowthWatch: Sendable {
    private let startup: NodeStartup
    private let growth = Mutex<NodeReport.Growth?>(nil)

    init(_ startup: NodeStartup) { self.startup = startup }

    var latest: NodeReport.Growth? { self.growth.withLock { $0 } }

    /// Observes the cluster's status after each pause, until that returns false.
    func follow(_ cluster: ClusterClient, pause: @Sendable () async -> Bool) async {
        let environment = self.startup.environment
        let path = self.startup.options.dataDirectory + "/growth"
        var history = await environment.blocking(.disk) { () -> GrowthHistory in
            do { return GrowthHistory(saved: try environment.files.contents(of: path)) } catch {
                return GrowthHistory(saved: [])
            }
        }
        self.growth.withLock { $0 = history.growth }
        while await pause() {
            guard let status = HealthMonitor(cluster).latest,
                let bytes = history.observe(status, at: environment.now)
            else { continue }
            self.growth.withLock { $0 = history.growth }
            do {
                try await environment.withFiles { try $0.replace(path, with: bytes) }
            } catch {
                self.startup.logger.warning(
                    "cannot save the growth history", ["reason": "\(error)"])
            }
        }
    }
}
