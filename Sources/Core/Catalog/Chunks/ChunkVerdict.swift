internal import Primitives
internal import Wire

/// The outcome for one chunk of a command. Raw values never change.
package enum ChunkVerdict: UInt8, Sendable {
    /// The chunk is in the state that the command asks for.
    case done = 1
    /// A manifest names it.
    case referenced = 2
    /// No manifest names it, and the leader will condemn it.
    case unreferenced = 3
    /// The group does not own its slot.
    case slotNotOwned = 4
    /// There is no row for it.
    case absent = 5
    /// It is not condemned.
    case notCondemned = 7
    /// Its grace, or the time for which it is remembered, is not over yet.
    case tooEarly = 8
    /// The chunk's row would exceed a limit of `CatalogLimits`.
    case limitReached = 9
    /// The chunk's count was corrected after the audited state, or can't be what the audit says. Or
    /// a node was told something new after it had asked what to do.
    case outdated = 10
    /// A manifest names it, but its holders were already told to delete it. Data may be lost.
    case lost = 11
}

extension ByteReader {
    mutating func readChunkKeys() throws(FormatError) -> [ChunkKey] {
        try self.readMessages(field: "chunks", limit: CatalogLimits.chunksPerSweep)
    }

    mutating func readVerdicts() throws(FormatError) -> [ChunkVerdict] {
        try self.readArray(field: "verdicts", limit: CatalogLimits.chunksPerSweep) {
            (reader) throws(FormatError) in
            let at = reader.offset
            guard let verdict = ChunkVerdict(rawValue: try reader.read()) else {
                throw .invalid(field: "verdict", offset: at)
            }
            return verdict
        }
    }
}
