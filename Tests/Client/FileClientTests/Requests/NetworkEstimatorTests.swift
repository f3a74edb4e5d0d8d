import FileClient
import Primitives
import Testing

@Suite struct NetworkEstimatorTests {
    /// An estimator with a clock.
    private struct Network {
        var estimator = NetworkEstimator()
        var now = Instant(nanoseconds: 1)

        var transferLimits: TransferLimits { self.estimator.transferLimits(at: self.now) }
        var level: Int? { self.estimator.level(for: .upload, at: self.now) }

        /// Uploads `count` bodies at once, which share a connection of this speed.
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
    func `a slower connection gets a higher level, and a fast one none`(rate: Double, level: Int?) {
        var network = Network()
        network.upload(bytesPerSecond: rate)
        #expect(network.level == level)
    }

    @Test func `a slow compressor is used less`() {
        var network = Network()
        network.upload(bytesPerSecond: 60e6)
        for _ in 0..<10 {
            network.estimator.compressed(bytes: 1 << 20, level: 1, in: .milliseconds(30))
        }
        #expect(network.level == nil)
    }

    @Test(arguments: [(1e4, 64 << 10, 1), (1e5, 100_000, 3), (1e9, 16 << 20, 4)])
    func `a request takes about a second of the connection`(rate: Double, bytes: Int, count: Int) {
        var network = Network()
        network.upload(bytesPerSecond: rate)
        #expect(
            abs(network.transferLimits.requestBytes - bytes) < 10
                && network.transferLimits.requestsInFlight == count)
    }

    @Test func `after a stall, the smallest requests can show that the connection is fast`() {
        var network = Network()
        network.upload(20_000, bytesPerSecond: 1e4)
        for _ in 0..<10 {
            network.upload(UInt64(network.transferLimits.requestBytes), bytesPerSecond: 1e9)
        }
        #expect(network.transferLimits.requestBytes == 16 << 20)
    }

    @Test func `a slow direction doesn't shrink the requests of the other`() {
        var network = Network()
        network.upload(bytesPerSecond: 1e4)
        #expect(
            network.estimator.transferLimits(for: [.download], at: network.now)
                == Network().transferLimits)
    }

    @Test func `concurrent transfers add up to the connection's speed`() {
        var network = Network()
        network.upload(count: 4, bytesPerSecond: 1e6)
        #expect(abs(network.transferLimits.requestBytes - 1_000_000) < 10)
    }

    @Test(arguments: [(1, 4), (100, 8), (2_000, 16)])
    func `a distant edge gets more requests at once`(milliseconds: Int, count: Int) {
        var network = Network()
        network.estimator.answered(after: .seconds(30))
        network.estimator.answered(after: .milliseconds(milliseconds))
        #expect(network.transferLimits.requestsInFlight == count)
    }

    @Test func `failures shrink the transfer limits, and successes restore them`() {
        var network = Network()
        network.upload(bytesPerSecond: 1e9)
        let healthy = network.transferLimits
        for _ in 0..<100 {
            let transfer = network.estimator.began(.upload, at: network.now)
            network.estimator.failed(transfer, at: network.now)
        }
        #expect(
            network.transferLimits == TransferLimits(requestBytes: 64 << 10, requestsInFlight: 1))
        for _ in 0..<8 { network.upload(64 << 10, bytesPerSecond: 1e9) }
        #expect(network.transferLimits == healthy)
    }

    @Test func `a busy edge doesn't look like a slow connection`() {
        var network = Network()
        network.upload(bytesPerSecond: 1e9)
        network.upload(bytesPerSecond: 1e6, isExact: false)
        #expect(network.level == nil)
    }

    @Test func `a measurement expires`() {
        var network = Network()
        network.upload(bytesPerSecond: 1e9)
        network.now = network.now + .seconds(61)
        #expect(
            network.level == Network().level && network.transferLimits == Network().transferLimits)
    }

    @Test func `a bandwidth limit counts as a slow connection`() {
        var network = Network(estimator: NetworkEstimator(maxUploadBytesPerSecond: 100_000))
        network.upload(bytesPerSecond: 1e9)
        #expect(network.level != nil && network.transferLimits.requestBytes == 100_000)
    }
}
