import ChaosKit
import Foundation
import TestSupport
import Testing

private let programs =
    Checkout.root + "/ops/bench"

extension ClusterTests {
    /// A short run of `ops/bench/memory`, which normally uses 10 GB, 50 GB and 1,000 clients.
    @Test(.long)
    func `large bodies and slow clients don't take a node over its memory limit`() async throws {
        try await withCluster(arguments: ["--memory", "256M"]) { fixture in
            let output = try await fixture.run(
                "python3",
                [
                    "\(programs)/memory", "--cluster", fixture.cluster.plan.directory,
                    "--body-mib", "512", "--clients", "300", "--seconds", "6", "body", "slow",
                ])
            #expect(output.contains("body: 512 MiB up"))
            #expect(output.contains("slow: 300 of 300 connected at once"))
        }
    }

    /// A short run of `ops/bench/idle`. Five optimized nodes use about 6 % of a core just after
    /// starting. The bound leaves a margin for unoptimized builds, but catches a spinning loop.
    @Test(.full) func `idle nodes use little memory and processor time`() async throws {
        try await withCluster { fixture in
            let output = try await fixture.run(
                "python3",
                [
                    "\(programs)/idle", "--cluster", fixture.cluster.plan.directory,
                    "--settle-seconds", "2", "--seconds", "4", "--core-percent", "50",
                ])
            #expect(output.contains("all 5: PSS"))
        }
    }
}
