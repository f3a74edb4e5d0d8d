internal import COpenSSL
internal import COpenSSLShim
public import IORuntime
internal import Primitives

/// Sends already encrypted data over a secure channel without encrypting it again.
///
/// Edges encrypt chunk frames with a key that stores don't have. TLS would add no confidentiality,
/// and would cost both sides a pass over the data and three copies. Such payloads are sent
/// unchanged in *sealed records* between the TLS records. These are authenticated, so they cannot
/// be modified, dropped, replayed or reordered.
///
/// If both sides pass `isAuthenticated: false`, the tag covers only the record's place in the
/// sequence, and the receiver must verify the payload. See ops/design/transport.md.
public protocol SealedRecordTransport: AnyObject, Sendable {
    /// Writes `plain` normally, followed by `payload` as a sealed record. `plain` has at most
    /// `SealedRecord.plainLimitBytes`. The payload is retained until it is sent, and not copied.
    ///
    /// - Returns: False if nothing was written because the buffer is full. Wait for `writable`.
    func writeNow(
        _ plain: ArraySlice<UInt8>, thenSealed payload: ArraySlice<UInt8>, isAuthenticated: Bool
    ) throws(StreamError) -> Bool

    /// Continues reading a sealed record, which the sender has declared, into `payload`. That has
    /// its exact size and already holds `filled` bytes.
    ///
    /// - Returns: The number of bytes added, or `nil` if none are available. The last bytes are
    ///   reported only after the whole record is authenticated.
    /// - Throws: `StreamError.insecure` if the record is missing or fails authentication.
    func readSealedNow(
        into payload: UnsafeMutableRawBufferPointer, from filled: Int, isAuthenticated: Bool
    ) throws(StreamError) -> Int?
}

/// The format of a sealed record:
///
///     0   type     UInt8    0, which TLS never sends (RFC 8446 §5.1)
///     1   length   UInt32   the size of the payload, big-endian
///     5   tag      16 bytes
///     21  payload
public enum SealedRecord {
    /// Fits one slice with the 16-byte tags of its 16 frames.
    public static let payloadLimitBytes = (1 << 20) + 256
    /// The maximum size of the plain bytes that are written together with a payload.
    public static let plainLimitBytes = 4 << 10
    static let headSizeBytes = 21
    static let type: UInt8 = 0
}

/// The part of a sealed record that the stream has yet to accept.
struct UnsentRecord {
    /// The TLS records that precede it, and its header.
    var head: ArraySlice<UInt8> = []
    var payload: ArraySlice<UInt8> = []

    var countBytes: Int { self.head.count + self.payload.count }

    /// Sends without waiting. Returns true if nothing is left.
    mutating func send(to stream: any ByteStream) throws(StreamError) -> Bool {
        while self.countBytes > 0 {
            let count = try self.write(to: stream).get()
            if count == 0 { return false }
            self.payload = self.payload.dropFirst(max(0, count - self.head.count))
            self.head = self.head.dropFirst(count)
            // An empty `ArraySlice` would still retain its array.
            if self.countBytes == 0 { self = UnsentRecord() }
        }
        return true
    }

    private func write(to stream: any ByteStream) -> Result<Int, StreamError> {
        self.head.withUnsafeBytes { head in
            self.payload.withUnsafeBytes { payload -> Result<Int, StreamError> in
                do throws(StreamError) {
                    return .success(try stream.writeNow([head, payload]))
                } catch { return .failure(error) }
            }
        }
    }
}

/// Computes the tags of one direction's sealed records with GMAC (NIST SP 800-38D §3). The nonce is
/// derived from a record counter, as in TLS (RFC 8446 §5.3).
struct SealedRecordTags: Sendable {
    static let secretSizeBytes = SymmetricKey.sizeBytes + AES256GCM.nonceSizeBytes

    private let key: SymmetricKey
    private let mask: [UInt8]
    private var count: UInt64 = 0

    /// Creates the state from `secretSizeBytes` bytes exported from the handshake.
    init(secret: ArraySlice<UInt8>) {
        guard secret.count == Self.secretSizeBytes,
            let key = SymmetricKey(bytes: Array(secret.prefix(SymmetricKey.sizeBytes)))
        else { brokenInvariant("the secret must hold a key and a nonce mask") }
        self.key = key
        self.mask = Array(secret.dropFirst(SymmetricKey.sizeBytes))
    }

    /// Returns the tag of the next record.
    mutating func next(of payload: UnsafeRawBufferPointer) -> [UInt8] {
        let nonce = self.nextNonce()
        return [UInt8](unsafeUninitializedCapacity: AES256GCM.tagSizeBytes) { tag, count in
            let done = holdfast_gcm_seal(
                self.key.bytes, nonce, payload.baseAddress, payload.count, nil, 0, tag.baseAddress)
            invariant(done == 1, "computing a GMAC failed")
            count = AES256GCM.tagSizeBytes
        }
    }

    /// Returns whether `tag` authenticates `payload` as the next record.
    mutating func verify(_ payload: UnsafeRawBufferPointer, tag: ArraySlice<UInt8>) -> Bool {
        let nonce = self.nextNonce()
        var nothing: UInt8 = 0
        let isValid = tag.withUnsafeBytes {
            holdfast_gcm_open(
                self.key.bytes, nonce, payload.baseAddress, payload.count, $0.baseAddress, 0,
                &nothing)
        }
        if isValid != 1 { OpenSSLErrors.clear() }
        return isValid == 1
    }

    private mutating func nextNonce() -> [UInt8] {
        var nonce = self.mask
        withUnsafeBytes(of: self.count.bigEndian) { number in
            for place in 0..<8 { nonce[4 + place] ^= number[place] }
        }
        self.count += 1
        return nonce
    }
}

/// Follows the framing of incoming TLS records to find where a sealed record starts.
public struct RecordScanner: Sendable {
    /// The remaining bytes of the current TLS record.
    private(set) var missingBytes = 0
    /// The bytes seen of the current TLS header: type, version and length (RFC 8446 §5.1).
    private var headBytes = 0

    public init() {}

    /// Returns how many leading bytes belong to TLS. Any others start a sealed record.
    ///
    /// - Parameter maySeal: False during the handshake, when all bytes belong to TLS.
    public mutating func pass(_ bytes: UnsafeRawBufferPointer, maySeal: Bool) -> Int {
        var position = 0
        while position < bytes.count {
            if self.headBytes == 5 {
                let step = min(self.missingBytes, bytes.count - position)
                position += step
                self.missingBytes -= step
                if self.missingBytes == 0 { self.headBytes = 0 }
                continue
            }
            let byte = bytes[position]
            if self.headBytes == 0, byte == SealedRecord.type, maySeal { break }
            if self.headBytes >= 3 { self.missingBytes = self.missingBytes << 8 | Int(byte) }
            self.headBytes += 1
            position += 1
            if self.headBytes == 5, self.missingBytes == 0 { self.headBytes = 0 }
        }
        return position
    }
}

/// A connection's state for sealed records in both directions, including read-ahead bytes.
struct SealedTraffic: Sendable {
    var sent: SealedRecordTags?
    var received: SealedRecordTags?
    /// Whether a sealed record is in progress or starts at the next byte.
    private(set) var isNext = false
    /// The part of its header received so far.
    var head: [UInt8] = []
    private var scan = RecordScanner()
    /// Bytes that were read for OpenSSL but lie beyond the start of a sealed record.
    private var held: [UInt8] = []
    private var heldStart = 0
    /// The bytes of TLS within which another sealed record is expected. Without this bound, one
    /// small chunk on a control connection would split all later reads of Raft's messages.
    private var expectedWithinBytes = 0

    /// Enough for the small TLS record that declares a sealed one.
    private static let readAheadBytes = 1 << 10
    private static var nothing: UnsafeRawBufferPointer { .init(start: nil, count: 0) }

    // MARK: Sending

    /// Returns the header of the next sealed record, or `nil` if there is no key for sending.
    ///
    /// Each call uses up a nonce, so the record must be sent, or the peer would reject all later
    /// ones.
    mutating func makeHead(of payload: UnsafeRawBufferPointer, isAuthenticated: Bool) -> [UInt8]? {
        invariant(
            (1...SealedRecord.payloadLimitBytes).contains(payload.count),
            "a sealed payload must not be empty or exceed the limit")
        let covered = isAuthenticated ? payload : Self.nothing
        guard let tag = self.sent?.next(of: covered) else { return nil }
        var head = [SealedRecord.type]
        head.reserveCapacity(SealedRecord.headSizeBytes)
        withUnsafeBytes(of: UInt32(payload.count).bigEndian) { head += $0 }
        return head + tag
    }

    // MARK: Receiving

    /// How much OpenSSL may read at once. What it reads of a sealed record is copied twice.
    var readLimitBytes: Int {
        self.expectedWithinBytes > 0 ? self.scan.missingBytes + Self.readAheadBytes : .max
    }

    /// Returns how many of the bytes just read belong to OpenSSL, and holds back the rest.
    mutating func pass(_ bytes: UnsafeRawBufferPointer) -> Int {
        let count = self.scan.pass(bytes, maySeal: self.received != nil)
        self.expectedWithinBytes = max(0, self.expectedWithinBytes - count)
        guard count < bytes.count else { return count }
        self.isNext = true
        let rest = bytes[count...]
        if self.held.isEmpty {
            self.held += rest
        } else {
            // The bytes came from `held`, so rewind it.
            self.heldStart -= rest.count
        }
        return count
    }

    mutating func takeHeld(into destination: UnsafeMutableRawBufferPointer) -> Int {
        let count = min(destination.count, self.held.count - self.heldStart)
        if count > 0 {
            destination.copyBytes(from: self.held[self.heldStart..<self.heldStart + count])
            self.heldStart += count
        } else if !self.held.isEmpty {
            // Not when the last byte is taken, since `pass` may yet rewind. But before the stream
            // is read again, or `pass` would take new bytes for held ones.
            self.held.removeAll(keepingCapacity: true)
            self.heldStart = 0
        }
        return count
    }

    mutating func releaseHeld() {
        if self.heldStart == self.held.count {
            self.held = []
            self.heldStart = 0
        }
    }

    var missingOfHead: Int { SealedRecord.headSizeBytes - self.head.count }

    /// The payload size from the header, which must be complete.
    var payloadBytes: Int { self.head[1..<5].reduce(0) { $0 << 8 | Int($1) } }

    /// Finishes a record and returns whether it is authentic. Scanning resumes after it.
    mutating func end(_ payload: UnsafeRawBufferPointer, isAuthenticated: Bool) -> Bool {
        let covered = isAuthenticated ? payload : Self.nothing
        let isValid = self.received?.verify(covered, tag: self.head[5...]) ?? false
        // In a series of sealed records, at most this many plain bytes come with the next one.
        self.expectedWithinBytes = SealedRecord.plainLimitBytes
        self.head.removeAll(keepingCapacity: true)
        self.isNext = false
        return isValid
    }
}
