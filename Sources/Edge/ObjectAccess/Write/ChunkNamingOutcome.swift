import Catalog
import Primitives

/// The outcome of a command that names stored chunks.
package protocol ChunkNamingOutcome {
    /// The condemned chunk for which the command was refused; nil if it was not.
    var condemnedChunk: ChunkName? { get }
}

extension PutObject.Outcome: ChunkNamingOutcome {
    package var condemnedChunk: ChunkName? {
        if case .chunkCondemned(let name) = self { name } else { nil }
    }
}

extension PutPart.Outcome: ChunkNamingOutcome {
    package var condemnedChunk: ChunkName? {
        if case .chunkCondemned(let name) = self { name } else { nil }
    }
}

extension DriveOutcome: ChunkNamingOutcome {
    package var condemnedChunk: ChunkName? {
        if case .chunkCondemned(let name) = self { name } else { nil }
    }
}
