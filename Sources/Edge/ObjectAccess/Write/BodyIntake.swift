import ChunkProtocol
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Reads one body into drafts of chunks, within the memory that all uploads share.
///
/// An upload begins with little memory and gets more as its bytes arrive, so that a thousand slow
/// clients need little. An upload waits for memory only between chunks. If it gets no more in the
/// middle of a chunk, it ends the chunk early, sends it and releases its memory. While other
/// uploads wait, a chunk that has been filling for long also ends early.
struct BodyIntake {
    private let writer: BodyWriter
    private let stated: StatedBody
    private let loop: any EventLoop
    /// How many bytes of the body have arrived.
    private var receivedBytes: UInt64 = 0
    /// The largest size of the next chunk; 0 if the body must end.
    var chunkBytes: Int

    /// The memory that a chunk begins with. A chunk that ends early has at least as many bytes.
    private static let firstBytes = 16 << 10
    /// The most that a chunk grows by at once.
    private static let maxStepBytes = 1 << 20
    /// If new memory takes longer than this to fill, the chunk next grows by only one frame.
    private static let quickFill: Duration = .seconds(1)

    init(_ writer: BodyWriter, _ stated: StatedBody, on loop: any EventLoop) {
        self.writer = writer
        self.stated = stated
        self.loop = loop
        self.chunkBytes = writer.settings.chunkBytes
    }

    /// The next chunk of a body.
    struct Arrived: Sendable {
        let draft: Handover<ChunkDraft>
        let plainBytes: Int
        /// The draft's share of the budget, to be released with it; nil for an empty draft.
        let ticket: ByteBudget.Ticket?
        let isLast: Bool
    }

    /// Reads the next chunk. Its draft is empty if the body has ended. If the client stated no
    /// length, the end shows only after the last chunk.
    ///
    /// - Parameter deadline: until when to wait for memory.
    mutating func nextChunk(
        from source: any BodySource, waitingUntil deadline: Instant
    ) async throws(AccessError) -> Arrived {
        var draft = ChunkDraft()
        let first = min(Self.firstBytes, self.roomLeft(in: draft))
        guard first > 0 else {
            try await self.expectEnd(of: source)
            return Arrived(draft: Handover(draft), plainBytes: 0, ticket: nil, isLast: true)
        }
        guard
            let ticket = await self.writer.budget.take(first, on: self.loop, by: deadline)
        else {
            self.writer.counters.uploadsRefusedForMemory.add()
            throw .overloaded
        }
        draft.grow(by: first)
        do throws(AccessError) {
            let isLast = try await self.fill(&draft, under: ticket, from: source)
            let plainBytes = draft.plainBytes
            if plainBytes == 0 { self.writer.budget.release(ticket) }
            return Arrived(
                draft: Handover(draft), plainBytes: plainBytes,
                ticket: plainBytes == 0 ? nil : ticket, isLast: isLast)
        } catch {
            self.writer.budget.release(ticket)
            throw error
        }
    }

    /// How many more bytes the chunk may take, as far as is known.
    private func roomLeft(in draft: ChunkDraft) -> Int {
        let inChunk = self.chunkBytes - draft.plainBytes
        guard let stated = self.stated.sizeBytes else { return inChunk }
        return Int(min(UInt64(inChunk), stated - self.receivedBytes))
    }

    /// Reads until the chunk ends, and returns whether the body has ended too.
    private mutating func fill(
        _ draft: inout ChunkDraft, under ticket: ByteBudget.Ticket, from source: any BodySource
    ) async throws(AccessError) -> Bool {
        let begun = self.loop.now
        var stepBegun = begun
        var step = Self.firstBytes
        while true {
            if draft.isFull {
                let room = self.roomLeft(in: draft)
                if room == 0 { return try await self.hasEnded(source) }
                let now = self.loop.now
                let isQuick = now - stepBegun < Self.quickFill
                step = isQuick ? min(4 * step, Self.maxStepBytes) : SealedLayout.frameBytes
                stepBegun = now
                let growth = draft.growth(upTo: min(step, room))
                guard self.writer.budget.extend(ticket, by: growth) else {
                    self.writer.counters.chunksEndedEarly.add()
                    return false
                }
                draft.grow(by: growth)
            }
            let count: Int
            do throws(BodyError) { count = try await draft.read(from: source) } catch {
                throw .source(error)
            }
            if count == 0 { return true }
            self.receivedBytes += UInt64(count)
            if self.receivedBytes > self.writer.settings.largestBodyBytes {
                throw .bodyTooLarge(limitBytes: self.writer.settings.largestBodyBytes)
            }
            if self.writer.budget.isShort, draft.plainBytes >= Self.firstBytes,
                self.loop.now - begun >= Self.quickFill, self.roomLeft(in: draft) > 0
            {
                self.writer.counters.chunksEndedEarly.add()
                return false
            }
        }
    }

    /// The chunk is full. Returns whether the body has ended too, by its stated length.
    private func hasEnded(_ source: any BodySource) async throws(AccessError) -> Bool {
        guard let stated = self.stated.sizeBytes, stated == self.receivedBytes else { return false }
        try await self.expectEnd(of: source)
        return true
    }

    /// All stated bytes have arrived, so the body must end.
    private func expectEnd(of source: any BodySource) async throws(AccessError) {
        let more: [UInt8]
        do throws(BodyError) { more = try await source.next(upTo: 1) } catch {
            throw .source(error)
        }
        guard more.isEmpty else { throw .bodyIncomplete }
    }
}

/// A value that one owner passes to the next. There is never a second copy, so the next owner can
/// change it in place.
final class Handover<Value: Sendable>: Sendable {
    private let value: Mutex<Value?>

    init(_ value: consuming Value) { self.value = Mutex(value) }

    /// - Precondition: called once.
    func take() -> Value {
        guard let value = self.value.withLock({ $0.take() }) else {
            brokenInvariant("a value is handed over once")
        }
        return value
    }
}
