import Primitives
import Wire

/// An outgoing body or long message, which is split into frames as it is sent.
struct OutgoingStream {
    let kind: FrameKind
    let tag: UInt16
    var call: UInt64
    /// Whether the bytes are already encrypted and can bypass TLS encryption.
    let isSealed: Bool
    let format: PartFormat
    private let pieces: [[UInt8]]
    private var piece = 0
    private var offset = 0
    let sizeBytes: Int
    private(set) var remainingBytes: Int

    /// Smaller pieces are coalesced into frames of about this size.
    private static let gatherBytes = 16 << 10

    init(
        kind: FrameKind, tag: UInt16 = 0, call: UInt64, pieces: [[UInt8]], sizeBytes: Int,
        isSealed: Bool = false, format: PartFormat = .small
    ) {
        self.format = format
        self.isSealed = isSealed
        self.kind = kind
        self.tag = tag
        self.call = call
        self.pieces = pieces
        self.sizeBytes = sizeBytes
        self.remainingBytes = sizeBytes
    }

    /// Returns the next frame's payload. Large pieces are sliced without copying.
    mutating func nextPart(upTo limit: Int) -> ArraySlice<UInt8> {
        guard self.remainingBytes > 0 else { return [] }
        self.skipEmptyPieces()
        let left = self.pieces[self.piece].count - self.offset
        if left >= Self.gatherBytes || left == self.remainingBytes {
            return self.take(upTo: limit)
        }
        var gathered: [UInt8] = []
        while gathered.count < Self.gatherBytes, self.remainingBytes > 0 {
            self.skipEmptyPieces()
            gathered.append(contentsOf: self.take(upTo: Self.gatherBytes))
        }
        return gathered[...]
    }

    private mutating func take(upTo limit: Int) -> ArraySlice<UInt8> {
        let end = min(self.offset + limit, self.pieces[self.piece].count)
        let part = self.pieces[self.piece][self.offset..<end]
        self.offset = end
        self.remainingBytes -= part.count
        return part
    }

    private mutating func skipEmptyPieces() {
        while self.offset == self.pieces[self.piece].count {
            self.piece += 1
            self.offset = 0
        }
    }
}

/// The data for one write: complete frames, then the payload of one part. `frames` ends with that
/// part's header.
struct OutgoingBatch {
    var frames: [UInt8] = []
    var part: ArraySlice<UInt8> = []
    /// Whether the part is sent in a sealed record.
    var isPartSealed = false
    var isPartAuthenticated = true
    /// The call whose body this batch completes.
    var finishedBody: UInt64?
    var countBytes: Int { self.frames.count + self.part.count }
}

/// The output queue of a connection. Small frames are sent first, in batches. Bodies and long
/// messages follow round-robin, one part at a time, as far as the `SendWindow` allows.
struct SendQueue {
    /// The number of batches taken. Frames staged at count n have been taken once it exceeds n.
    private(set) var batchesTaken: UInt64 = 0
    /// The queued bytes of heads and bodies.
    private(set) var callBytes = 0
    /// The queued bytes of messages.
    private(set) var messageBytes = 0

    var window = SendWindow()

    private var staged: [UInt8] = []
    private(set) var stagedCallBytes = 0
    private var stagedMessageBytes = 0
    private var bodies = Fifo<OutgoingStream>()
    /// A message that needs several frames, and the messages after it, which stay in order.
    private var messages = Fifo<OutgoingStream>()
    private var isMessagesTurn = false

    var isEmpty: Bool { self.staged.isEmpty && self.bodies.isEmpty && self.messages.isEmpty }
    var hasBodies: Bool { !self.bodies.isEmpty }

    /// Whether anything may be written now.
    var hasOutput: Bool {
        !self.staged.isEmpty || self.window.hasPings || !self.isEmpty && self.window.isOpen()
    }

    /// The values of a message frame's `call` field. Only one message is sent in parts at a time,
    /// and whole messages may be interleaved with it.
    static let wholeMessage: UInt64 = 0
    static let messageInParts: UInt64 = 1

    /// Smaller parts are cheaper to send inside TLS than in a sealed record.
    private static let minSealedBytes = 16 << 10

    /// Queues a complete frame.
    mutating func stage(
        _ kind: FrameKind, isLast: Bool = true, tag: UInt16 = 0, call: UInt64 = 0,
        payload: (inout [UInt8]) -> Void = { _ in }
    ) {
        let before = self.staged.count
        FrameHeader.appendFrame(
            kind, isLast: isLast, tag: tag, call: call, to: &self.staged, payload: payload)
        self.stagedCallBytes += self.staged.count - before
        self.callBytes += self.staged.count - before
    }

    mutating func append(body: OutgoingStream) {
        self.callBytes += body.remainingBytes
        self.bodies.append(body)
    }

    /// Queues a message. If it is urgent and fits in one frame, it overtakes queued messages.
    mutating func append(message: [UInt8], kind: UInt16, isUrgent: Bool) {
        self.messageBytes += message.count
        let isShort = message.count <= PeerLimits.partSizeBytes
        let fits = self.window.isOpen(after: self.stagedMessageBytes + message.count)
        if isShort, isUrgent || self.messages.isEmpty && fits {
            self.stagedMessageBytes += message.count
            FrameHeader.appendFrame(.message, tag: kind, to: &self.staged) {
                $0.append(contentsOf: message)
            }
        } else {
            self.messages.append(
                OutgoingStream(
                    kind: .message, tag: kind, call: Self.messageInParts, pieces: [message],
                    sizeBytes: message.count))
        }
    }

    /// Drops the unsent part of a call's body. The peer must be notified with a cancel.
    mutating func removeBody(of call: UInt64) {
        for body in self.bodies.remove(where: { $0.call == call }) {
            self.callBytes -= body.remainingBytes
        }
    }

    /// Removes the data for the next write. The memory of `spare` is reused for later frames.
    ///
    /// - Parameter needsChecksums: True if the channel does not protect the integrity of parts.
    mutating func takeBatch(
        spare: inout [UInt8], needsChecksums: Bool, now: Instant
    ) -> OutgoingBatch? {
        guard self.hasOutput else { return nil }
        self.window.restartIfIdle(at: now)
        self.batchesTaken += 1
        var batch = OutgoingBatch()
        // The batch takes the staged bytes, and `staged` takes the memory of `spare`.
        swap(&self.staged, &batch.frames)
        swap(&self.staged, &spare)
        self.staged.removeAll(keepingCapacity: true)
        self.callBytes -= self.stagedCallBytes
        self.messageBytes -= self.stagedMessageBytes
        self.stagedCallBytes = 0
        let wholeBytes = exchange(&self.stagedMessageBytes, with: 0)
        if self.window.isOpen(after: wholeBytes) {
            self.appendPart(to: &batch, withChecksum: needsChecksums)
        }
        for (ping, offset) in self.window.takePings(after: wholeBytes + batch.part.count, at: now) {
            // Nothing can follow a part in its batch.
            if !batch.part.isEmpty {
                self.stage(.ping, tag: ping.rawValue, call: offset)
            } else {
                FrameHeader.appendFrame(.ping, tag: ping.rawValue, call: offset, to: &batch.frames)
                {
                    _ in
                }
            }
        }
        return batch
    }

    /// Handles a ping, and returns how many more bytes are known to have reached the peer.
    mutating func receive(ping frame: Frame, now: Instant) -> Int {
        guard let ping = SendWindow.Ping(rawValue: frame.tag) else { return 0 }
        return self.window.receive(ping, offset: frame.call, at: now)
    }

    /// Adds one part to a batch, alternating between bodies and messages.
    private mutating func appendPart(to batch: inout OutgoingBatch, withChecksum: Bool) {
        self.isMessagesTurn.toggle()
        let isMessage = self.bodies.isEmpty || (self.isMessagesTurn && !self.messages.isEmpty)
        guard
            var stream = isMessage ? self.messages.popFirst() : self.bodies.popFirst()
        else { return }
        let maySeal = !withChecksum && stream.isSealed
        let isLarge = maySeal && stream.format != .small
        let limit = isLarge ? PeerLimits.largePartBytes : PeerLimits.partSizeBytes
        batch.part = stream.nextPart(upTo: min(limit, self.window.partBytes))
        if isMessage, batch.part.count == stream.sizeBytes { stream.call = Self.wholeMessage }
        batch.isPartSealed = maySeal && batch.part.count >= Self.minSealedBytes
        let isLast = stream.remainingBytes == 0
        if isLarge, batch.isPartSealed {
            batch.isPartAuthenticated = stream.format != .unauthenticated
            LargePart.declare(sizeBytes: batch.part.count, of: stream, to: &batch.frames)
        } else {
            FrameHeader(
                kind: stream.kind, isLast: isLast, tag: stream.tag, call: stream.call,
                lengthBytes: batch.part.count,
                payloadChecksum: withChecksum ? CRC32C.of(batch.part) : nil,
                isSealed: batch.isPartSealed
            ).append(to: &batch.frames)
        }
        if isMessage {
            self.messageBytes -= batch.part.count
            // Back to the front, unlike a body: the receiver assembles one message at a time.
            if !isLast { self.messages.prepend(stream) }
        } else {
            self.callBytes -= batch.part.count
            if isLast { batch.finishedBody = stream.call } else { self.bodies.append(stream) }
        }
    }
}
