import FileClient
import Primitives
import Testing

@Suite struct LineEstimatorTests {
    /// An estimator with a clock.
    private struct Line {
        var estimator = LineEstimator()
        var now = Instant(nanoseconds: 1)

        var pace: Pace { self.estimator.pace(at: self.now) }
        var level: Int? { self.estimator.level(for: .upload, at: self.now) }

        /// Uploads `count` bodies at once, which share a line of this speed.
        mutating func upload(
            _ bytes: UInt64 = 1 << 20, count: Int = 1, bytesPerSecond: Double, isExact: Bool = true
        ) {
            let transfers = (0..<count).map { _ in self.estimator.began(.upload, at: self.now) }
            let time = Duration.seconds(Double(bytes) * Double(count) / bytesPerSecond)
            self.now = self.now + time
            for transfer in transfers {
                self.estimator.ended(
                    transfer, bytes: bytes, waited: time, isExact: isExact, at: self.now)
            }
        }
    }

    @Test(
        arguments: [(1e4, 15), (1.25e6, 6), (12.5e6, 3), (60e6, 1), (1e9, nil)] as [(Double, Int?)])
    func `a slower line gets a higher level, and a fast one none`(rate: Double, level: Int?) {
        var line = Line()
        line.upload(bytesPerSecond: rate)
        #expect(line.level == level)
    }

    @Test func `a slow compressor is used less`() {
        var line = Line()
        line.upload(bytesPerSecond: 60e6)
        for _ in 0..<10 {
            line.estimator.compressed(bytes: 1 << 20, level: 1, in: .milliseconds(30))
        }
        #expect(line.level == nil)
    }

    @Test(arguments: [(1e4, 64 << 10, 1), (1e5, 100_000, 3), (1e9, 16 << 20, 4)])
    func `a request takes about a second of the line`(rate: Double, bytes: Int, count: Int) {
        var line = Line()
        line.upload(bytesPerSecond: rate)
        #expect(abs(line.pace.requestBytes - bytes) < 10 && line.pace.requestsInFlight == count)
    }

    @Test func `after a stall, the smallest requests can show that the line is fast`() {
        var line = Line()
        line.upload(20_000, bytesPerSecond: 1e4)
        for _ in 0..<10 { line.upload(UInt64(line.pace.requestBytes), bytesPerSecond: 1e9) }
        #expect(line.pace.requestBytes == 16 << 20)
    }

    @Test func `a slow direction doesn't shrink the requests of the other`() {
        var line = Line()
        line.upload(bytesPerSecond: 1e4)
        #expect(line.estimator.pace(for: [.download], at: line.now) == Line().pace)
    }

    @Test func `concurrent transfers add up to the line's speed`() {
        var line = Line()
        line.upload(count: 4, bytesPerSecond: 1e6)
        #expect(abs(line.pace.requestBytes - 1_000_000) < 10)
    }

    @Test(arguments: [(1, 4), (100, 8), (2_000, 16)])
    func `a distant edge gets more requests at once`(milliseconds: Int, count: Int) {
        var line = Line()
        line.estimator.answered(after: .seconds(30))
        line.estimator.answered(after: .milliseconds(milliseconds))
        #expect(line.pace.requestsInFlight == count)
    }

    @Test func `failures shrink the pace, and successes restore it`() {
        var line = Line()
        line.upload(bytesPerSecond: 1e9)
        let healthy = line.pace
        for _ in 0..<100 {
            let transfer = line.estimator.began(.upload, at: line.now)
            line.estimator.failed(transfer, at: line.now)
        }
        #expect(line.pace == Pace(requestBytes: 64 << 10, requestsInFlight: 1))
        for _ in 0..<8 { line.upload(64 << 10, bytesPerSecond: 1e9) }
        #expect(line.pace == healthy)
    }

    @Test func `a busy edge doesn't look like a slow line`() {
        var line = Line()
        line.upload(bytesPerSecond: 1e9)
        line.upload(bytesPerSecond: 1e6, isExact: false)
        #expect(line.level == nil)
    }

    @Test func `a measurement expires`() {
        var line = Line()
        line.upload(bytesPerSecond: 1e9)
        line.now = line.now + .seconds(61)
        #expect(line.level == Line().level && line.pace == Line().pace)
    }

    @Test func `a bandwidth limit counts as a slow line`() {
        var line = Line(estimator: LineEstimator(maxUploadBytesPerSecond: 100_000))
        line.upload(bytesPerSecond: 1e9)
        #expect(line.level != nil && line.pace.requestBytes == 100_000)
    }

    @Test func `a token bucket saves up only a tenth of a second`() {
        var bucket = TokenBucket(bytesPerSecond: 1_024)
        let start = Instant(nanoseconds: 1_000_000_000)
        #expect(bucket.take(1_024, at: start) == .milliseconds(900))
        #expect(bucket.take(1_024, at: start) == .milliseconds(1_900))
        #expect(bucket.take(1_024, at: start + .seconds(60)) == .milliseconds(900))
    }
}
