import ACME
import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Primitives
import Telemetry

/// Orders and renews the cluster's HTTPS certificate, on the leader of group 0.
struct CertificateOrders: LeaderDuty {
    static let name = "certificate orders"

    private let meta: MetaNode
    private let integrations: Integrations
    private var renewal: ACMERenewal

    init(_ lead: LeaderContext, _ integrations: Integrations) {
        self.meta = lead.meta
        self.integrations = integrations
        self.renewal = ACMERenewal(in: lead.environment, logger: lead.logger)
    }

    func defaultPause() -> Duration { ACMERenewal.period }

    mutating func step() async -> Duration? {
        // Most clusters never set it, and a local read saves them the call.
        guard let group = self.meta.cluster.group(owning: AccountPolicy.slot),
            await self.meta.query(ConfigQuery(), of: group, .local)?[.acme].row.revision != 0
        else { return nil }
        do {
            let settings = try await self.integrations.unlock(
                .acme, on: self.meta, deadline: self.meta.environment.now + ACMERenewal.period)
            guard settings.values.row.revision != 0 else { return nil }
            try await self.renewal.step(
                toward: ACMETarget(settings.values), in: ReplicatedACMEStore(self.meta),
                outbound: settings.outbound)
        } catch {
            // The causes, such as a lost quorum or master key, have their own health checks.
            self.meta.logger.debug("cannot look after the certificate", ["reason": "\(error)"])
        }
        return nil
    }
}

extension ACMETarget {
    init(_ values: ConfigValues) {
        self.init(
            host: values["host"].lowercased(), directory: values["directory"],
            contact: values["contact"], revision: values.row.revision)
    }
}
