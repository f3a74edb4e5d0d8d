import Catalog
import IORuntime
import Primitives

/// A client of ClamAV's daemon. It uses one connection for each `INSTREAM` command (clamd(8)).
struct Clamd: Sendable {
    /// The scanner didn't answer, or answered with an error.
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    private static let connectTimeout: Duration = .seconds(5)
    private static let maxReplyBytes = 1_024
    /// Each piece is copied once, behind its length.
    private static let maxPieceBytes = 256 << 10

    /// `HOST:PORT`, or the path of a Unix socket.
    let address: String
    let environment: any Environment
    let loop: any EventLoop

    /// Sends content, and returns clamd's answer without `stream: `.
    ///
    /// - Parameters:
    ///   - timeout: How long clamd may take to accept each piece, and then to answer.
    ///   - next: Returns more of the content, or `nil` at its end.
    /// - Throws: `Failure`, or the error of `next`.
    func scan(timeout: Duration, next: () async throws -> ArraySlice<UInt8>?) async throws -> String
    {
        let stream = try await self.connect()
        defer { stream.close() }
        var isWhole = await self.send(Array("zINSTREAM\0".utf8), to: stream, timeout)
        while isWhole, var rest = try await next() {
            while isWhole, !rest.isEmpty {
                let piece = rest.prefix(Self.maxPieceBytes)
                rest = rest.dropFirst(piece.count)
                let length = [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: piece.count >> $0) }
                isWhole = await self.send(length + piece, to: stream, timeout)
            }
        }
        if isWhole { isWhole = await self.send([0, 0, 0, 0], to: stream, timeout) }
        // Beyond `StreamMaxLength`, clamd answers and closes the connection. The write then fails,
        // but the answer can still be read.
        let reply = try await self.reply(
            from: stream, by: self.loop.now + (isWhole ? timeout : Self.connectTimeout))
        guard isWhole || reply != "OK" else { throw Failure(description: "it answered too early") }
        return reply
    }

    /// Returns what an answer says about the content.
    ///
    /// - Throws: `Failure` for an error, or anything unknown.
    static func verdict(of reply: String) throws -> ScanVerdict {
        if reply == "OK" { return .clean }
        let isAlert = reply.hasByteSuffix(" FOUND")
        if reply.utf8.starts(with: "INSTREAM size limit exceeded".utf8)
            || (isAlert && reply.utf8.starts(with: "Heuristics.Limits.Exceeded".utf8))
        {
            return .notScanned(.tooLarge)
        }
        guard isAlert else { throw Failure(description: "it answered “\(reply)”") }
        if reply.utf8.starts(with: "Heuristics.Encrypted".utf8) { return .notScanned(.encrypted) }
        let name = String(reply.dropLast(" FOUND".count).prefix(ScanVerdict.maxSignatureBytes))
        return .infected(signature: name.isEmpty ? "unknown" : name)
    }

    private func connect() async throws -> any ByteStream {
        let deadline = self.loop.now + Self.connectTimeout
        do {
            guard self.address.utf8.first != UInt8(ascii: "/"),
                let tcp = SocketAddress(self.address)
            else {
                return try await self.environment.connect(toSocket: self.address, on: self.loop)
            }
            let hosts = try await self.environment.resolveConfigured(
                tcp.host, on: self.loop, deadline: deadline)
            return try await self.environment.connect(
                to: tcp, at: hosts, on: self.loop, timeout: Self.connectTimeout
            ) { (stream: any ByteStream, _: Instant) async throws(StreamError) -> any ByteStream in
                stream
            }.channel
        } catch { throw Failure(description: "\(error)") }
    }

    private func send(_ bytes: [UInt8], to stream: any ByteStream, _ timeout: Duration) async
        -> Bool
    {
        do {
            try await stream.write(bytes, by: self.loop.now + timeout)
            return true
        } catch { return false }
    }

    /// Reads up to a zero byte. What isn't printable ASCII is replaced, since users get to see it.
    private func reply(from stream: any ByteStream, by deadline: Instant) async throws -> String {
        var (reply, buffer) = ([UInt8](), [UInt8](repeating: 0, count: Self.maxReplyBytes))
        do {
            while !reply.contains(0) {
                guard reply.count < Self.maxReplyBytes else {
                    throw Failure(description: "its answer is too long")
                }
                guard
                    let count = try buffer.withUnsafeMutableBytes({ try stream.readNow(into: $0) })
                else {
                    try await stream.readable(by: deadline)
                    continue
                }
                guard count > 0 else { throw StreamError.endedEarly }
                reply += buffer.prefix(count)
            }
        } catch { throw Failure(description: "\(error)") }
        let prefix = Array("stream: ".utf8)
        let text = reply.prefix { $0 != 0 }.dropFirst(reply.starts(with: prefix) ? prefix.count : 0)
        return String(repairing: text.map { (0x20..<0x7f).contains($0) ? $0 : UInt8(ascii: "?") })
    }
}
