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

/// The client or server side of a connection, as `PeerLink` sees it.
protocol PeerLinkEndpoint: AnyObject, Sendable {
    /// Returns the writer's next action.
    ///
    /// - Parameter needsChecksums: Whether parts of bodies and messages carry a checksum.
    func writerStep(spare: inout [UInt8], needsChecksums: Bool) -> WriterStep
    func park(writer: UnsafeContinuation<Void, Never>)
    func receive(_ frame: Frame) throws(PeerLinkError)
    func ping()
    /// The number of batches taken by the writer, which shows whether it has been idle.
    var batchesTaken: UInt64 { get }
    /// Reports that the link has closed, and must wake the writer. It is called at least once.
    func disconnected()
}

/// Transfers frames between a secure channel and an endpoint until either closes.
struct PeerLink {
    let channel: any SecureChannel
    let end: any PeerLinkEndpoint
    let limits: PeerLimits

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
        try self.deliver(from: &decoder)
        while true {
            let count = try await Self.readMore(
                from: self.channel, into: &decoder, by: self.limits.idleTimeout)
            try self.deliver(from: &decoder)
            turn += count
            if turn >= Self.turnBytes {
                turn = 0
                await self.yield()
            }
        }
    }

    private func deliver(from decoder: inout FrameDecoder) throws(PeerLinkError) {
        while let frame = try Self.next(of: &decoder) { try self.end.receive(frame) }
    }

    private static func next(of decoder: inout FrameDecoder) throws(PeerLinkError) -> Frame? {
        do throws(FormatError) { return try decoder.next() } catch { throw .format(error) }
    }

    /// Reads once, waiting at most `limit`, and returns the number of bytes.
    private static func readMore(
        from channel: any SecureChannel, into decoder: inout FrameDecoder, by limit: Duration
    ) async throws(PeerLinkError) -> Int {
        do throws(StreamError) {
            while true {
                let count = try Self.readNow(from: channel, into: &decoder)
                guard let count else {
                    try await channel.readable(by: channel.loop.now + limit)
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
                try transport.readSealedNow(into: payload, from: filled)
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
            _ = try await Self.readMore(
                from: channel, into: &decoder, by: deadline - channel.loop.now)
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
            while try !Self.writeSealedNow(batch, from: written, through: transport) {
                try await self.writable()
            }
        } else {
            try await self.write(batch, from: &written, to: batch.countBytes)
        }
    }

    private func writable() async throws(StreamError) {
        try await self.channel.writable(by: self.channel.loop.now + self.limits.idleTimeout)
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

    private static func writeSealedNow(
        _ batch: OutgoingBatch, from start: Int, through transport: any SealedRecordTransport
    ) throws(StreamError) -> Bool {
        let result: Result<Bool, StreamError> = batch.frames.withUnsafeBytes { frames in
            batch.part.withUnsafeBytes { part in
                let ahead = UnsafeRawBufferPointer(rebasing: frames[start...])
                do throws(StreamError) {
                    return .success(try transport.writeNow(ahead, thenSealed: part))
                } catch { return .failure(error) }
            }
        }
        return try result.get()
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
