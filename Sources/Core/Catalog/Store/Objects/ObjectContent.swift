import Placement
import Primitives
import Wire

/// The data that a command stores as an object or part.
@Wire public struct ObjectContent: WireMessage, Equatable {
    /// An inline or chunked manifest. Only an upload can create a multipart one.
    @Label("_") public let manifest: Manifest
    /// The oldest layout used to place any of the chunks. It is `.none` if a home is missing a
    /// copy, which makes the leader repair it.
    public let placedBy: LayoutVersion
    /// The version of the bucket whose key encrypted the data. The command is refused if it isn't
    /// the current one: an edge may still cache the key of a bucket that was deleted and recreated,
    /// and data encrypted with that key would be unreadable.
    public let sealedFor: VersionID
    /// A lower bound, on the edge's wall clock, for when it sealed the command's first new chunk,
    /// or `nil` if there is none.
    ///
    /// A chunk without a row is either new, or was deleted so long ago that its tombstone is gone.
    /// The latter can happen if an edge is suspended between storing a chunk and committing it. A
    /// command that references such a chunk is therefore refused with `.chunkMarkedForDeletion`
    /// unless this time is within `CatalogLimits.newChunkLifetime`.
    public private(set) var oldestSealed: Timestamp?
    public private(set) var deduplication: Deduplication = .none

    private var isWellFormed: Bool {
        switch self.manifest {
        case .chunks(let chunks): self.deduplication.fits(chunkCount: chunks.count)
        case .inline: self.deduplication == .none
        case .parts: false
        }
    }

    /// Returns whether the content is consistent with an object or part of `size` bytes.
    func allows(size: UInt64) -> Bool {
        switch self.manifest {
        case .inline: size <= UInt64(CatalogLimits.inlineBytes)
        case .chunks(let chunks): size == chunks.reduce(0) { $0 + UInt64($1.plainLength) }
        case .parts: false
        }
    }
}

extension ObjectContent {
    /// Creates content from at most `CatalogLimits.chunksPerRow` chunks that the bucket has.
    public init(sharing chunks: [ChunkReference], sealedFor: VersionID) {
        self.init(
            .chunks(chunks), placedBy: .none, sealedFor: sealedFor,
            deduplication: Deduplication(shared: chunks.indices.map { UInt16($0) }))
    }
}
