import Cryptography
import IORuntime
import Primitives
import Wire

/// The next action of a connection's writer.
enum WriterStep {
    case write(OutgoingBatch)
    /// There is no output, so the writer suspends.
    case wait
    /// The connection is closed.
    case stop
}

/// The memory into which a `LargePart` is read.
enum PartDestination {
    /// A new array, which becomes its frame's payload.
    case payload
    case body(AlignedBody, Range<Int>)

    func withBytes<Value>(
        payload: inout [UInt8], _ use: (UnsafeMutableRawBufferPointer) -> Value
    ) -> Value {
        switch self {
        case .payload: return payload.withUnsafeMutableBytes { use($0) }
        case .body(let body, let range):
            // Another loop may close the link meanwhile, which releases the call's reference.
            return withExtendedLifetime(body) {
                use(UnsafeMutableRawBufferPointer(rebasing: body.bytes[range]))
            }
        }
    }
}

/// The client or server side of a connection, as `PeerLink` sees it.
protocol PeerLinkEndpoint: AnyObject, Sendable {
    /// Returns the writer's next action.
    ///
    /// - Parameter needsChecksums: Whether parts of bodies and messages carry a checksum.
    func writerStep(spare: inout [UInt8], needsChecksums: Bool) -> WriterStep
    func park(writer: UnsafeContinuation<Void, Never>)
    /// Returns where to read the part that `frame` declares, or throws if it is not allowed.
    func destination(of part: LargePart, in frame: Frame) throws(PeerLinkError) -> PartDestination
    /// Handles a frame, and may take its payload.
    ///
    /// - Parameter placedBytes: The size of a part that was read into its body instead.
    func receive(_ frame: inout Frame, placedBytes: Int) throws(PeerLinkError)
    func ping()
    /// The number of batches taken by the writer, which shows whether it has been idle.
    var batchesTaken: UInt64 { get }
    /// See `SendWindow.roundTrip`.
    var roundTrip: Duration? { get }
    /// Reports that the link has closed, and must wake the writer. It is called at least once.
    func disconnected()
}

/// Transfers frames between a secure channel and an endpoint until either closes.
struct PeerLink {
    let channel: any SecureChannel
    let end: any PeerLinkEndpoint
    let limits: PeerLimits
    let lane: Lane
    /// What this connection shares with the others to the same process about their network path.
    let line: PeerLine

    /// The reader and the writer each yield after this many bytes.
    private static let turnBytes = 1 << 20

    /// Runs the connection and returns the error that ended it.
    ///
    /// - Parameter decoder: The decoder that read the hello. It may hold further frames.
    func run(_ decoder: FrameDecoder) async -> PeerLinkError {
        await withTaskGroup(of: PeerLinkError?.self) { group in
            group.addTask {
                await self.runAndClose { () throws(PeerLinkError) in try await self.read(decoder) }
            }
            group.addTask {
                await self.runAndClose { () throws(PeerLinkError) in try await self.write() }
            }
            group.addTask {
                await self.keepAlive()
                return nil
            }
            var first: PeerLinkError?
            while let ended = await group.next() {
                guard first == nil, let error = ended else { continue }
                first = error
                group.cancelAll()
            }
            return first ?? .stream(.closed)
        }
    }

    /// Runs the reader or writer, then stops the other by closing the channel and the endpoint.
    private func runAndClose(_ work: () async throws(PeerLinkError) -> Void) async -> PeerLinkError
    {
        var failure = PeerLinkError.stream(.closed)
        do throws(PeerLinkError) { try await work() } catch { failure = error }
        self.channel.close()
        self.end.disconnected()
        return failure
    }

    // MARK: Reading

    private func read(_ first: FrameDecoder) async throws(PeerLinkError) {
        var decoder = first
        decoder.allowsUncheckedPayloads = self.channel.sealedRecords != nil
        var turn = 0
        while true {
            turn += try await self.deliver(from: &decoder)
            if turn >= Self.turnBytes {
                turn = 0
                await self.yield()
            }
            turn += try await Self.readMore(from: self.channel, into: &decoder) {
                () async throws(StreamError) in try await self.readable()
            }
        }
    }

    /// Waits for input. A peer that has stopped is silent on all its connections, so waiting longer
    /// while it is heard on another doesn't delay noticing that.
    private func readable() async throws(StreamError) {
        let (loop, began) = (self.channel.loop, self.channel.loop.now)
        var deadline = began + self.limits.idleTimeout
        while true {
            do throws(StreamError) {
                try await self.channel.readable(by: deadline)
                return self.line.hear(at: loop.now)
            } catch {
                deadline = min(
                    self.line.lastHeard + self.limits.idleTimeout, began + self.limits.stallTimeout)
                guard error == .deadlineExceeded, self.lane == .bulk, loop.now < deadline else {
                    throw error
                }
            }
        }
    }

    /// Delivers the complete frames, and returns the number of bytes read for their large parts.
    private func deliver(from decoder: inout FrameDecoder) async throws(PeerLinkError) -> Int {
        var count = 0
        while var frame = try Self.next(of: &decoder) {
            var placedBytes = 0
            if let part = try Self.part(declaredBy: frame) {
                placedBytes = try await self.read(part, of: &frame)
                count += part.sizeBytes
            }
            try self.end.receive(&frame, placedBytes: placedBytes)
            if frame.kind == .ping, frame.tag == SendWindow.Ping.echo.rawValue {
                self.line.note(roundTrip: self.end.roundTrip)
            }
        }
        return count
    }

    private static func part(declaredBy frame: Frame) throws(PeerLinkError) -> LargePart? {
        do throws(FormatError) { return try LargePart.declared(by: frame) } catch {
            throw .format(error)
        }
    }

    /// Reads a part from the socket into its final memory. Returns its size if that is a body.
    private func read(_ part: LargePart, of frame: inout Frame) async throws(PeerLinkError) -> Int {
        guard let transport = self.channel.sealedRecords else { throw .unexpected(frame.kind) }
        let destination = try self.end.destination(of: part, in: frame)
        frame.payload = []
        if case .payload = destination {
            // Left uninitialized, because the frame is not delivered until it is complete.
            frame.payload = [UInt8](unsafeUninitializedCapacity: part.sizeBytes) { _, count in
                count = part.sizeBytes
            }
        }
        var filled = 0
        do throws(StreamError) {
            while filled < part.sizeBytes {
                let result = destination.withBytes(payload: &frame.payload) {
                    bytes -> Result<Int?, StreamError> in
                    do throws(StreamError) {
                        return .success(
                            try transport.readSealedNow(
                                into: bytes, from: filled, isAuthenticated: part.isAuthenticated))
                    } catch { return .failure(error) }
                }
                if let count = try result.get() {
                    filled += count
                } else {
                    try await self.readable()
                }
            }
        } catch { throw .stream(error) }
        return part.sizeBytes - frame.payload.count
    }

    private static func next(of decoder: inout FrameDecoder) throws(PeerLinkError) -> Frame? {
        do throws(FormatError) { return try decoder.next() } catch { throw .format(error) }
    }

    /// Reads once, after calling `wait` if there is no input, and returns the number of bytes.
    private static func readMore(
        from channel: any SecureChannel, into decoder: inout FrameDecoder,
        wait: () async throws(StreamError) -> Void
    ) async throws(PeerLinkError) -> Int {
        do throws(StreamError) {
            while true {
                let count = try Self.readNow(from: channel, into: &decoder)
                guard let count else {
                    try await wait()
                    continue
                }
                guard count > 0 else { throw StreamError.endedEarly }
                return count
            }
        } catch { throw .stream(error) }
    }

    private static func readNow(
        from channel: any SecureChannel, into decoder: inout FrameDecoder
    ) throws(StreamError) -> Int? {
        if decoder.awaitsSealed, let transport = channel.sealedRecords {
            return try decoder.fillSealed { payload, filled throws(StreamError) -> Int? in
                try transport.readSealedNow(into: payload, from: filled, isAuthenticated: true)
            }
        }
        return try decoder.fill { destination throws(StreamError) -> Int? in
            try channel.readNow(into: destination)
        }
    }

    /// Reads the first frame of a connection.
    static func firstFrame(
        from channel: any SecureChannel, into decoder: inout FrameDecoder, deadline: Instant
    ) async throws(PeerLinkError) -> Frame {
        while true {
            if let frame = try Self.next(of: &decoder) { return frame }
            _ = try await Self.readMore(from: channel, into: &decoder) {
                () async throws(StreamError) in try await channel.readable(by: deadline)
            }
        }
    }

    // MARK: Writing

    private func write() async throws(PeerLinkError) {
        let needsChecksums = self.channel.sealedRecords == nil
        var spare: [UInt8] = []
        var turn = 0
        while true {
            switch self.end.writerStep(spare: &spare, needsChecksums: needsChecksums) {
            case .stop: return
            case .wait: await withUnsafeContinuation { self.end.park(writer: $0) }
            case .write(let batch):
                do throws(StreamError) { try await self.write(batch) } catch {
                    throw .stream(error)
                }
                turn += batch.countBytes
                spare = batch.frames
                if turn >= Self.turnBytes {
                    turn = 0
                    await self.yield()
                }
            }
        }
    }

    private func write(_ batch: OutgoingBatch) async throws(StreamError) {
        var written = 0
        if batch.isPartSealed, let transport = self.channel.sealedRecords {
            // `frames` ends with the header of the sealed part.
            let ahead = min(batch.frames.count, SealedRecord.plainLimitBytes)
            try await self.write(batch, from: &written, to: batch.frames.count - ahead)
            while try !transport.writeNow(
                batch.frames[written...], thenSealed: batch.part,
                isAuthenticated: batch.isPartAuthenticated)
            {
                try await self.writable()
            }
        } else {
            try await self.write(batch, from: &written, to: batch.countBytes)
        }
    }

    private func writable() async throws(StreamError) {
        try await self.channel.writable(by: self.channel.loop.now + self.limits.stallTimeout)
    }

    private func write(
        _ batch: OutgoingBatch, from written: inout Int, to end: Int
    ) async throws(StreamError) {
        while written < end {
            let count = try self.writeNow(batch, from: written, to: end)
            written += count
            if count == 0 { try await self.writable() }
        }
    }

    private func writeNow(
        _ batch: OutgoingBatch, from start: Int, to end: Int
    ) throws(StreamError) -> Int {
        let result: Result<Int, StreamError> = batch.frames.withUnsafeBytes { frames in
            batch.part.withUnsafeBytes { part in
                let restOfFrames = UnsafeRawBufferPointer(
                    rebasing: frames.prefix(end).dropFirst(start))
                let restOfPart = UnsafeRawBufferPointer(
                    rebasing: part.prefix(max(0, end - frames.count))
                        .dropFirst(max(0, start - frames.count)))
                let buffers = [restOfFrames, restOfPart].filter { !$0.isEmpty }
                do throws(StreamError) {
                    return .success(try self.channel.writeNow(buffers))
                } catch { return .failure(error) }
            }
        }
        return try result.get()
    }

    /// Sends a ping whenever nothing was written for an interval. Both sides do this, so pings need
    /// no reply.
    ///
    /// The checks are aligned to the clock, so that one wakeup serves all links on a machine.
    private func keepAlive() async {
        var batchesBefore = self.end.batchesTaken
        let interval = UInt64(self.limits.pingInterval.wholeNanoseconds)
        while true {
            let rest = interval - self.channel.loop.now.nanoseconds % interval
            do { try await self.channel.loop.sleep(for: .nanoseconds(Int64(rest))) } catch {
                return
            }
            let batches = self.end.batchesTaken
            if batches == batchesBefore { self.end.ping() }
            batchesBefore = batches
        }
    }

    /// Yields to other tasks. After cancellation, the next read or write finds the channel closed.
    private func yield() async {
        do { try await self.channel.loop.sleep(for: .zero) } catch { return }
    }
}
