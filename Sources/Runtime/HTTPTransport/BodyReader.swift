import HTTPSyntax
import IORuntime
import Primitives

/// Reads a message body from a connection. The server and the client both use it.
final class BodyReader {
    private let messages: MessageStream
    private(set) var decoder: BodyDecoder
    /// Whether an immediate TCP ACK was sent for the head.
    private var hasAcknowledged = false

    init(_ messages: MessageStream, framing: BodyFraming, limits: HeadLimits) {
        self.messages = messages
        self.decoder = BodyDecoder(framing, limits: limits)
        // Acknowledge now, so that the body arrives while the responder processes the head.
        if messages.received.isEmpty { self.acknowledge() }
    }

    private func acknowledge() {
        guard !self.hasAcknowledged else { return }
        self.hasAcknowledged = true
        self.messages.stream.acknowledge()
    }

    enum Failure: Error {
        case stream(StreamError)
        case refused(HTTPRefusal)
    }

    private enum Taken {
        case bytes(Int)
        case end
        case nothingYet
    }

    /// Reads up to `limit` bytes. The result is empty at the end of the body.
    func read(upTo limit: Int, by deadline: Instant) async throws(Failure) -> [UInt8] {
        while true {
            if self.decoder.isEnded { return [] }
            let expected = self.decoder.remaining ?? .max
            let capacity = Int(min(UInt64(limit), expected))
            var outcome: Result<Taken, Failure> = .success(.end)
            let bytes = [UInt8](unsafeUninitializedCapacity: capacity) { buffer, count in
                outcome = self.takeNow(into: UnsafeMutableRawBufferPointer(buffer))
                if case .success(.bytes(let taken)) = outcome { count = taken }
            }
            switch try outcome.get() {
            case .bytes:
                if self.messages.mustYield { try await self.yield() }
                // Tiny chunks take much time for few bytes.
                if !self.messages.received.isEmpty { await LoopAccount.awaitTurn() }
                return bytes
            case .end: return []
            case .nothingYet: try await self.wait(by: deadline)
            }
        }
    }

    /// Reads into a range of `bytes` and returns the number of bytes, or 0 at the end of the body.
    func read(
        into bytes: inout [UInt8], at part: Range<Int>, by deadline: Instant
    ) async throws(Failure) -> Int {
        while true {
            let taken = bytes.withUnsafeMutableBytes {
                self.takeNow(into: UnsafeMutableRawBufferPointer(rebasing: $0[part]))
            }
            switch try taken.get() {
            case .bytes(let count):
                if self.messages.mustYield { try await self.yield() }
                if !self.messages.received.isEmpty { await LoopAccount.awaitTurn() }
                return count
            case .end: return 0
            case .nothingYet: try await self.wait(by: deadline)
            }
        }
    }

    private func yield() async throws(Failure) {
        do throws(StreamError) { try await self.messages.yield() } catch {
            throw .stream(error)
        }
    }

    private func wait(by deadline: Instant) async throws(Failure) {
        self.acknowledge()
        do throws(StreamError) { try await self.messages.bodyReadable(by: deadline) } catch {
            throw .stream(error)
        }
    }

    /// Takes available body bytes from the queue, or directly from the stream, without waiting.
    private func takeNow(into buffer: UnsafeMutableRawBufferPointer) -> Result<Taken, Failure> {
        while true {
            let queue = self.messages.received
            switch self.decoder.step(queue.bytes, atMost: buffer.count) {
            case .refused(let refusal): return .failure(.refused(refusal))
            case .end(let consumed):
                queue.consume(consumed)
                return .success(.end)
            case .bytes(let range):
                buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: queue.bytes[range]))
                queue.consume(range.upperBound)
                self.messages.bodyMoved(range.count)
                return .success(.bytes(range.count))
            case .needMore(let consumed):
                queue.consume(consumed)
                switch self.receive(into: buffer) {
                case .failure(let error): return .failure(error)
                case .success(.queued): continue
                case .success(.taken(let taken)): return .success(taken)
                }
            }
        }
    }

    private enum Received {
        /// Bytes were added to the queue and must be decoded.
        case queued
        case taken(Taken)
    }

    private func receive(
        into buffer: UnsafeMutableRawBufferPointer
    ) -> Result<Received, Failure> {
        // `run` bytes of the body come next, without framing between them. If nothing is queued
        // before them, they can go straight into the caller's buffer, which saves a copy.
        let run = self.decoder.run
        let isDirect = run > 0 && self.messages.received.isEmpty
        do throws(StreamError) {
            let window = UnsafeMutableRawBufferPointer(
                rebasing: buffer.prefix(Int(min(run, UInt64(buffer.count)))))
            let count =
                isDirect ? try self.messages.readNow(into: window) : try self.messages.fillNow()
            guard let count else { return .success(.taken(.nothingYet)) }
            if count == 0 {
                return self.decoder.streamEnded()
                    ? .success(.taken(.end)) : .failure(.stream(.endedEarly))
            }
            guard isDirect else { return .success(.queued) }
            self.decoder.consumeRun(count)
            self.messages.bodyMoved(count)
            return .success(.taken(.bytes(count)))
        } catch {
            return .failure(.stream(error))
        }
    }
}
