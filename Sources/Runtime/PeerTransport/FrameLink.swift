import Cryptography
import IORuntime
import Primitives
import Wire

/// What the writer of a connection does next.
enum WriterStep {
    case write(OutgoingBatch)
    /// Nothing to write: park.
    case wait
    /// The connection is over.
    case stop
}

/// The end of a connection, asking or answering, as the link below it sees it.
protocol LinkEnd: AnyObject, Sendable {
    /// - Parameter checksParts: whether parts of bodies and messages carry a checksum.
    func writerStep(spare: inout [UInt8], checksParts: Bool) -> WriterStep
    func park(writer: UnsafeContinuation<Void, Never>)
    func receive(_ frame: Frame) throws(LinkError)
    func ping()
    /// How many batches the writer has taken: whether anything was written lately.
    var batchesTaken: UInt64 { get }
    /// The link is over; its writer must not wait any longer. Called at least once.
    func disconnected()
}

/// Moves frames between a secure channel and one end, until either is over.
struct FrameLink {
    let channel: any SecureChannel
    let end: any LinkEnd
    let limits: PeerLimits

    /// After so many bytes in one go, others get their turn on the loop.
    private static let turnBytes = 1 << 20

    /// Returns when the connection is over, and why.
    ///
    /// - Parameter decoder: what has read the hello, and perhaps what stands behind it.
    func run(_ decoder: FrameDecoder) async -> LinkError {
        await withTaskGroup(of: LinkError?.self) { group in
            group.addTask {
                await self.untilOver { () throws(LinkError) in try await self.read(decoder) }
            }
            group.addTask {
                await self.untilOver { () throws(LinkError) in try await self.write() }
            }
            group.addTask {
                await self.keepAlive()
                return nil
            }
            var first: LinkError?
            while let ended = await group.next() {
                guard first == nil, let error = ended else { continue }
                first = error
                group.cancelAll()
            }
            return first ?? .stream(.closed)
        }
    }

    /// Whoever ends first ends the others: the channel is closed, the parked writer resumed.
    private func untilOver(_ work: () async throws(LinkError) -> Void) async -> LinkError {
        var failure = LinkError.stream(.closed)
        do throws(LinkError) { try await work() } catch { failure = error }
        self.channel.close()
        self.end.disconnected()
        return failure
    }

    // MARK: Reading

    private func read(_ first: FrameDecoder) async throws(LinkError) {
        var decoder = first
        decoder.takesUncheckedPayloads = self.channel.sealedPassage != nil
        var turn = 0
        try self.deliver(from: &decoder)
        while true {
            let count = try await Self.readMore(
                from: self.channel, into: &decoder, by: self.limits.silenceLimit)
            try self.deliver(from: &decoder)
            turn += count
            if turn >= Self.turnBytes {
                turn = 0
                await self.letOthersRun()
            }
        }
    }

    private func deliver(from decoder: inout FrameDecoder) throws(LinkError) {
        while let frame = try Self.next(of: &decoder) { try self.end.receive(frame) }
    }

    private static func next(of decoder: inout FrameDecoder) throws(LinkError) -> Frame? {
        do throws(FormatError) { return try decoder.next() } catch { throw .format(error) }
    }

    /// Reads once, waiting at most `limit` for something to read; says how many bytes came.
    private static func readMore(
        from channel: any SecureChannel, into decoder: inout FrameDecoder, by limit: Duration
    ) async throws(LinkError) -> Int {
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
        if decoder.awaitsSealed, let passage = channel.sealedPassage {
            return try decoder.fillSealed { payload, filled throws(StreamError) -> Int? in
                try passage.readSealedNow(into: payload, from: filled)
            }
        }
        return try decoder.fill { room throws(StreamError) -> Int? in
            try channel.readNow(into: room)
        }
    }

    /// The first frame of a connection.
    static func firstFrame(
        from channel: any SecureChannel, into decoder: inout FrameDecoder, deadline: Instant
    ) async throws(LinkError) -> Frame {
        while true {
            if let frame = try Self.next(of: &decoder) { return frame }
            _ = try await Self.readMore(
                from: channel, into: &decoder, by: deadline - channel.loop.now)
        }
    }

    // MARK: Writing

    private func write() async throws(LinkError) {
        let checksParts = self.channel.sealedPassage == nil
        var spare: [UInt8] = []
        var turn = 0
        while true {
            switch self.end.writerStep(spare: &spare, checksParts: checksParts) {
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
                    await self.letOthersRun()
                }
            }
        }
    }

    private func write(_ batch: OutgoingBatch) async throws(StreamError) {
        var written = 0
        if batch.isPartSealed, let passage = self.channel.sealedPassage {
            // The end of the frames is the header of the part.
            let ahead = min(batch.frames.count, SealedRecord.plainLimitBytes)
            try await self.write(batch, from: &written, to: batch.frames.count - ahead)
            while try !Self.writeSealedNow(batch, from: written, through: passage) {
                try await self.writable()
            }
        } else {
            try await self.write(batch, from: &written, to: batch.countBytes)
        }
    }

    private func writable() async throws(StreamError) {
        try await self.channel.writable(by: self.channel.loop.now + self.limits.silenceLimit)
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
        _ batch: OutgoingBatch, from start: Int, through passage: any SealedPassage
    ) throws(StreamError) -> Bool {
        let result: Result<Bool, StreamError> = batch.frames.withUnsafeBytes { frames in
            batch.part.withUnsafeBytes { part in
                let ahead = UnsafeRawBufferPointer(rebasing: frames[start...])
                do throws(StreamError) {
                    return .success(try passage.writeNow(ahead, thenSealed: part))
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

    /// Says that this side is there whenever it has said nothing for a while. Each side does so,
    /// so that nobody needs to answer.
    ///
    /// Links look at the same moments, and so do all nodes of one machine: one wake-up serves many.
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

    /// Cancellation shows at the next read or write, on the closed channel.
    private func letOthersRun() async {
        do { try await self.channel.loop.sleep(for: .zero) } catch { return }
    }
}
