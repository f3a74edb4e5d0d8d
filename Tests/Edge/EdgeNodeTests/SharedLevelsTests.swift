import EdgeNode
import Primitives
import Testing
import Wire

@Suite struct SharedLevelsTests {
    private static func instant(_ milliseconds: Int) -> Instant {
        Instant(nanoseconds: UInt64(milliseconds) * 1_000_000)
    }

    /// Requests that edges serve within ten seconds to a client that asks all of them as fast as it can.
    ///
    /// - Parameter pause: in milliseconds, between two requests to the same edge.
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
            for teller in edges.indices {
                for entry in edges[teller].takeNews() {
                    for place in edges.indices where place != teller {
                        edges[place].heard(entry, at: now)
                    }
                }
            }
        }
        return served
    }

    @Test(arguments: [1, 2, 5]) func `more edges give a client little more than one`(edges: Int) {
        let served = self.served(by: edges, perSecond: 200)
        #expect((2_000...3_000).contains(served), "\(served)")
    }

    @Test func `a client that stays below its rate at each edge gets no more`() {
        let served = self.served(by: 5, perSecond: 20, pause: 55)
        #expect((200...300).contains(served), "\(served)")
    }

    @Test func `others don't hear of what a client used long ago`() {
        var (one, other) = (RateLimiter(perSecond: 20), RateLimiter(perSecond: 20))
        for tick in 0..<60 {
            let now = Self.instant(tick * 250)
            for _ in 0..<4 { _ = one.add(1, to: 1, at: now) }
            for entry in one.takeNews() { other.heard(entry, at: now) }
        }
        let wait = other.add(20, to: 1, at: Self.instant(15_000))
        #expect(wait == nil)
    }

    @Test func `a client that waited may go on, and others never wait`() throws {
        var levels = RateLimiter(perSecond: 10)
        for _ in 0..<21 { _ = levels.add(1, to: 1, at: Self.instant(0)) }
        let answer = levels.wait(of: 1, at: Self.instant(0))
        let wait = try #require(answer)
        #expect(wait > .zero && wait < .seconds(1))
        let later = levels.wait(of: 1, at: Self.instant(0) + wait)
        #expect(later == nil)
        let other = levels.wait(of: 2, at: Self.instant(0))
        #expect(other == nil)
    }

    @Test func `what edges tell each other comes as it was sent`() throws {
        let news = UseNews(
            requests: [.init(client: 5, amount: 7)],
            bytes: [.init(client: 1, amount: 2), .init(client: 3, amount: 4)])
        #expect(try UseNews(decoding: news.encoded) == news)
    }
}
