import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Delivers the share notices of this group's drives to the recipients' groups.
struct ShareDelivery: LeaderDuty {
    static let name = "share delivery"
    private let lead: LeaderContext

    private static let pause: Duration = .milliseconds(500)
    private static let noticesPerStep = 64
    private static let timeout: Duration = .seconds(5)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        let notices = try await self.lead.read { (view) throws(StoreError) in
            try view.shareNotices(limit: Self.noticesPerStep)
        }
        // One unavailable group must not block the others.
        var silent: Set<Slot> = []
        for notice in notices ?? [] where !silent.contains(notice.recipient.slot) {
            do throws(ClusterError) {
                try await self.lead.cluster.deliver(
                    notice, deadline: self.lead.now + Self.timeout)
            } catch {
                // The notice stays queued for the next step.
                silent.insert(notice.recipient.slot)
                self.lead.logger.warning(
                    "cannot deliver a share notice; will retry",
                    ["user": "\(notice.recipient)", "reason": "\(error)"])
            }
        }
        return nil
    }
}
