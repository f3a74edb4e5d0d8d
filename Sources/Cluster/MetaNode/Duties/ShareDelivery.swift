import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Tells users' groups what was shared with them in the drives of this group.
struct ShareDelivery: LeaderDuty {
    static let name = "shares"
    private let lead: Leadership

    private static let pause: Duration = .milliseconds(500)
    private static let noticesPerStep = 64
    private static let timeout: Duration = .seconds(5)

    init(_ lead: Leadership) { self.lead = lead }

    mutating func defaultPause() -> Duration { Self.pause }

    mutating func step() async throws(StoreError) -> Duration? {
        let notices = try await self.lead.read { (view) throws(StoreError) in
            try view.shareNotices(limit: Self.noticesPerStep)
        }
        // One group that doesn't answer must not hold up the others.
        var silent: Set<Slot> = []
        for notice in notices ?? [] where !silent.contains(notice.recipient.slot) {
            do throws(ClusterError) {
                try await self.lead.cluster.deliver(
                    notice, deadline: self.lead.now + Self.timeout)
            } catch {
                // The notice stays, and the next step tries again.
                silent.insert(notice.recipient.slot)
                self.lead.logger.warning(
                    "a user's group can't be told what is shared",
                    ["user": "\(notice.recipient)", "reason": "\(error)"])
            }
        }
        return nil
    }
}
