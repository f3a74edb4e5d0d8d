import Cryptography
import IORuntime
import Primitives

/// A stand-in for TLS without encryption. Each side sends its identity, which the other believes.
/// It rejects the same identities as TLS would.
@Memberwise package struct PlaintextChannelSecurity: ChannelSecurity {
    /// The identity that this side sends.
    package let identity: PeerIdentity
    /// The host names for which this side's certificate would be valid.
    package private(set) var hostNames: [String] = []
    /// Whether a server accepts only nodes of its own cluster.
    package private(set) var requiresNode: Bool = false

    package func secure(
        _ stream: any ByteStream, as role: ChannelRole, deadline: Instant
    ) async throws(StreamError) -> any SecureChannel {
        do throws(StreamError) {
            let peer =
                switch role {
                case .server: try await self.handshakeAsServer(stream, deadline)
                case .client, .clientOfHost:
                    try await self.handshakeAsClient(stream, role, deadline)
                }
            return PlaintextChannel(stream, peer)
        } catch {
            stream.close()
            throw error
        }
    }

    private var hello: PlaintextHello {
        PlaintextHello(identity: self.identity, hostNames: self.hostNames)
    }

    private func handshakeAsClient(
        _ stream: any ByteStream, _ role: ChannelRole, _ deadline: Instant
    ) async throws(StreamError) -> PeerIdentity {
        try await stream.write(self.hello.encoded, by: deadline)
        let server = try await Self.receive(stream, deadline)
        switch role {
        case .client(let node):
            guard case .node(node, let cluster, _) = server.identity, self.isOwn(cluster) else {
                throw .insecure("expected node \(node), but the peer is \(server.identity)")
            }
        case .clientOfHost(let name):
            guard server.hostNames.contains(name) else {
                throw .insecure("the certificate is not valid for \(name)")
            }
        case .server:
            break
        }
        return server.identity
    }

    private func handshakeAsServer(
        _ stream: any ByteStream, _ deadline: Instant
    ) async throws(StreamError) -> PeerIdentity {
        let client = try await Self.receive(stream, deadline)
        if self.requiresNode {
            guard case .node(_, let cluster, _) = client.identity, self.isOwn(cluster) else {
                throw .insecure("\(client.identity) is not a node of this cluster")
            }
        }
        try await stream.write(self.hello.encoded, by: deadline)
        return client.identity
    }

    private func isOwn(_ cluster: ClusterID) -> Bool {
        switch self.identity {
        case .node(_, let own, _): own == cluster
        case .anonymous: true
        }
    }

    private static func receive(
        _ stream: any ByteStream, _ deadline: Instant
    ) async throws(StreamError) -> PlaintextHello {
        let prefix = try await Self.read(PlaintextHello.prefixBytes, from: stream, deadline)
        let count = try Self.parsed { () throws(FormatError) in
            try PlaintextHello.bodyBytes(prefix: prefix)
        }
        let body = try await Self.read(count, from: stream, deadline)
        return try Self.parsed { () throws(FormatError) in try PlaintextHello(body: body) }
    }

    private static func parsed<Value>(
        _ parse: () throws(FormatError) -> Value
    ) throws(StreamError) -> Value {
        do throws(FormatError) { return try parse() } catch {
            throw .insecure("invalid hello: \(error)")
        }
    }

    private static func read(
        _ count: Int, from stream: any ByteStream, _ deadline: Instant
    ) async throws(StreamError) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count {
            var part = [UInt8](repeating: 0, count: count - bytes.count)
            let result: Result<Int?, StreamError> = part.withUnsafeMutableBytes { buffer in
                do throws(StreamError) { return .success(try stream.readNow(into: buffer)) } catch {
                    return .failure(error)
                }
            }
            switch try result.get() {
            case nil: try await stream.readable(by: deadline)
            case 0?: throw .insecure("the peer closed during the handshake")
            case let arrived?: bytes += part[..<arrived]
            }
        }
        return bytes
    }
}

/// A stream whose peer has sent its identity.
package final class PlaintextChannel: SecureChannel {
    package let peer: PeerIdentity
    package var sealedRecords: (any SealedRecordTransport)? { nil }
    private let stream: any ByteStream

    init(_ stream: any ByteStream, _ peer: PeerIdentity) {
        self.stream = stream
        self.peer = peer
    }

    package func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
        try self.stream.readNow(into: buffer)
    }

    package func readable(by deadline: Instant) async throws(StreamError) {
        try await self.stream.readable(by: deadline)
    }

    package func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int {
        try self.stream.writeNow(buffers)
    }

    package func writable(by deadline: Instant) async throws(StreamError) {
        try await self.stream.writable(by: deadline)
    }

    package func move(to loop: any EventLoop) async throws(StreamError) {
        try await self.stream.move(to: loop)
    }

    package func finishWriting() { self.stream.finishWriting() }
    package func close() { self.stream.close() }
    package var remoteAddress: SocketAddress { self.stream.remoteAddress }
    package var loop: any EventLoop { self.stream.loop }
}
