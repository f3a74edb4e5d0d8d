import Cryptography
import IORuntime
import Primitives
import Wire

/// One request and its response on an `Applicant`'s connection. Each is preceded by its length.
enum EnrollmentExchange {
    static let requestLimitBytes = 16 << 10
    /// Enough for a `node.conf` with thousands of peers.
    static let responseLimitBytes = 1 << 20
    static let timeout: Duration = .seconds(5)

    /// Sends a request to a node. Call it on the environment's first loop.
    static func send(
        _ request: EnrollmentRequest, to contact: JoinToken.Contact, security: TLSChannelSecurity,
        in environment: any Environment
    ) async throws(EnrollmentError) -> Credentials {
        try await Self.send(request, to: contact.node, at: contact.address, security, environment)
    }

    /// - Parameter node: `nil` accepts any node of the cluster.
    static func send(
        _ request: EnrollmentRequest, to node: NodeID?, at address: SocketAddress,
        _ security: TLSChannelSecurity, _ environment: any Environment
    ) async throws(EnrollmentError) -> Credentials {
        let name = node.map { "node \($0)" } ?? "the node"
        let loop = environment.loops[0]
        let response: EnrollmentResponse
        let roles: NodeRoles
        do {
            let hosts = try await environment.hosts(
                of: address, isNode: true, on: loop, deadline: loop.now + NameCache.lookupTimeout)
            let (channel, deadline) = try await environment.connect(
                to: address, at: hosts, on: loop, timeout: Self.timeout
            ) { (stream, limit) async throws(StreamError) -> any SecureChannel in
                try await security.apply(to: node, over: stream, deadline: limit)
            }
            defer { channel.close() }
            roles = channel.peer.roles
            try await Self.write(request, to: channel, by: deadline)
            response = try await Self.read(from: channel, Self.responseLimitBytes, by: deadline)
        } catch { throw .unavailable("\(name) at \(address): \(error)") }
        let credentials = try response.result.get()
        // Unlike a certificate, a master key carries no proof of where it is from.
        guard credentials.masterKeys == nil || roles.isEmpty || roles.contains(.meta) else {
            throw .refused("\(name) sent master keys, but is not a meta node")
        }
        return credentials
    }

    /// Answers the request on a connection, and closes it.
    static func serve(
        _ channel: any SecureChannel, _ answer: (EnrollmentRequest) async -> any WireMessage
    ) async {
        defer { channel.close() }
        let deadline = channel.loop.now + Self.timeout
        do {
            let request: EnrollmentRequest = try await Self.read(
                from: channel, Self.requestLimitBytes, by: deadline)
            try await Self.write(await answer(request), to: channel, by: deadline)
            // Closing now would discard unsent bytes, so wait for the client to close.
            _ = try await Self.read(1, from: channel, by: deadline)
        } catch {
            // The client reports its own failures.
        }
    }

    static func write(
        _ message: any WireMessage, to channel: any SecureChannel, by deadline: Instant
    ) async throws(StreamError) {
        let bytes = message.encoded
        var writer = ByteWriter()
        writer.writeBigEndian(UInt32(clamping: bytes.count))
        try await channel.write(writer.bytes + bytes, by: deadline)
    }

    static func read<Message: WireMessage>(
        from channel: any SecureChannel, _ limitBytes: Int, by deadline: Instant
    ) async throws(StreamError) -> Message {
        let count = try await Self.read(4, from: channel, by: deadline)
            .reduce(0) { $0 << 8 | Int($1) }
        guard count <= limitBytes else { throw .insecure("the message is too large") }
        let bytes = try await Self.read(count, from: channel, by: deadline)
        do { return try Message(decoding: bytes) } catch {
            throw .insecure("malformed message: \(error)")
        }
    }

    private static func read(
        _ count: Int, from channel: any SecureChannel, by deadline: Instant
    ) async throws(StreamError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        var filled = 0
        while filled < count {
            let result = bytes.withUnsafeMutableBytes { buffer in
                Result { () throws(StreamError) -> Int? in
                    try channel.readNow(into: .init(rebasing: buffer[filled...]))
                }
            }
            switch try result.get() {
            case nil: try await channel.readable(by: deadline)
            case 0?: throw .endedEarly
            case let arrived?: filled += arrived
            }
        }
        return bytes
    }
}
