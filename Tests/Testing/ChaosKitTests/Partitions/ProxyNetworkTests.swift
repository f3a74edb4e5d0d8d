import ChaosKit
import IORuntime
import Primitives
import TestSupport
import Testing

@Suite(.short) struct ProxyNetworkTests {
    @Test func `a one-way cut silently holds bytes and the end of the stream until it heals`()
        async throws
    {
        let environment = RealEnvironment(loopCount: 1)
        defer { environment.stop() }
        let loop = environment.loops[0]
        try await on(loop) {
            let (one, two) = (NodeID(1), NodeID(2))
            let listener = try environment.listen(on: .init(host: "127.0.0.1", port: 0), loop: loop)
            let network = ProxyNetwork(
                to: [one: listener.address, two: listener.address], environment)
            var state = NetworkState()
            try await network.apply(state)
            let deadline = loop.now + .seconds(30)
            let proxy = ProxyNetwork.address(of: listener.address, for: one)
            let dialer = try await environment.connect(to: proxy, on: loop, deadline: deadline)
            let target = try await listener.accept()

            state.cut = [.init(from: one, to: two)]
            try await network.apply(state)
            try await dialer.write([1], by: deadline)
            dialer.finishWriting()
            try await target.write([2], by: deadline)
            #expect(try await Self.nextByte(of: dialer, by: deadline) == 2)
            await #expect(throws: StreamError.deadlineExceeded) {
                try await Self.nextByte(of: target, by: loop.now + .milliseconds(100))
            }

            state = NetworkState()
            state.killed = two
            try await network.apply(state)
            #expect(try await Self.nextByte(of: target, by: deadline) == 1)
            #expect(try await Self.nextByte(of: target, by: deadline) == nil)
            await #expect(throws: StreamError.refused(proxy)) {
                try await environment.connect(to: proxy, on: loop, deadline: deadline)
            }
            await network.close()
        }
    }

    /// Returns the next byte, or `nil` at the end of the stream.
    private static func nextByte(
        of stream: any ByteStream, by deadline: Instant
    ) async throws -> UInt8? {
        var byte: UInt8 = 0
        while true {
            if let count = try withUnsafeMutableBytes(of: &byte, { try stream.readNow(into: $0) }) {
                return count == 0 ? nil : byte
            }
            try await stream.readable(by: deadline)
        }
    }
}
