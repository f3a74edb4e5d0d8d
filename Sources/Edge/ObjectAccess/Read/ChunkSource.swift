import Catalog
import IORuntime
import Primitives

/// The content of one version. Any number of readers may share it, on any loop.
package enum ReadableContent: Sendable {
    case inline([UInt8])
    case chunks(any ChunkSource)
}

/// Where a version's chunks come from: the cluster for an edge, and an edge for a cache node.
package protocol ChunkSource: Sendable {
    /// All of the version's chunks, if they are known without a query. By default, `nil`.
    var onlyRun: ChunkRun? { get }

    /// Returns the run that contains the byte at `position`, which must be within the version.
    /// Chunks come one run at a time, because an object may have fifty thousand.
    func run(at position: UInt64, deadline: Instant) async throws -> ChunkRun

    /// Fetches frames of one slice, bypassing this node's caches.
    func fetch(
        _ request: FrameRequest, on loop: any EventLoop, deadline: Instant
    ) async throws -> VerifiedFrames

    /// Returns their authenticated plaintext if that takes no waiting. By default, `nil`.
    func fetchNow(_ request: FrameRequest) -> [UInt8]?
}

extension ChunkSource {
    package var onlyRun: ChunkRun? { nil }

    package func fetchNow(_ request: FrameRequest) -> [UInt8]? { nil }
}

/// The chunks of a version whose manifest lists them directly.
struct ListedChunks: ChunkSource {
    let run: ChunkRun
    let bucket: BucketName
    let stores: ChunkReader

    var onlyRun: ChunkRun? { self.run }

    func run(at position: UInt64, deadline: Instant) -> ChunkRun { self.run }

    func fetch(
        _ request: FrameRequest, on loop: any EventLoop, deadline: Instant
    ) async throws -> VerifiedFrames {
        try await self.stores.read(request, in: self.bucket.slot, on: loop, deadline: deadline)
    }

    func fetchNow(_ request: FrameRequest) -> [UInt8]? { self.stores.readNow(request) }
}
