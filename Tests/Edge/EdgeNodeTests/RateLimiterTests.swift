import EdgeNode
import Primitives
import Testing
import Wire

@Suite struct RateLimiterTests {
    private static func instant(_ milliseconds: Int) -> Instant {
        Instant(nanoseconds: UInt64(milliseconds) * 1_000_000)
    }

    /// Returns how many requests are served in ten seconds to a client that floods all edges.
    ///
    /// - Parameter pause: The milliseconds between two requests to the same edge.
    private func served(by count: Int, perSecond: Int, pause: Int = 1) -> Int {
        var edges = [RateLimiter](
            repeating: RateLimiter(perSecond: Double(perSecond)), count: count)
        var served = 0
        for millisecond in 0..<10_000 {
            let now = Self.instant(millisecond)
            for place in edges.indices where millisecond % pause == 0 {
                for _ in 0..<(pause > 1 ? 1 : 20) where edges[place].wait(of: 7, at: now) == nil {
                    _ = edges[place].add(1, to: 7, at: now)
                    served += 1
                }
            }
            guard millisecond % 250 == 249 else { continue }
            // The first edge adds up the client's usage. The reports just miss its turn.
            for entry in edges[0].takeLevels(at: now) {
                for place in edges.indices { edges[place].raise(to: entry, at: now) }
            }
            for sender in edges.indices.dropFirst() {
                for entry in edges[sender].takeReport(edgeCount: count) {
                    edges[0].merge(entry, at: now)
                }
            }
        }
        return served
    }

    @Test func `an absurd report from another edge only delays its client`() {
        var limiter = RateLimiter(perSecond: 1)
        limiter.merge(UsageReport.Entry(client: 7, amount: .max), at: Self.instant(0))
        #expect(limiter.wait(of: 7, at: Self.instant(0)) != nil)
    }

    @Test(arguments: [1, 2, 5]) func `spreading requests over more edges gains a client little`(
        edges: Int
    ) {
        let served = self.served(by: edges, perSecond: 200)
        #expect((2_000...3_000).contains(served), "\(served)")
    }

    @Test func `a client that is below the rate at each edge is still limited overall`() {
        let served = self.served(by: 5, perSecond: 20, pause: 55)
        #expect((200...300).contains(served), "\(served)")
    }

    @Test func `a client with a thirtieth of its rate at each of 100 edges is limited`() {
        let served = self.served(by: 100, perSecond: 600, pause: 50)
        #expect((6_000...9_000).contains(served), "\(served)")
    }

    @Test func `usage is reported to other edges only once`() {
        var (one, other) = (RateLimiter(perSecond: 20), RateLimiter(perSecond: 20))
        for tick in 0..<60 {
            let now = Self.instant(tick * 250)
            for _ in 0..<4 { _ = one.add(1, to: 1, at: now) }
            for entry in one.takeReport(edgeCount: 2) { other.merge(entry, at: now) }
        }
        let wait = other.add(20, to: 1, at: Self.instant(15_000))
        #expect(wait == nil)
        #expect(other.takeLevels(at: Self.instant(15_000)).isEmpty)
    }

    @Test func `a client may continue after its wait, and other clients are unaffected`() throws {
        var levels = RateLimiter(perSecond: 10)
        for _ in 0..<21 { _ = levels.add(1, to: 1, at: Self.instant(0)) }
        let pause = levels.wait(of: 1, at: Self.instant(0))
        let wait = try #require(pause)
        #expect(wait > .zero && wait < .seconds(1))
        let later = levels.wait(of: 1, at: Self.instant(0) + wait)
        #expect(later == nil)
        let other = levels.wait(of: 2, at: Self.instant(0))
        #expect(other == nil)
    }

    @Test func `a usage report survives encoding and decoding`() throws {
        let report = UsageReport(
            requests: [.init(client: 5, amount: 7)],
            bytes: [.init(client: 1, amount: 2), .init(client: 3, amount: 4)])
        #expect(try UsageReport(decoding: report.encoded) == report)
    }
}
