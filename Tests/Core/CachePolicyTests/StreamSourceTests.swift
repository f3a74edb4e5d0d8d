import CachePolicy
import Primitives
import Testing

struct StreamSourceTests {
    private static func nodes(_ numbers: UInt32...) -> [NodeID] { numbers.map { NodeID($0) } }
    private let start = Instant(nanoseconds: 1_000_000_000)

    @Test func `a failed replica is avoided for a while, then retried`() {
        var source = StreamSource(Self.nodes(1, 2, 3))
        #expect(source.target(at: self.start) == NodeID(1))
        source.failed(at: self.start)
        #expect(source.target(at: self.start) == NodeID(2))
        let later = self.start + StreamSource.failbackDelay
        #expect(source.target(at: later) == NodeID(1))
    }

    @Test func `the current replica is kept when the others change`() {
        var source = StreamSource(Self.nodes(1, 2, 3))
        source.failed(at: self.start)
        source.replicasChanged(to: Self.nodes(3, 2, 4), at: self.start)
        #expect(source.target(at: self.start) == NodeID(2))
        // It fails back to the new preferred replica at the original time.
        #expect(source.target(at: self.start + StreamSource.failbackDelay) == NodeID(3))
    }

    @Test func `a new preferred replica is adopted after the failback delay`() {
        var source = StreamSource(Self.nodes(2, 3))
        source.replicasChanged(to: Self.nodes(1, 2, 3), at: self.start)
        #expect(source.target(at: self.start) == NodeID(2))
        #expect(source.target(at: self.start + StreamSource.failbackDelay) == NodeID(1))
    }

    @Test func `removing the current replica switches to the preferred one immediately`() {
        var source = StreamSource(Self.nodes(1, 2, 3))
        source.failed(at: self.start)
        source.failed(at: self.start)
        source.replicasChanged(to: Self.nodes(4, 5), at: self.start)
        #expect(source.target(at: self.start) == NodeID(4))
        #expect(source.target(at: self.start + .seconds(60)) == NodeID(4))
    }
}
