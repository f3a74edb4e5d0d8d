import Compression
import IORuntime
import Synchronization

/// Bounds the memory and CPU time that an edge spends on content codings. When either is used up,
/// bodies travel uncompressed.
package final class CompressionBudget: Sendable {
    /// Each decoder may hold a window of 8 MiB, which a few bytes of input can fill.
    private static let maxDecoders = 64
    /// With this many pieces waiting for a thread, the CPU is scarcer than the network.
    private static let maxQueuedPieces = 16
    /// A smaller piece is compressed in about the time that it takes to wake a thread.
    private static let minOffloadedBytes = 8 << 10

    private let environment: any Environment
    private let decoders = Atomic(0)
    private let queuedPieces = Atomic(0)

    package init(_ environment: any Environment) { self.environment = environment }

    /// Reserves memory for a decoder. Returns `false` if there is none left.
    func reserveDecoder() -> Bool {
        if self.decoders.add(1, ordering: .relaxed).newValue <= Self.maxDecoders { return true }
        self.releaseDecoder()
        return false
    }

    func releaseDecoder() { self.decoders.subtract(1, ordering: .relaxed) }

    /// Whether new responses should be sent uncompressed.
    var isOverloaded: Bool { self.queuedPieces.load(ordering: .relaxed) >= Self.maxQueuedPieces }

    /// Compresses a piece without blocking the event loop.
    func compress(
        _ piece: ArraySlice<UInt8>, isLast: Bool, with compressor: inout StreamCompressor
    ) async -> [UInt8] {
        guard piece.count >= Self.minOffloadedBytes else {
            return compressor.compress(piece, isLast: isLast)
        }
        self.queuedPieces.add(1, ordering: .relaxed)
        defer { self.queuedPieces.subtract(1, ordering: .relaxed) }
        let (output, after) = await self.environment.blocking(.compute) { [compressor] in
            var compressor = compressor
            let output = compressor.compress(piece, isLast: isLast)
            return (output, compressor)
        }
        compressor = after
        return output
    }
}
