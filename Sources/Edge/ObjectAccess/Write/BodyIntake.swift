import ChunkProtocol
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Reads one body into chunk drafts, within the memory budget that all uploads share.
///
/// An upload starts with little memory and gets more as its bytes arrive, so a thousand slow
/// clients need little. It waits for memory only between chunks. If it can't grow in the middle of
/// a chunk, it ends the chunk early, sends it and releases its memory. While other uploads are
/// waiting or using the reserve, a chunk that is slow to fill also ends early.
struct BodyIntake {
    private let writer: BodyWriter
    private let declared: DeclaredBody
    private let quotaBytes: UInt64
    private let loop: any EventLoop
    /// The number of bytes received so far.
    private(set) var receivedBytes: UInt64 = 0
    /// The maximum size of the next chunk.
    var chunkBytes: Int

    /// The initial capacity of a chunk, which is also the minimum size of one that ends early.
    private static let firstBytes = 16 << 10
    /// The maximum growth of a chunk in one step.
    private static let maxStepBytes = 1 << 20
    /// If a step takes longer than this to fill, the next step is only one frame.
    private static let quickFill: Duration = .seconds(1)

    init(_ writer: BodyWriter, _ declared: DeclaredBody, quotaBytes: UInt64, on loop: any EventLoop)
    {
        self.writer = writer
        self.declared = declared
        self.quotaBytes = quotaBytes
        self.loop = loop
        self.chunkBytes = writer.settings.chunkBytes
    }

    /// The next chunk of a body.
    struct Arrived: Sendable {
        let draft: TakeOnce<ChunkDraft>
        let plainBytes: Int
        /// The draft's reservation, to be released with it, or `nil` if the draft is empty.
        let permit: FairBudget.Permit?
        let isLast: Bool
    }

    /// Reads the next chunk. Its draft is empty if the body has ended. Without a declared length,
    /// the end may be detected only after the last chunk.
    ///
    /// - Parameter deadline: When to stop waiting for memory.
    mutating func nextChunk(
        from source: any BodySource, waitingUntil deadline: Instant
    ) async throws -> Arrived {
        var draft = ChunkDraft()
        let first = min(Self.firstBytes, self.bytesLeft(in: draft))
        guard first > 0 else {
            try await self.expectEnd(of: source)
            return Arrived(draft: TakeOnce(draft), plainBytes: 0, permit: nil, isLast: true)
        }
        let permit = try await self.writer.takeMemory(first, on: self.loop, by: deadline)
        draft.grow(by: first)
        do {
            let isLast = try await self.fill(&draft, under: permit, from: source)
            let plainBytes = draft.plainBytes
            if plainBytes == 0 { self.writer.budget.release(permit) }
            return Arrived(
                draft: TakeOnce(draft), plainBytes: plainBytes,
                permit: plainBytes == 0 ? nil : permit, isLast: isLast)
        } catch {
            self.writer.budget.release(permit)
            throw error
        }
    }

    /// Returns an upper bound on the bytes that the chunk can still take.
    private func bytesLeft(in draft: ChunkDraft) -> Int {
        let inChunk = self.chunkBytes - draft.plainBytes
        guard let declared = self.declared.sizeBytes else { return inChunk }
        return Int(min(UInt64(inChunk), declared - self.receivedBytes))
    }

    /// Reads until the chunk ends, and returns whether the body has ended too.
    private mutating func fill(
        _ draft: inout ChunkDraft, under permit: FairBudget.Permit, from source: any BodySource
    ) async throws -> Bool {
        let begun = self.loop.now
        var stepBegun = begun
        var step = Self.firstBytes
        while true {
            if draft.isFull {
                let remaining = self.bytesLeft(in: draft)
                if remaining == 0 { return try await self.hasEnded(source) }
                let now = self.loop.now
                let isQuick = now - stepBegun < Self.quickFill
                step = isQuick ? min(4 * step, Self.maxStepBytes) : SealedLayout.frameBytes
                stepBegun = now
                let growth = draft.growth(upTo: min(step, remaining))
                guard self.writer.budget.extend(permit, by: growth) else {
                    self.writer.counters.chunksEndedEarly.add()
                    return false
                }
                draft.grow(by: growth)
            }
            let count = try await draft.read(from: source)
            if count == 0 { return true }
            self.receivedBytes += UInt64(count)
            if self.receivedBytes > self.writer.settings.maxBodyBytes {
                throw AccessError.bodyTooLarge(limitBytes: self.writer.settings.maxBodyBytes)
            }
            if self.receivedBytes > self.quotaBytes { throw AccessError.quotaExceeded }
            if self.writer.budget.isContended, draft.plainBytes >= Self.firstBytes,
                self.loop.now - begun >= Self.quickFill, self.bytesLeft(in: draft) > 0
            {
                self.writer.counters.chunksEndedEarly.add()
                return false
            }
        }
    }

    /// Returns whether the body has reached its declared length at the end of a full chunk.
    private func hasEnded(_ source: any BodySource) async throws -> Bool {
        guard let declared = self.declared.sizeBytes, declared == self.receivedBytes else {
            return false
        }
        try await self.expectEnd(of: source)
        return true
    }

    /// Throws if the body continues past its declared length.
    private func expectEnd(of source: any BodySource) async throws {
        guard try await source.next(upTo: 1).isEmpty else { throw AccessError.bodyIncomplete }
    }
}

/// A box that transfers a value to one new owner. No second reference remains, so the owner can
/// mutate it in place without a copy.
final class TakeOnce<Value: Sendable>: Sendable {
    private let value: Mutex<Value?>

    init(_ value: consuming Value) { self.value = Mutex(value) }

    /// Removes and returns the value. It must be called only once.
    func take() -> Value {
        guard let value = self.value.withLock({ $0.take() }) else {
            brokenInvariant("the value is taken only once")
        }
        return value
    }
}
