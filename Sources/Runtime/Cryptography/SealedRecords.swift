internal import COpenSSL
internal import COpenSSLShim
package import IORuntime
internal import Primitives

/// How bytes that are ciphertext already pass through a secure channel, without being encrypted once
/// more.
///
/// Frames of chunks were sealed by an edge, under a key that no store has. TLS would hide nothing more
/// of them, and costs both ends a pass over the bytes and three copies. So they stand as they are between
/// the records of TLS, in records of their own, which are proven like those: none can be changed, left
/// out, repeated or moved.
package protocol SealedPassage: AnyObject, Sendable {
    /// Takes `plain`, at most `SealedRecord.plainLimitBytes`, as any channel does, and `payload` behind
    /// it; nothing at all when there is no room now: `writable` tells when there is.
    func writeNow(
        _ plain: UnsafeRawBufferPointer, thenSealed payload: UnsafeRawBufferPointer
    ) throws(StreamError) -> Bool

    /// Goes on reading a payload as long as `payload`, of which `filled` bytes are there, and says how
    /// many came; nil when none has arrived. Whoever sent it must have said that it comes next. The last
    /// byte is only said to be there when all of them are proven.
    func readSealedNow(
        into payload: UnsafeMutableRawBufferPointer, from filled: Int
    ) throws(StreamError) -> Int?
}

/// The form of a record between those of TLS:
///
///     0   type     UInt8    0, which TLS never sends (RFC 8446 §5.1)
///     1   length   UInt32   of the payload, big-endian
///     5   tag      16 bytes
///     21  payload
package enum SealedRecord {
    package static let payloadLimitBytes = 128 << 10
    /// What may travel ahead of a payload in the same breath.
    package static let plainLimitBytes = 4 << 10
    static let headSizeBytes = 21
    static let type: UInt8 = 0
}

/// The tags of the sealed records of one direction: AES-256-GCM with nothing to encrypt, which is GMAC
/// (NIST SP 800-38D §3). The nonce counts the records, as TLS has it (RFC 8446 §5.3).
struct SealedRecordTags: Sendable {
    static let secretSizeBytes = SymmetricKey.sizeBytes + AES256GCM.nonceSizeBytes

    private let key: SymmetricKey
    private let mask: [UInt8]
    private var count: UInt64 = 0

    /// - Parameter secret: `secretSizeBytes` that the handshake has given both ends.
    init(secret: ArraySlice<UInt8>) {
        guard secret.count == Self.secretSizeBytes,
            let key = SymmetricKey(bytes: Array(secret.prefix(SymmetricKey.sizeBytes)))
        else { brokenInvariant("a direction has a key and a mask") }
        self.key = key
        self.mask = Array(secret.dropFirst(SymmetricKey.sizeBytes))
    }

    /// The tag of the next record.
    mutating func next(of payload: UnsafeRawBufferPointer) -> [UInt8] {
        let nonce = self.nextNonce()
        return [UInt8](unsafeUninitializedCapacity: AES256GCM.tagSizeBytes) { tag, count in
            let done = holdfast_gcm_seal(
                self.key.bytes, nonce, payload.baseAddress, payload.count, nil, 0, tag.baseAddress)
            invariant(done == 1, "a tag needs nothing but memory")
            count = AES256GCM.tagSizeBytes
        }
    }

    /// Whether this is the payload of the next record.
    mutating func proves(_ payload: UnsafeRawBufferPointer, tag: ArraySlice<UInt8>) -> Bool {
        let nonce = self.nextNonce()
        var nothing: UInt8 = 0
        let isProven = tag.withUnsafeBytes {
            holdfast_gcm_open(
                self.key.bytes, nonce, payload.baseAddress, payload.count, $0.baseAddress, 0,
                &nothing)
        }
        if isProven != 1 { OpenSSLErrors.clear() }
        return isProven == 1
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

/// Tells where in arriving bytes a sealed record begins. Everything else belongs to TLS.
struct RecordScan {
    /// Of the record of TLS that is passing.
    private var missingBytes = 0
    /// Bytes of a head that have passed: type, version, length (RFC 8446 §5.1).
    private var headBytes = 0

    /// How many of the next bytes belong to TLS; behind them, if there are more, stands a sealed record.
    ///
    /// - Parameter maySeal: whether there can be one. Until the handshake is over all is for TLS to judge.
    mutating func pass(_ bytes: UnsafeRawBufferPointer, maySeal: Bool) -> Int {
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

/// The sealed records of one connection, both ways, and what was taken from the stream too early.
struct SealedTraffic: Sendable {
    var sent: SealedRecordTags?
    var received: SealedRecordTags?
    /// A sealed record has begun, or begins with the next byte.
    private(set) var isNext = false
    /// Its head, as far as it came.
    var head: [UInt8] = []
    private var scan = RecordScan()
    /// OpenSSL takes as much as a record of its own may have; what was beyond waits here.
    private var held: [UInt8] = []
    private var heldStart = 0

    // MARK: Sending

    mutating func makeHead(of payload: UnsafeRawBufferPointer) -> [UInt8]? {
        invariant(
            payload.count <= SealedRecord.payloadLimitBytes, "a payload keeps to its limit")
        guard let tag = self.sent?.next(of: payload) else { return nil }
        var head = [SealedRecord.type]
        head.reserveCapacity(SealedRecord.headSizeBytes)
        withUnsafeBytes(of: UInt32(payload.count).bigEndian) { head += $0 }
        return head + tag
    }

    // MARK: Receiving

    /// How many of the bytes that were just taken are for OpenSSL. What is not is held.
    mutating func pass(_ bytes: UnsafeRawBufferPointer) -> Int {
        let count = self.scan.pass(bytes, maySeal: self.received != nil)
        guard count < bytes.count else { return count }
        self.isNext = true
        let rest = bytes[count...]
        if self.held.isEmpty {
            self.held += rest
        } else {
            // It came from there.
            self.heldStart -= rest.count
        }
        return count
    }

    mutating func takeHeld(into room: UnsafeMutableRawBufferPointer) -> Int {
        let count = min(room.count, self.held.count - self.heldStart)
        if count > 0 {
            room.copyBytes(from: self.held[self.heldStart..<self.heldStart + count])
            self.heldStart += count
        } else if !self.held.isEmpty {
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

    /// As the head says, once it is whole.
    var payloadBytes: Int { self.head[1..<5].reduce(0) { $0 << 8 | Int($1) } }

    /// The record is whole: whether it is the one that was sent. What follows is looked at anew.
    mutating func end(_ payload: UnsafeRawBufferPointer) -> Bool {
        let isProven = self.received?.proves(payload, tag: self.head[5...]) ?? false
        self.head.removeAll(keepingCapacity: true)
        self.isNext = false
        return isProven
    }
}
