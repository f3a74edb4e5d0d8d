import Primitives
import Telemetry
import Testing

@Suite struct HistogramTests {
    @Test func `counts below a power of two are exact`() {
        let histogram = Histogram()
        for value in [0, 63, 64, 65, 127, 128, 1_000_000, Int64.max] {
            histogram.record(.microseconds(value))
        }
        #expect([6, 7, 20].map { histogram.snapshot.count(belowPowerOfTwo: $0) } == [2, 5, 7])
        #expect(histogram.snapshot.count == 8)
    }

    @Test func `a duration is rounded down to microseconds and never negative`() {
        let histogram = Histogram()
        histogram.record(.nanoseconds(2_999))
        histogram.record(.seconds(-1))
        #expect(histogram.snapshot.sumMicroseconds == 2)
        #expect(histogram.snapshot.count == 2)
    }
}
