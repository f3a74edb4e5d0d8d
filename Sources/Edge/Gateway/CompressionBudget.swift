import CachePolicy
import Compression
import IORuntime
import Synchronization

/// Bounds the memory and CPU time that an edge spends on content codings. Beyond its share of
/// either, a tenant's bodies travel uncompressed.
package final class CompressionBudget: Sendable {
    /// All that the output for a piece of a stored object depends on.
    struct PieceKey: Hashable {
        /// The object's encoded head, which no other content has.
        let object: [UInt8]
        let coding: ContentCoding
        let range: Range<Int>
        let isLast: Bool
    }

    private typealias Piece = (output: [UInt8], after: StreamCompressor)

    private static let cacheBytes = 16 << 20
    private static let entryOverheadBytes = 256
    /// Each decoder may hold a window of 8 MiB, which a few bytes of input can fill.
    private static let maxDecoders = 64
    /// With this many pieces waiting for a thread, the CPU is scarcer than the network.
    private static let maxQueuedPieces = 16
    /// The decoders and pieces for tenants that find all others taken.
    private static let reserve = 16
    /// A smaller piece is compressed in about the time that it takes to wake a thread.
    private static let minOffloadedBytes = 8 << 10

    private let environment: any Environment
    private let cache = Mutex(
        SieveCache<PieceKey, Piece>(capacityBytes: CompressionBudget.cacheBytes))
    let decoders = FairBudget(
        .compression, capacity: CompressionBudget.maxDecoders, reserve: CompressionBudget.reserve)
    private let pieces = FairBudget(
        .compression, capacity: CompressionBudget.maxQueuedPieces,
        reserve: CompressionBudget.reserve)

    package init(_ environment: any Environment) { self.environment = environment }

    /// Whether the current tenant's new responses should be sent uncompressed.
    var isOverloaded: Bool {
        guard self.pieces.held >= Self.maxQueuedPieces else { return false }
        guard let permit = self.pieces.takeNow(1, cost: 0) else { return true }
        self.pieces.release(permit)
        return false
    }

    /// Compresses a piece of a stored object, unless its output is cached.
    func compress(
        _ piece: ArraySlice<UInt8>, for key: PieceKey, with compressor: inout StreamCompressor
    ) async -> [UInt8] {
        if let cached = self.cache.withLock({ $0.value(for: key) }) {
            compressor = cached.after
            return cached.output
        }
        // The copy frees the spare capacity, which is as large as the input.
        let output = await self.compress(piece, isLast: key.isLast, with: &compressor)
            .withUnsafeBufferPointer { Array($0) }
        let sizeBytes = output.count + key.object.count + Self.entryOverheadBytes
        self.cache.withLock { $0.insert((output, compressor), for: key, sizeBytes: sizeBytes) }
        return output
    }

    /// Compresses a piece without blocking the event loop.
    func compress(
        _ piece: ArraySlice<UInt8>, isLast: Bool, with compressor: inout StreamCompressor
    ) async -> [UInt8] {
        guard piece.count >= Self.minOffloadedBytes else {
            return compressor.compress(piece, isLast: isLast)
        }
        // A response that has begun continues without a permit. The lane itself is fair.
        let permit = self.pieces.takeNow(1, cost: piece.count)
        defer { if let permit { self.pieces.release(permit) } }
        let (output, after) = await self.environment.blocking(.compute) { [compressor] in
            var compressor = compressor
            let output = compressor.compress(piece, isLast: isLast)
            return (output, compressor)
        }
        compressor = after
        return output
    }
}
