import Foundation
import IORuntime
import Primitives
import Synchronization
import TestSupport
import Testing

@Suite(.short) struct StreamTests {
    @Test func `a host name that begins like a loopback address isn't one`() {
        #expect(SocketAddress(host: "127.0.0.2", port: 0).isLoopback)
        #expect(!SocketAddress(host: "127.0.0.1.example.com", port: 0).isLoopback)
    }

    /// Echoes until the end of the stream.
    private static func echo(_ stream: any ByteStream, _ environment: RealEnvironment) async {
        defer { stream.close() }
        var buffer = [UInt8](repeating: 0, count: 4096)
        do {
            while true {
                let count = try buffer.withUnsafeMutableBytes { try stream.readNow(into: $0) }
                guard let count else {
                    try await stream.readable(by: environment.soon)
                    continue
                }
                if count == 0 { return }
                try await stream.write(Array(buffer.prefix(count)), by: environment.soon)
            }
        } catch { Issue.record(error) }
    }

    @Test func `a stream that moves to another loop loses no bytes`() async throws {
        try await withEnvironment { environment in
            let (client, server) = try await connectedPair(environment)
            try await client.write([1, 2], by: environment.soon)
            // This consumes the only event that signals the second byte.
            #expect(try await server.read(1, by: environment.soon) == [1])
            try await server.move(to: environment.loops[1])
            try await on(environment.loops[1]) {
                let rest = try await server.read(1, by: environment.soon)
                try await server.write(rest, by: environment.soon)
            }
            #expect(try await client.read(1, by: environment.soon) == [2])
            client.close()
            let error = await failure(StreamError.self) {
                try await client.move(to: environment.loops[1])
            }
            #expect(error == .closed)
        }
    }

    @Test func `two loops on one port share its connections and serve all of them`()
        async throws
    {
        try await withEnvironment { environment in
            let first = try environment.listen(on: loopback, loop: environment.loops[0])
            let second = try environment.listen(on: first.address, loop: environment.loops[1])
            let accepted = Shared([0, 0])
            let servers = [first, second].enumerated().map { number, listener in
                environment.loops[number].spawn {
                    while let stream = try? await listener.accept() {
                        accepted.change { $0[number] += 1 }
                        environment.loops[number].spawn { await Self.echo(stream, environment) }
                    }
                }
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 0..<100 {
                    let loop = environment.loops[number % 2]
                    group.addTask(executorPreference: loop) {
                        let stream = try await environment.connect(
                            to: first.address, on: loop, deadline: environment.soon)
                        for round in 0..<20 {
                            let message = Array("\(number) says \(round)".utf8)
                            try await stream.write(message, by: environment.soon)
                            let answer = try await stream.read(message.count, by: environment.soon)
                            #expect(answer == message)
                        }
                        stream.close()
                    }
                }
                try await group.waitForAll()
            }
            first.close()
            second.close()
            for server in servers { await server.finished() }
            let counts = accepted.value
            #expect(counts[0] + counts[1] == 100)
            // With a fair distribution, the chance that one loop gets none is 2^-99.
            #expect(counts[0] > 0 && counts[1] > 0)
        }
    }

    @Test(arguments: ["127.0.0.1", "::1"])
    func `a stream reports its remote address and end of stream`(host: String) async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            let listener = try environment.listen(
                on: SocketAddress(host: host, port: 0), loop: loop)
            let client = try await environment.connect(
                to: listener.address, on: loop, deadline: environment.soon)
            let server = try await listener.accept()
            #expect(listener.address.host == host)
            #expect(client.remoteAddress == listener.address)
            #expect(server.remoteAddress.host == host)
            #expect(server.loop === loop)

            // The FIN arrives together with the bytes, and is seen after them.
            try await client.write([1, 2, 3], by: environment.soon)
            client.finishWriting()
            #expect(try await server.read(3, by: environment.soon) == [1, 2, 3])
            #expect(
                await failure(StreamError.self) {
                    _ = try await server.read(1, by: environment.soon)
                } == .endedEarly)
            // The other direction is open still.
            try await server.write([4], by: environment.soon)
            #expect(try await client.read(1, by: environment.soon) == [4])
        }
    }

    @Test func `an idle outgoing connection is probed within a minute`() async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            let listener = try environment.listen(on: loopback, loop: loop)
            let client = try await environment.connect(
                to: listener.address, on: loop, deadline: environment.soon)
            let server = try await listener.accept()
            defer { for stream in [client, server] { stream.close() } }
            // Field 2 is the remote address, 3 the state, and 5 the timer's kind and its ticks.
            let port = String(listener.address.port, radix: 16, uppercase: true)
            let file = try #require(FileHandle(forReadingAtPath: "/proc/net/tcp"))
            let table = String(decoding: try file.readToEnd() ?? Data(), as: UTF8.self)
            let rows: [[Substring]] = table.split(separator: "\n").map { $0.split(separator: " ") }
            let row = try #require(rows.first { $0[2].hasSuffix(":\(port)") && $0[3] == "01" })
            #expect(row[5].hasPrefix("02:"))
            #expect(try #require(Int(row[5].dropFirst(3), radix: 16)) <= 6_000)
        }
    }

    @Test func `a name is resolved`() async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            let listener = try environment.listen(on: loopback, loop: loop)
            let name = SocketAddress(host: "localhost", port: listener.address.port)
            let hosts = try await environment.hosts(
                of: name, isNode: false, on: loop, deadline: environment.soon)
            let (remote, _) = try await environment.connect(
                to: name, at: hosts, on: loop, timeout: .seconds(10)
            ) { (stream, _) async throws(StreamError) -> SocketAddress in stream.remoteAddress }
            #expect(remote == listener.address)
        }
    }

    @Test func `one user's hanging DNS lookups don't stop another's`() async throws {
        try await withEnvironment { environment in
            let loop = try #require(environment.loops[0] as? EpollLoop)
            let hang = DispatchGroup()
            hang.enter()
            defer { hang.leave() }
            var errors: [StreamError?] = []
            for user in Array(repeating: "eve", count: 200) + ["ada"] {
                let error = await failure(StreamError.self) {
                    _ = try await TenantContext(.user(user)).run {
                        try await NameLookup.addresses(
                            of: loopback, within: NameLookup.outbound, on: loop, deadline: loop.now
                        ) { _ in
                            hang.wait()
                            return []
                        }
                    }
                }
                errors.append(error)
            }
            let refused = StreamError.system(call: "getaddrinfo", errno: EAGAIN)
            #expect(errors.suffix(2) == [refused, .deadlineExceeded])
        }
    }

    @Test func `a deadline ends a wait, for reading and for writing`() async throws {
        try await withEnvironment { environment in
            let (client, server) = try await connectedPair(environment)
            let start = environment.now
            let deadline = start + .milliseconds(20)
            #expect(
                await failure(StreamError.self) { try await client.readable(by: deadline) }
                    == .deadlineExceeded)
            #expect(environment.now >= deadline)

            let bytes = [UInt8](repeating: 7, count: 64 << 20)
            #expect(
                await failure(StreamError.self) {
                    try await client.write(bytes, by: environment.now + .milliseconds(20))
                } == .deadlineExceeded)
            server.close()
        }
    }

    private static func outcome(
        _ body: () async throws -> [UInt8]
    ) async -> Result<[UInt8], StreamError> {
        do { return .success(try await body()) } catch let failure as StreamError {
            return .failure(failure)
        } catch {
            Issue.record(error)
            return .success([])
        }
    }

    @Test func `a deadline that moves forward with each message ends the wait that misses it`()
        async throws
    {
        try await withEnvironment { environment in
            let (client, server) = try await connectedPair(environment)
            for round in 0..<50 {
                let deadline = environment.now + .milliseconds(40)
                async let answer = Self.outcome { try await client.read(1, by: deadline) }
                try await environment.loops[0].sleep(for: .milliseconds(1))
                try await server.write([UInt8(round)], by: environment.soon)
                switch await answer {
                case .success(let bytes): #expect(bytes == [UInt8(round)])
                case .failure(let error):
                    // The machine stalled for 40 ms, which is not a bug in the stream. Timing out
                    // before the deadline would be.
                    #expect(error == .deadlineExceeded)
                    #expect(environment.now >= deadline)
                    let late = try await client.read(1, by: environment.soon)
                    #expect(late == [UInt8(round)])
                }
            }
            let deadline = environment.now + .milliseconds(40)
            #expect(
                await failure(StreamError.self) { _ = try await client.read(1, by: deadline) }
                    == .deadlineExceeded)
            #expect(environment.now >= deadline)
            server.close()
        }
    }

    @Test func `close wakes waiters, and every later call throws`() async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            let (client, server) = try await connectedPair(environment)
            let listener = try environment.listen(on: loopback, loop: loop)
            async let reader = failure(StreamError.self) {
                try await client.readable(by: environment.soon)
            }
            async let acceptor = failure(StreamError.self) { _ = try await listener.accept() }
            try await loop.sleep(for: .milliseconds(1))
            client.close()
            client.close()
            listener.close()
            let errors = await [reader, acceptor]
            #expect(errors == [.closed, .closed])
            #expect(
                await failure(StreamError.self) { _ = try client.writeNow([]) } == .closed)
            server.close()
        }
    }

    @Test func `pending events of closed streams are dropped`() async throws {
        try await withEnvironment(loopCount: 1) { environment in
            for _ in 0..<50 {
                var pairs: [(client: any ByteStream, server: any ByteStream)] = []
                for _ in 0..<8 { pairs.append(try await connectedPair(environment)) }
                let clients = pairs.map(\.client)
                // All streams become readable in one turn. The first task closes them all, and new
                // streams reuse their cells and descriptor numbers.
                let readers = clients.map { client in
                    environment.loops[0].spawn {
                        guard (try? await client.readable(by: environment.soon)) != nil else {
                            return
                        }
                        for other in clients { other.close() }
                    }
                }
                try await environment.loops[0].sleep(for: .zero)
                for pair in pairs { _ = try await pair.server.write([1], by: environment.soon) }
                for reader in readers { await reader.finished() }
                let next = try await connectedPair(environment)
                try await next.client.write([9], by: environment.soon)
                #expect(try await next.server.read(1, by: environment.soon) == [9])
            }
        }
    }

    @Test(.full) func `a slow reader gets all of a large write, in order`() async throws {
        try await withEnvironment { environment in
            let (client, server) = try await connectedPair(environment)
            // Several times what the two sockets' buffers hold.
            let bytes = (0..<8 << 20).map { UInt8(truncatingIfNeeded: $0 / 251 ^ $0) }
            let sender = environment.loops[0].spawn {
                do { try await client.write(bytes, by: environment.soon) } catch {
                    Issue.record(error)
                }
                client.finishWriting()
            }
            var position = 0
            var wrongPieces = 0
            var buffer = [UInt8](repeating: 0, count: 300_000)
            while true {
                let count = try buffer.withUnsafeMutableBytes { try server.readNow(into: $0) }
                guard let count else {
                    try await server.readable(by: environment.soon)
                    continue
                }
                if count == 0 { break }
                let expected = bytes[position...].prefix(count)
                if !expected.elementsEqual(buffer.prefix(count)) { wrongPieces += 1 }
                position += count
                if position % 7 == 0 {
                    try await environment.loops[0].sleep(for: .microseconds(200))
                }
            }
            await sender.finished()
            #expect(position == bytes.count)
            #expect(wrongPieces == 0)
        }
    }

    @Test func `many buffers are sent in order, in as many calls as it takes`() async throws {
        try await withEnvironment { environment in
            let (client, server) = try await connectedPair(environment)
            let bytes = (0..<3000).map { UInt8(truncatingIfNeeded: $0) }
            var written = 0
            while written < bytes.count {
                let taken = try bytes.withUnsafeBytes { all in
                    try client.writeNow(
                        (written..<bytes.count).map {
                            UnsafeRawBufferPointer(rebasing: all[$0..<$0 + 1])
                        })
                }
                written += taken
                if taken == 0 { try await client.writable(by: environment.soon) }
            }
            #expect(try await server.read(bytes.count, by: environment.soon) == bytes)
        }
    }

    @Test func `a stream that is always ready does not starve others`() async throws {
        try await withEnvironment(loopCount: 2) { environment in
            let (client, server) = try await connectedPair(environment)
            let isDone = Shared(false)
            // One pair of streams on one loop could write and read indefinitely without waiting.
            let busy = environment.loops[0].spawn {
                var buffer = [UInt8](repeating: 0, count: 64 << 10)
                do {
                    while !isDone.value {
                        let sent = try buffer.withUnsafeBytes { try client.writeNow([$0]) }
                        if sent == 0 { try await client.writable(by: environment.soon) }
                        let got = try buffer.withUnsafeMutableBytes {
                            try server.readNow(into: $0)
                        }
                        if got == nil { try await server.readable(by: environment.soon) }
                    }
                } catch { Issue.record(error) }
            }
            for _ in 0..<20 { try await environment.loops[0].sleep(for: .microseconds(100)) }
            isDone.change { $0 = true }
            await busy.finished()
        }
    }

    @Test func `connecting to a closed port is refused`() async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            // Hold the port on one loopback address, so that no other test, nor a child process
            // between fork and exec, can have it on another.
            let holder = try environment.listen(on: loopback, loop: loop)
            defer { holder.close() }
            let address = SocketAddress(host: "127.86.1.9", port: holder.address.port)
            #expect(
                await failure(StreamError.self) {
                    _ = try await environment.connect(
                        to: address, on: loop, deadline: environment.soon)
                } == .refused(address))
        }
    }

    @Test func `an address with another listener is in use`() async throws {
        try await withEnvironment { environment in
            let loop = environment.loops[0]
            // Use an address unique to this test. On a shared one, another test could take the port
            // as soon as it is free.
            let listener = try environment.listen(
                on: SocketAddress(host: "127.86.1.10", port: 0), loop: loop)
            let joined = try environment.listen(on: listener.address, loop: environment.loops[1])
            let stranger = RealEnvironment(loopCount: 1)
            defer { stranger.stop() }
            #expect(
                await failure(StreamError.self) {
                    _ = try stranger.listen(on: listener.address, loop: stranger.loops[0])
                } == .addressInUse(listener.address))
            listener.close()
            joined.close()
            // A child process of another test holds copies of all sockets until it calls exec.
            let deadline = environment.soon
            while true {
                do throws(StreamError) {
                    return try environment.listen(on: listener.address, loop: loop).close()
                } catch {
                    guard error == .addressInUse(listener.address), environment.now < deadline
                    else { throw error }
                }
                try await loop.sleep(for: .milliseconds(1))
            }
        }
    }

    @Test func `a peer that closes with unread bytes resets the stream permanently`() async throws {
        try await withEnvironment { environment in
            let (client, server) = try await connectedPair(environment)
            try await client.write([1], by: environment.soon)
            try await server.readable(by: environment.soon)
            server.close()
            for _ in 0..<2 {
                #expect(
                    await failure(StreamError.self) {
                        _ = try await client.read(1, by: environment.soon)
                    } == .reset)
            }
            #expect(
                await failure(StreamError.self) {
                    try await client.write([1], by: environment.soon)
                } == .reset)
        }
    }

    @Test func `an environment that stops leaves no socket open`() async throws {
        try await withEnvironment { environment in
            let stopping = RealEnvironment(loopCount: 1)
            let loop = stopping.loops[0]
            let listener = try stopping.listen(on: loopback, loop: loop)
            let accepting = Shared(0)
            loop.spawn {
                var streams: [any ByteStream] = []
                while let stream = try? await listener.accept() {
                    streams.append(stream)
                    accepting.change { $0 = streams.count }
                }
            }
            let client = try await environment.connect(
                to: listener.address, on: environment.loops[0], deadline: environment.soon)
            while accepting.value == 0 {
                try await environment.loops[0].sleep(for: .milliseconds(1))
            }
            stopping.stop()
            #expect(
                await failure(StreamError.self) {
                    _ = try await client.read(1, by: environment.soon)
                } == .endedEarly)
        }
    }

    @Test func `a connect that never completes times out`() async throws {
        try await withEnvironment { environment in
            // TEST-NET-1 (RFC 5737) has no hosts. A machine without a route to it, or with a
            // firewall, may fail immediately instead.
            let address = SocketAddress(host: "192.0.2.1", port: 9)
            let deadline = environment.now + .milliseconds(30)
            let thrown = await failure(StreamError.self) {
                _ = try await environment.connect(
                    to: address, on: environment.loops[0], deadline: deadline)
            }
            if thrown == .deadlineExceeded { #expect(environment.now >= deadline) }
            #expect(thrown != nil && thrown != .closed)
        }
    }
}
