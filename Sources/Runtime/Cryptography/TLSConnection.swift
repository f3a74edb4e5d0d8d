internal import COpenSSL
internal import COpenSSLShim
internal import IORuntime
internal import Primitives

/// The OpenSSL state of one connection. It reads ciphertext from the stream on demand, writes
/// ciphertext to a buffer, and never waits. `@unchecked Sendable`: one channel owns it, on the
/// stream's loop, and waits while another thread runs a step of the handshake.
///
/// The thread's error queue is cleared before each call and read right after it, so that errors
/// don't leak between connections.
///
/// Between nodes, *sealed records* travel between the TLS records: payloads that are already
/// encrypted, and that bypass OpenSSL (see `SealedRecordTransport`). OpenSSL would fail on one as a
/// malformed record, so `pull` gives it only the bytes before it, and `readSealed` takes the rest.
final class TLSConnection: @unchecked Sendable {
    /// The size of the ciphertext buffer, enough to send eight full records at once.
    static let outputCapacityBytes = 140 << 10
    /// Space reserved for protocol messages and record overhead (RFC 8446 §5.2: 5 bytes of header,
    /// 1 of type, 16 of tag).
    private static let outputReserveBytes = 512
    /// The maximum plaintext in a record (RFC 8446 §5.1).
    private static let recordLimitBytes = 16_384
    /// A write waits for space rather than split off a record smaller than this.
    private static let minRecordBytes = 4_096

    enum Outcome {
        case bytes(Int)
        /// More ciphertext is needed, and none is available. `inputError` is set if none will come.
        case needsInput
        /// The peer sent close_notify.
        case ended
        case failed(StreamError)
    }

    private let ssl: OpaquePointer
    private let buffers: UnsafeMutablePointer<holdfast_tls_buffers>
    // Retained so that they outlive `ssl`.
    private let context: TLSContext
    private var check: PeerVerifier?
    private let stream: any ByteStream
    /// The error that ended the stream's input.
    private(set) var inputError: StreamError?
    /// The state of sealed records, or `nil` for HTTPS, which has none.
    private var sealed: SealedTraffic?
    /// Ciphertext that was read for a step on another thread, which must not touch the stream.
    private var prefetched: ArraySlice<UInt8> = []
    /// Whether OpenSSL may read from the stream, which it may not on another thread.
    private var mayRead = true

    /// Creates a connection. `carriesSealed` enables sealed records between the TLS records.
    init(
        _ context: TLSContext, over stream: any ByteStream, carriesSealed: Bool
    ) throws(StreamError) {
        OpenSSLRandom.reseed()
        OpenSSLErrors.clear()
        guard let ssl = SSL_new(context.pointer) else { throw Self.error(of: nil) }
        self.context = context
        self.stream = stream
        self.sealed = carriesSealed ? SealedTraffic() : nil
        self.ssl = ssl
        self.buffers = .allocate(capacity: 1)
        self.buffers.initialize(to: holdfast_tls_buffers())
        // Unretained is safe: the callback runs only during this object's own OpenSSL calls.
        self.buffers.pointee.source = Unmanaged.passUnretained(self).toOpaque()
        self.buffers.pointee.pull = { source, bytes, count in
            guard let source, let bytes else { return 0 }
            let connection = Unmanaged<TLSConnection>.fromOpaque(source).takeUnretainedValue()
            return connection.pull(into: UnsafeMutableRawBufferPointer(start: bytes, count: count))
        }
        guard let bio = holdfast_tls_bio(self.buffers) else { throw Self.error(of: nil) }
        SSL_set_bio(ssl, bio, bio)
        if context.isServer { SSL_set_accept_state(ssl) } else { SSL_set_connect_state(ssl) }
    }

    deinit {
        SSL_free(self.ssl)
        self.buffers.pointee.out?.deallocate()
        self.buffers.deallocate()
    }

    func use(_ check: PeerVerifier) {
        self.check = check
        check.attach(to: self.ssl)
    }

    /// Requires the peer's certificate to be valid for this host name or IP address.
    func expect(host: String) throws(StreamError) {
        let parameters = SSL_get0_param(self.ssl)
        if X509_VERIFY_PARAM_set1_ip_asc(parameters, host) == 1 { return }
        OpenSSLErrors.clear()
        X509_VERIFY_PARAM_set_hostflags(parameters, UInt32(X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS))
        guard X509_VERIFY_PARAM_set1_host(parameters, host, host.utf8.count) == 1,
            holdfast_ssl_set_server_name(self.ssl, host) == 1
        else {
            OpenSSLErrors.clear()
            throw .insecure("\"\(host)\" is not a valid host name")
        }
    }

    /// Sends a server name (SNI) that the peer's certificate need not have.
    func request(serverName: String) throws(StreamError) {
        guard holdfast_ssl_set_server_name(self.ssl, serverName) == 1 else {
            throw Self.error(of: nil)
        }
    }

    var isServer: Bool { self.context.isServer }
    var usesHTTP2: Bool { holdfast_ssl_uses_http2(self.ssl) == 1 }

    // MARK: Plaintext

    /// Advances the handshake. Returns `.bytes` when it is complete.
    func handshake(mayRead: Bool = true) -> Outcome {
        self.mayRead = mayRead
        defer { self.mayRead = true }
        self.allocateOutput()
        OpenSSLErrors.clear()
        let result = SSL_do_handshake(self.ssl)
        guard result == 1 else { return self.outcome(of: result) }
        if self.sealed != nil, !self.exportSecrets() { return .failed(Self.error(of: nil)) }
        return .bytes(0)
    }

    /// Returns keying material of the completed handshake (RFC 8446 §7.5).
    func export(_ label: String, sizeBytes: Int) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: sizeBytes)
        let done = SSL_export_keying_material(
            self.ssl, &bytes, sizeBytes, label, label.utf8.count, nil, 0, 0)
        return done == 1 ? bytes : nil
    }

    /// Exports a secret for each direction's sealed records (RFC 8446 §7.5). The label is part of
    /// the protocol and must never change.
    private func exportSecrets() -> Bool {
        let size = SealedRecordTags.secretSizeBytes
        let label = "EXPERIMENTAL holdfast sealed records"
        guard let secrets = self.export(label, sizeBytes: 2 * size) else { return false }
        let (ofClient, ofServer) = (
            SealedRecordTags(secret: secrets[..<size]), SealedRecordTags(secret: secrets[size...])
        )
        self.sealed?.sent = self.context.isServer ? ofServer : ofClient
        self.sealed?.received = self.context.isServer ? ofClient : ofServer
        return true
    }

    /// Decrypts available data, at most one record.
    func decode(into buffer: UnsafeMutableRawBufferPointer) -> Outcome {
        // Reading may produce output, such as the response to a KeyUpdate.
        self.allocateOutput()
        OpenSSLErrors.clear()
        var count = 0
        let result = SSL_read_ex(self.ssl, buffer.baseAddress, buffer.count, &count)
        return result == 1 ? .bytes(count) : self.outcome(of: result)
    }

    /// Whether `encode` can accept bytes.
    var hasSpace: Bool { self.freeBytes >= Self.minRecordBytes }

    /// Encrypts bytes at the cursor into one record. Returns `.bytes(0)` if the buffer is full.
    func encode(_ cursor: inout GatheringCursor) -> Outcome {
        self.allocateOutput()
        let limit = min(self.freeBytes, Self.recordLimitBytes)
        guard limit >= min(cursor.remaining, Self.minRecordBytes) else { return .bytes(0) }
        OpenSSLErrors.clear()
        var count = 0
        let result = cursor.withBytes(limit: limit) {
            SSL_write_ex(self.ssl, $0.baseAddress, $0.count, &count)
        }
        guard result == 1 else { return self.outcome(of: result) }
        cursor.advance(by: count)
        return .bytes(count)
    }

    /// Queues a close_notify alert (RFC 8446 §6.1).
    func encodeEnd() {
        self.allocateOutput()
        OpenSSLErrors.clear()
        SSL_shutdown(self.ssl)
        OpenSSLErrors.clear()
    }

    // MARK: Ciphertext

    /// Reads input for `handshake(mayRead: false)`, and returns whether there is any.
    func prefetch() -> Bool {
        withUnsafeTemporaryAllocation(byteCount: Self.minRecordBytes, alignment: 1) {
            let count = self.takeArrived(into: $0)
            self.prefetched = ArraySlice($0[..<count])
            return count > 0
        }
    }

    /// Reads ciphertext for OpenSSL. Returns 0 if none is available or the input has ended.
    private func pull(into destination: UnsafeMutableRawBufferPointer) -> Int {
        guard let limit = self.sealed?.readLimitBytes else {
            return self.takeArrived(into: destination)
        }
        if self.isSealedNext { return 0 }
        let count = self.takeArrived(
            into: UnsafeMutableRawBufferPointer(
                rebasing: destination[..<min(limit, destination.count)]))
        return self.sealed?.pass(UnsafeRawBufferPointer(rebasing: destination[..<count])) ?? count
    }

    /// Reads raw bytes from the stream. Returns 0 if none are available or the input has ended.
    private func takeArrived(into destination: UnsafeMutableRawBufferPointer) -> Int {
        if let count = self.sealed?.takeHeld(into: destination), count > 0 { return count }
        if !self.prefetched.isEmpty {
            let count = min(destination.count, self.prefetched.count)
            destination.copyBytes(from: self.prefetched.prefix(count))
            self.prefetched = count < self.prefetched.count ? self.prefetched.dropFirst(count) : []
            return count
        }
        guard self.mayRead, self.inputError == nil else { return 0 }
        do throws(StreamError) {
            guard let count = try self.stream.readNow(into: destination) else { return 0 }
            // An end of stream without close_notify may be a truncation attack.
            if count == 0 { self.inputError = .endedEarly }
            return count
        } catch {
            self.inputError = error
            return 0
        }
    }

    /// The ciphertext that has not been sent yet.
    var output: UnsafeRawBufferPointer {
        let buffers = self.buffers.pointee
        guard let start = buffers.out else { return UnsafeRawBufferPointer(start: nil, count: 0) }
        return UnsafeRawBufferPointer(
            start: start + buffers.out_start, count: buffers.out_end - buffers.out_start)
    }

    func sent(_ count: Int) {
        self.buffers.pointee.out_start += count
        if self.buffers.pointee.out_start == self.buffers.pointee.out_end {
            self.buffers.pointee.out_start = 0
            self.buffers.pointee.out_end = 0
        }
    }

    /// Frees empty buffers, as OpenSSL does with its own, so that an idle connection needs little
    /// more memory than its keys.
    func releaseIdleBuffers() {
        self.sealed?.releaseHeld()
        if self.output.isEmpty {
            self.buffers.pointee.out?.deallocate()
            self.buffers.pointee.out = nil
            self.buffers.pointee.out_capacity = 0
        }
    }

    private var freeBytes: Int {
        guard self.buffers.pointee.out != nil else {
            return Self.outputCapacityBytes - Self.outputReserveBytes
        }
        return Self.outputCapacityBytes - self.buffers.pointee.out_end - Self.outputReserveBytes
    }

    private func allocateOutput() {
        guard self.buffers.pointee.out == nil else { return }
        self.buffers.pointee.out = .allocate(capacity: Self.outputCapacityBytes)
        self.buffers.pointee.out_capacity = Self.outputCapacityBytes
    }

    // MARK: Sealed records

    /// Whether the next input is a sealed record.
    var isSealedNext: Bool { self.sealed?.isNext ?? false }

    /// Implements `SealedRecordTransport.readSealedNow`.
    func readSealed(
        into payload: UnsafeMutableRawBufferPointer, from filled: Int, isAuthenticated: Bool
    ) -> Outcome {
        if !self.isSealedNext {
            // TLS protocol messages may precede the record.
            let outcome = withUnsafeTemporaryAllocation(byteCount: 1, alignment: 1) {
                self.decode(into: $0)
            }
            switch outcome {
            case .needsInput: guard self.isSealedNext else { return .needsInput }
            case .bytes: return .failed(.insecure("missing sealed record"))
            case .ended, .failed: return outcome
            }
        }
        while let missing = self.sealed?.missingOfHead, missing > 0 {
            let count = withUnsafeTemporaryAllocation(byteCount: missing, alignment: 1) {
                destination in
                let count = self.takeArrived(into: destination)
                self.sealed?.head += destination[..<count]
                return count
            }
            if count == 0 { return .needsInput }
        }
        guard self.sealed?.payloadBytes == payload.count else {
            return .failed(.insecure("sealed record has the wrong length"))
        }
        let count = self.takeArrived(
            into: UnsafeMutableRawBufferPointer(rebasing: payload[filled...]))
        if count == 0 { return .needsInput }
        if filled + count == payload.count {
            let whole = UnsafeRawBufferPointer(payload)
            guard self.sealed?.end(whole, isAuthenticated: isAuthenticated) == true else {
                return .failed(.insecure("sealed record failed authentication"))
            }
        }
        return .bytes(count)
    }

    /// Encrypts `plain`, and returns it with the record for `payload`, which must be sent next.
    ///
    /// - Precondition: The output buffer is empty.
    func seal(
        _ payload: ArraySlice<UInt8>, after plain: ArraySlice<UInt8>, isAuthenticated: Bool
    ) -> UnsentRecord {
        plain.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
            var cursor = GatheringCursor([bytes])
            while cursor.remaining > 0 {
                guard case .bytes(1...) = self.encode(&cursor) else {
                    brokenInvariant("a TLS 1.3 write into free buffer space must succeed")
                }
            }
        }
        let head = payload.withUnsafeBytes {
            self.sealed?.makeHead(of: $0, isAuthenticated: isAuthenticated)
        }
        guard let head else { brokenInvariant("only peer connections carry sealed records") }
        let bytes = [UInt8](self.output) + head
        self.sent(self.output.count)
        return UnsentRecord(head: bytes[...], payload: payload)
    }

    // MARK: Errors

    private func outcome(of result: Int32) -> Outcome {
        switch SSL_get_error(self.ssl, result) {
        case SSL_ERROR_WANT_READ: return .needsInput
        case SSL_ERROR_ZERO_RETURN: return .ended
        case SSL_ERROR_WANT_WRITE:
            // The reserve is full of responses that the peer does not read.
            return .failed(.insecure("the peer updates keys faster than it reads"))
        case _: return .failed(Self.error(of: self.check))
        }
    }

    private static func error(of check: PeerVerifier?) -> StreamError {
        let reason = OpenSSLErrors.takeReason() ?? "unknown OpenSSL error"
        if let refused = check?.reason {
            return .insecure("peer certificate rejected: \(refused)")
        }
        switch reason {
        case "wrong version number", "http request", "https proxy request",
            "packet length too long", "unsupported protocol", "bad record type":
            return .insecure("the peer does not use a supported TLS version: \(reason)")
        case "peer did not return a certificate":
            return .insecure("the peer sent no certificate; only nodes may connect to this port")
        case _ where reason.hasSuffix("alert unknown ca"):
            return .insecure(
                "the peer rejected our certificate: unknown certificate authority")
        case _ where reason.contains("alert"):
            return .insecure("the peer aborted the connection: \(reason)")
        case _:
            return .insecure(reason)
        }
    }
}

/// Iterates over several buffers as if they were contiguous.
struct GatheringCursor {
    private var buffers: ArraySlice<UnsafeRawBufferPointer>
    /// The number of bytes consumed from the first buffer.
    private var offset = 0
    private(set) var remaining: Int

    init(_ buffers: [UnsafeRawBufferPointer]) {
        self.buffers = buffers[...]
        self.remaining = buffers.reduce(0) { $0 + $1.count }
        self.skipEmpty()
    }

    /// Calls `body` with the next bytes, at most `limit`. They are copied only if they span
    /// buffers, which lets a head and its body share a record.
    func withBytes<Value>(limit: Int, _ body: (UnsafeRawBufferPointer) -> Value) -> Value {
        let count = min(limit, self.remaining)
        guard let first = self.buffers.first else {
            return body(UnsafeRawBufferPointer(start: nil, count: 0))
        }
        if first.count - self.offset >= count {
            return body(UnsafeRawBufferPointer(rebasing: first[self.offset..<self.offset + count]))
        }
        return withUnsafeTemporaryAllocation(byteCount: count, alignment: 1) { staging in
            var filled = 0
            var start = self.offset
            for buffer in self.buffers {
                let piece = min(buffer.count - start, count - filled)
                staging[filled..<filled + piece].copyBytes(from: buffer[start..<start + piece])
                filled += piece
                start = 0
                if filled == count { break }
            }
            return body(UnsafeRawBufferPointer(staging))
        }
    }

    mutating func advance(by count: Int) {
        self.remaining -= count
        self.offset += count
        self.skipEmpty()
    }

    private mutating func skipEmpty() {
        while let first = self.buffers.first, self.offset >= first.count {
            self.offset -= first.count
            self.buffers.removeFirst()
        }
    }
}
