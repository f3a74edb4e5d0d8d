import Primitives

/// Splits a byte stream into frames. Call `fill` to read from the socket into the decoder's memory,
/// then `next` until it returns `nil`.
///
/// Small frames are read in batches into one buffer, and each payload is copied out once. A large
/// payload is read directly into its final array.
public struct FrameDecoder: Sendable {
    /// The size of the buffer for small frames.
    public static let bufferSizeBytes = 64 << 10
    /// Payloads of at least this size are read directly into their final array.
    public static let directSizeBytes = 16 << 10

    /// Whether payloads may omit their checksum. Set it only on an authenticated channel.
    public var allowsUncheckedPayloads = false

    private var buffer: [UInt8] = []
    /// The part of `buffer` that has been filled but not decoded.
    private var unread = 0..<0
    private var large: LargeFrame?
    private var error: FormatError?

    private struct LargeFrame: Sendable {
        var header: FrameHeader
        var payload: [UInt8]
        var filled: Int
    }

    public init() {}

    /// Calls `read` once with a non-empty buffer and returns its result: the number of bytes read,
    /// 0 at the end of the stream, or `nil` if no data is available.
    public mutating func fill<Failure: Error>(
        _ read: (UnsafeMutableRawBufferPointer) throws(Failure) -> Int?
    ) throws(Failure) -> Int? {
        if self.large != nil {
            return try self.fillLarge { payload, filled throws(Failure) in
                try read(UnsafeMutableRawBufferPointer(rebasing: payload[filled...]))
            }
        }
        if self.buffer.isEmpty { self.buffer = [UInt8](repeating: 0, count: Self.bufferSizeBytes) }
        self.compact()
        let end = self.unread.upperBound
        let result: Result<Int?, Failure> = self.buffer.withUnsafeMutableBytes { space in
            let destination = UnsafeMutableRawBufferPointer(rebasing: space[end...])
            do throws(Failure) { return .success(try read(destination)) } catch {
                return .failure(error)
            }
        }
        let count = try result.get()
        if let count {
            invariant(count <= self.buffer.count - end, "a read must fit its buffer")
            self.unread = self.unread.lowerBound..<end + count
        }
        return count
    }

    /// Whether a sealed payload comes next, which must be read with `fillSealed`.
    ///
    /// Such a payload is already encrypted, so the channel only authenticates it. See
    /// `FrameHeader`.
    public var awaitsSealed: Bool { self.large?.header.isSealed ?? false }

    /// Calls `read` once with the whole payload buffer and the number of bytes already in it.
    /// Returns its result: the number of bytes added, or `nil` if no data is available.
    public mutating func fillSealed<Failure: Error>(
        _ read: (UnsafeMutableRawBufferPointer, _ filled: Int) throws(Failure) -> Int?
    ) throws(Failure) -> Int? {
        invariant(self.awaitsSealed, "a sealed payload must follow its header")
        return try self.fillLarge(read)
    }

    private mutating func fillLarge<Failure: Error>(
        _ read: (UnsafeMutableRawBufferPointer, _ filled: Int) throws(Failure) -> Int?
    ) throws(Failure) -> Int? {
        // Move the frame out and back, so that writing to the payload does not copy it.
        guard var frame = self.large.take() else { return nil }
        defer { self.large = frame }
        let filled = frame.filled
        let result: Result<Int?, Failure> = frame.payload.withUnsafeMutableBytes { space in
            do throws(Failure) { return .success(try read(space, filled)) } catch {
                return .failure(error)
            }
        }
        let count = try result.get()
        if let count {
            invariant(
                count <= frame.payload.count - filled, "a read must fit its buffer")
            frame.filled += count
        }
        return count
    }

    /// Moves the undecoded bytes to the front when space runs low. They never fill the buffer,
    /// because frames of `directSizeBytes` or more are moved out of it.
    private mutating func compact() {
        if self.unread.isEmpty {
            self.unread = 0..<0
        } else if self.unread.upperBound > self.buffer.count - Self.directSizeBytes {
            let count = self.unread.count
            self.buffer.withUnsafeMutableBytes { space in
                let rest = UnsafeRawBufferPointer(rebasing: space[self.unread])
                UnsafeMutableRawBufferPointer(rebasing: space[..<count]).copyMemory(from: rest)
            }
            self.unread = 0..<count
        }
    }

    /// Returns the next complete frame, or `nil` if more input is needed.
    ///
    /// - Throws: `FormatError` if the frame is malformed or corrupt. Every later call throws the
    ///   same error.
    public mutating func next() throws(FormatError) -> Frame? {
        if let failure = self.error { throw failure }
        do throws(FormatError) {
            if self.large != nil { return try self.nextLarge() }
            return try self.nextBuffered()
        } catch {
            self.error = error
            throw error
        }
    }

    private mutating func nextLarge() throws(FormatError) -> Frame? {
        guard let frame = self.large, frame.filled == frame.payload.count else { return nil }
        self.large = nil
        return try self.checked(frame.header, frame.payload)
    }

    private mutating func nextBuffered() throws(FormatError) -> Frame? {
        guard self.unread.count >= FrameHeader.sizeBytes else { return nil }
        let start = self.unread.lowerBound
        let parsed: Result<FrameHeader, FormatError> = self.buffer.withUnsafeBytes { bytes in
            do throws(FormatError) {
                return .success(
                    try FrameHeader(reading: UnsafeRawBufferPointer(rebasing: bytes[start...])))
            } catch { return .failure(error) }
        }
        let header = try parsed.get()
        let payloadStart = start + FrameHeader.sizeBytes
        let arrived = self.unread.upperBound - payloadStart
        if header.isSealed {
            // The channel returns no further bytes until the sealed record has been read.
            guard self.allowsUncheckedPayloads, arrived == 0, header.lengthBytes > 0 else {
                throw .invalid(field: "flags", offset: 4)
            }
            self.beginLarge(header, with: [])
            return nil
        }
        if arrived >= header.lengthBytes {
            let end = payloadStart + header.lengthBytes
            self.unread = end..<self.unread.upperBound
            return try self.checked(header, [UInt8](self.buffer[payloadStart..<end]))
        }
        if header.lengthBytes >= Self.directSizeBytes {
            self.beginLarge(header, with: self.buffer[payloadStart..<self.unread.upperBound])
        }
        return nil
    }

    /// Switches to reading a payload directly into its own array, and empties the buffer.
    private mutating func beginLarge(_ header: FrameHeader, with here: ArraySlice<UInt8>) {
        // Left uninitialized, because the payload is not exposed until it is complete.
        let payload = [UInt8](unsafeUninitializedCapacity: header.lengthBytes) {
            destination, count in
            UnsafeMutableRawBufferPointer(destination).copyBytes(from: here)
            count = header.lengthBytes
        }
        self.unread = 0..<0
        self.large = LargeFrame(header: header, payload: payload, filled: here.count)
    }

    private func checked(
        _ header: FrameHeader, _ payload: [UInt8]
    ) throws(FormatError) -> Frame {
        if let recorded = header.payloadChecksum {
            let computed = CRC32C.of(payload)
            guard computed == recorded else {
                throw .checksumMismatch(recorded: recorded, computed: computed)
            }
        } else if !self.allowsUncheckedPayloads {
            throw .invalid(field: "flags", offset: 4)
        }
        return Frame(
            kind: header.kind, isLast: header.isLast, tag: header.tag, call: header.call,
            payload: payload)
    }
}
