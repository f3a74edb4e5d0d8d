import Cryptography
import IORuntime
import Primitives
import Testing

@Suite struct GuessLimitTests {
    @Test func `guesses for many other names don't clear a delay`() {
        var delays = GuessThrottle<Int>(maxSources: 10)
        let now = Instant(nanoseconds: 0)
        for _ in 0..<5 { delays.failed(0, now: now) }
        for other in 1...100 { delays.failed(other, now: now) }
        #expect(delays.wait(for: 0, free: 5, now: now) == .seconds(1))
        #expect(delays.wait(for: 1, free: 1, now: now) == nil)
    }

    @Test(arguments: [
        ("192.0.2.1", "192.0.2.1"), ("::ffff:192.0.2.1", "::ffff:192.0.2.1"),
        ("2001:db8:1:2:3:4:5:6", "2001:db8:1:2::/64"), ("2001:db8::7", "2001:db8:0:0::/64"),
        ("2001::2:3:4:5:6", "2001:0:0:2::/64"), ("2001:db8:1:2::", "2001:db8:1:2::/64"),
    ])
    func `an IPv6 network counts as one client`(host: String, network: String) {
        #expect(ClientNetwork(host).text == network)
    }
}
