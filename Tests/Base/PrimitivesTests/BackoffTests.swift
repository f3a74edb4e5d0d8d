import Primitives
import Testing

@Suite struct BackoffTests {
    private let start = Backoff(from: .seconds(1), upTo: .seconds(5))

    @Test func `the delay doubles up to its limit, and a reset begins again`() {
        var backoff = self.start
        let seconds = (0..<5).map { _ in backoff.next().components.seconds }
        #expect(seconds == [1, 2, 4, 5, 5])
        backoff.reset()
        #expect(backoff == self.start)
    }

    @Test func `counted failures give the same delays, however many they are`() {
        let counts = [0, 1, 2, 3, 64, Int.max]
        let seconds = counts.map { self.start.delay(afterDoublings: $0).components.seconds }
        #expect(seconds == [1, 2, 4, 5, 5, 5])
    }

    @Test func `a shortened delay doubles from there, and never grows by it`() {
        var backoff = self.start
        backoff.shorten(to: .seconds(2))
        var seconds = (0..<3).map { _ in backoff.next().components.seconds }
        backoff.shorten(to: .seconds(2))
        seconds += (0..<2).map { _ in backoff.next().components.seconds }
        #expect(seconds == [1, 2, 4, 2, 4])
    }
}
