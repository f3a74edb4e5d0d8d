import MetaNode
import TestSupport
import Testing

/// The hundreds of an item's number are its holder.
@Suite struct DeliveryPermitsTests {
    @Test func `free permits are divided by holder, not by the number of their items`() {
        let permits = DeliveryPermits<Int, Int>(capacity: 4, reserve: 0, maxPerHolder: 4)
        expectEqual(permits.take(Array(0..<103)) { ($0, $0 / 100) }, [0, 100, 1, 101])
    }

    @Test func `a holder who has waited goes before older items of those who were served`() {
        let permits = DeliveryPermits<Int, Int>(capacity: 2, reserve: 0, maxPerHolder: 1)
        expectEqual(permits.take([0, 1, 100, 101, 200]) { ($0, $0 / 100) }, [0, 100])
        permits.release(0)
        expectEqual(permits.take([1, 100, 101, 200]) { ($0, $0 / 100) }, [200])
    }

    @Test func `of thousands of holders, only the idle ones are forgotten`() {
        let permits = DeliveryPermits<Int, Int>(capacity: 5_000, reserve: 0, maxPerHolder: 1)
        let items = permits.take((0..<5_000).map { $0 * 100 }) { ($0, $0 / 100) }
        for item in items.dropFirst() { permits.release(item) }
        expectEqual(permits.take([200, 100]) { ($0, $0 / 100) }, [100, 200])
        expectEqual(permits.take([1, 400, 300]) { ($0, $0 / 100) }, [400, 300])
    }
}
