import EdgeNode
import Health
import IORuntime
import Primitives
import Telemetry

/// What every process reports, whatever its roles: its build, memory, stalls and certificates.
struct ProcessMetrics: Sendable {
    let started: Instant
    private let startup: NodeStartup
    private let stalls: StallLog

    init(_ startup: NodeStartup) {
        self.startup = startup
        self.started = startup.environment.now
        self.stalls = StallLog(
            startup.environment, logsAccess: startup.options.edge.logsAccess,
            registry: startup.registry, logger: startup.logger)
        startup.registry.gauge(
            "holdfast_build_info",
            ["version": NodeOptions.version, "commit": startup.options.commit],
            help: "Always 1. The labels identify the build."
        ).set(1)
        startup.registry.gauge("process_start_time_seconds", help: "When the process started.")
            .set(startup.environment.wallClock.milliseconds / 1_000)
    }

    private var certificates: [(name: String, validity: ClosedRange<Timestamp>)] {
        self.startup.security.certificates
    }

    func report(isReady: Bool) -> NodeReport {
        var report = NodeReport(
            node: self.startup.configuration.node.rawValue, version: NodeOptions.version,
            ready: isReady)
        let now = self.startup.environment.wallClock
        report.certificates = self.certificates.map { name, validity in
            NodeReport.Certificate(
                name: name,
                secondsLeft: UInt64(clamping: (validity.upperBound - now).components.seconds),
                lifetimeSeconds: UInt64(
                    clamping: (validity.upperBound - validity.lowerBound).components.seconds))
        }
        report.hasInstalledCertificate =
            self.startup.security.credentials?.isSelfIssued == false
            || self.startup.security.serverCertificate?.namedChain != nil
        report.stalledLoop = self.stalls.recentLoop
        return report
    }

    /// All metrics of the node's registry, in the Prometheus text format.
    var exposition: String {
        let (registry, environment) = (self.startup.registry, self.startup.environment)
        if let bytes = environment.residentBytes {
            registry.gauge("process_resident_memory_bytes", help: "The process's resident memory.")
                .set(Int64(clamping: bytes))
        }
        for (name, validity) in self.certificates {
            registry.gauge(
                "holdfast_certificate_expiry_timestamp_seconds", ["certificate": name],
                help: "When a certificate that this node uses expires."
            ).set(validity.upperBound.milliseconds / 1_000)
        }
        return registry.exposition
    }
}
