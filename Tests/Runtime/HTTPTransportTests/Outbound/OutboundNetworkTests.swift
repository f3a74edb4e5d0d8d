import HTTPTransport
import IORuntime
import Primitives
import Testing

struct OutboundNetworkTests {
    @Test func `no call is allowed while the lookup of a node's name is refused`() async {
        let environment = MemoryEnvironment()
        let client = OutboundClient(
            OutboundNetwork(), policy: OutboundPolicy(nodeHosts: ["refused.example"]),
            in: environment, loop: environment.loops[0])
        let server = SocketAddress(host: "93.184.216.34", port: 9101)
        for _ in 1...2 {
            await #expect(throws: OutboundError.timedOut(server)) {
                try await client.addresses(of: server, deadline: environment.now + .seconds(5))
            }
        }
    }
}
