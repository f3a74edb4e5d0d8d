import Catalog
import DriveAccess
import Formats
import Health
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import Simulation
import Synchronization
import Telemetry
import TestSupport
import Testing

@Suite struct TenantTests {
    @Test(.full) func `every credential is charged to its tenant, which only administrators see`()
        throws
    {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            try await ada.grant("manager", on: "ada:1", to: "ben")
            let account = try await RevocationAccount(ben, drive: "ada")
            try await ben.wait(.seconds(61))
            var (own, anonymous) = (0, 0)
            for probe in account.probes {
                if case .wait = probe.shape { continue }
                let isOwn = [.session, .appPassword, .password, .signedURL].contains(
                    probe.credential)
                // The open uploads have expired meanwhile, but their URLs still authenticate.
                let isGone = probe.credential == .signedURL && probe.line.hasPrefix("PUT")
                // Repeated downloads are served from a lease.
                for _ in 0..<(probe.isCacheable ? 3 : 1) {
                    let outcome = try await probe.finish(probe.begin(ben))
                    expectEqual(outcome, isGone ? .stopped : .served, probe.line)
                    if isOwn { own += 1 } else { anonymous += 1 }
                }
            }
            try await ben.at(2).expect(403, "GET cluster")
            try await ben.anonymous.expect(401, "GET cluster")
            let tenants = try await ada.get("cluster").list("tenants").map { tenant in
                let requests = tenant["requests"]?.integer(as: Int.self) ?? 0
                return "\(tenant.string("name")) \(requests)"
            }
            expectEqual(
                tenants.filter { !$0.hasPrefix("ada ") }.sorted(),
                ["(unauthenticated) 1", "ben (anonymous) \(anonymous)", "ben \(own + 1)"])
        }
    }

    @Test(.ci) func `one tenant can't fill the tables of watches and audited reads`() throws {
        let user = try #require(UserName("ben"))
        try APIClient.run { _, ben in
            try await ben.testbed.retry {
                await $0.withAccess(on: ben.testbed[0]) { access, loop, deadline in
                    let registry = MetricsRegistry()
                    let drives = DriveAccess(access, registry: registry)
                    var subject = Subject(user)
                    let root = try await drives.find(
                        ItemPath(), in: user.drive, for: subject, deadline: deadline)
                    func use(as name: String, times: Int) async -> Int {
                        await TenantContext(.user(name)).run {
                            var refused = 0
                            for number in 0..<times {
                                subject.origin = RequestOrigin(address: "\(number)", label: name)
                                drives.reads.note(root.item, in: user.drive, by: subject, on: loop)
                                do {
                                    try await drives.watchers.makeWatch().follow(
                                        [.credentials(of: user, maxAge: .zero)], since: loop.now,
                                        deadline: deadline)
                                } catch { refused += 1 }
                            }
                            return refused
                        }
                    }
                    // Each watch counts its topic and its group.
                    let allowed = DriveWatchers.maxPerTenant / 2
                    expectEqual(await use(as: "greedy", times: 50_007), 50_007 - allowed)
                    expectEqual(await use(as: "victim", times: 100), 0)
                    expectTrue(
                        registry.exposition.contains("\nholdfast_audit_entries_dropped_total 7\n"))
                }
            }
        }
    }

    @Test func `the meter keeps heavy tenants among many light ones, for a minute`() {
        let registry = MetricsRegistry()
        let now = Atomic<Int64>(0)
        let meter = TenantMeter(registry) {
            Instant(nanoseconds: 0) + .seconds(now.load(ordering: .relaxed))
        }
        meter.record(.used(cost: 900), of: .queries, by: .user("scanner"))
        meter.record(.refused, of: .queries, by: .user("scanner"))
        meter.record(requests: 1, bytes: 1 << 30, by: .user("uploader"))
        meter.record(requests: 1 << 40, bytes: 1 << 40, by: .system)
        for number in 0..<2_000 { meter.record(requests: 1, bytes: 9, by: .user("u\(number)")) }
        now.store(59, ordering: .relaxed)
        expectEqual(meter.heaviest.prefix(2).map(\.name), ["scanner", "uploader"])
        #expect(meter.heaviest.count == 20 && meter.heaviest.first?.rows == 900)
        now.store(60, ordering: .relaxed)
        #expect(meter.heaviest.isEmpty)
        #expect(registry.exposition.contains(#"tenant_refusals_total{resource="queries"} 1"#))
        #expect(!registry.exposition.contains("scanner"))
    }

    @Test func `concurrent waits don't add up`() {
        let meter = TenantMeter(MetricsRegistry()) { Instant(nanoseconds: 0) }
        for seconds in [1, 3, 2] {
            meter.record(.waited(.seconds(seconds)), of: .commands, by: .user("ada"))
        }
        #expect(meter.heaviest.first?.waitMilliseconds == 3_000)
    }
}
