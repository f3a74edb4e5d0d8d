import Cryptography
import Foundation
import IORuntime
import MemoryIO
import Primitives
import Testing

/// Two clusters and their certificate authorities, created once.
struct TLSFixture {
    let cluster: ClusterID
    let authority: CertificateAuthority

    /// OpenSSL validates HTTPS certificates against the real clock, so they must be valid now.
    init(clusterByte: UInt8) throws {
        self.cluster = try #require(ClusterID(bytes: [UInt8](repeating: clusterByte, count: 16)))
        self.authority = try CertificateAuthority.create(cluster: self.cluster, now: Self.today)
    }

    static let today = Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1000))

    func node(
        _ number: UInt32, roles: NodeRoles = [], at time: Timestamp = today
    ) throws -> CertifiedKey {
        try self.authority.issue(node: NodeID(number), roles: roles, now: time)
    }

    func peers(
        _ number: UInt32, revoked: Set<NodeID> = []
    ) throws -> TLSChannelSecurity {
        try self.peers(identity: self.node(number), revoked: revoked)
    }

    func peers(
        identity: CertifiedKey, revoked: Set<NodeID> = [], at time: Timestamp = today,
        replacing former: CertifiedKey? = nil
    ) throws -> TLSChannelSecurity {
        try TLSChannelSecurity.peers(
            identity: identity, authority: self.authority.pem.certificatePEM,
            cluster: self.cluster,
            replacing: former.map { try CertificateChain(pem: $0.certificatePEM) },
            now: { time }, isRevoked: { revoked.contains($0) })
    }
}

/// A result that a task leaves for the test. `@unchecked Sendable`: one thread runs both.
final class Box<Value>: @unchecked Sendable {
    var value: Value
    init(_ value: Value) { self.value = value }
}

/// The results of a handshake on both sides.
struct Handshake {
    let loop: MemoryLoop
    let streams: (client: MemoryStream, server: MemoryStream)
    let client: Result<any SecureChannel, StreamError>
    let server: Result<any SecureChannel, StreamError>

    init(
        _ clientSecurity: TLSChannelSecurity, as role: ChannelRole,
        with serverSecurity: TLSChannelSecurity, capacity: Int = 65_536,
        prepare: (MemoryStream, MemoryStream) -> Void = { _, _ in }
    ) {
        let loop = MemoryLoop()
        let streams = MemoryStream.pair(loop, capacity: capacity)
        prepare(streams.client, streams.server)
        let client = Box<Result<any SecureChannel, StreamError>?>(nil)
        let server = Box<Result<any SecureChannel, StreamError>?>(nil)
        try? loop.run {
            let accepting = loop.spawn {
                server.value = await Self.secure(streams.server, as: .server, serverSecurity)
            }
            client.value = await Self.secure(streams.client, as: role, clientSecurity)
            await accepting.finished()
        }
        self.loop = loop
        self.streams = streams
        self.client = client.value ?? .failure(.deadlineExceeded)
        self.server = server.value ?? .failure(.deadlineExceeded)
    }

    static func secure(
        _ stream: any ByteStream, as role: ChannelRole, _ security: TLSChannelSecurity
    ) async -> Result<any SecureChannel, StreamError> {
        do throws(StreamError) {
            let deadline = stream.loop.now + .seconds(5)
            return .success(try await security.secure(stream, as: role, deadline: deadline))
        } catch { return .failure(error) }
    }

    var clientError: StreamError? {
        if case .failure(let error) = self.client { error } else { nil }
    }

    var serverError: StreamError? {
        if case .failure(let error) = self.server { error } else { nil }
    }

    /// Both sides' errors as text.
    var reasons: String {
        "\(String(describing: self.clientError)) / \(String(describing: self.serverError))"
    }
}

extension ByteStream {
    /// Reads until the end, or until `limit` bytes are there.
    func readAll(limit: Int = .max, by deadline: Instant) async throws(StreamError) -> [UInt8] {
        var all: [UInt8] = []
        while all.count < limit {
            guard let piece = try self.readPiece() else {
                try await self.readable(by: deadline)
                continue
            }
            if piece.isEmpty { return all }
            all += piece
        }
        return all
    }

    private func readPiece() throws(StreamError) -> [UInt8]? {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 10_000, alignment: 1)
        defer { buffer.deallocate() }
        return try self.readNow(into: buffer).map { Array(buffer[..<$0]) }
    }

    /// Writes pieces of `size` bytes each in one call.
    func writeNow(_ bytes: [UInt8], inPiecesOf size: Int) throws(StreamError) -> Int {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: bytes.count, alignment: 1)
        defer { buffer.deallocate() }
        buffer.copyBytes(from: bytes)
        return try self.writeNow(
            stride(from: 0, to: bytes.count, by: size).map {
                UnsafeRawBufferPointer(rebasing: buffer[$0..<min($0 + size, bytes.count)])
            })
    }
}
