import Placement
import Primitives
import Wire

/// The erasure coding of one chunk. Each fragment is repaired like a chunk with one home.
///
/// **Invariants.** `Chunks.setRow` refuses any row that breaks one; see `ChunkRow.maySucceed`.
///
/// 1. Only a report of loss or damage takes a chunk's margin below 2.
/// 2. The whole copies are deleted only when all fragments have holders.
/// 3. No node is given two fragments of a chunk.
/// 4. Fragments count only if all homes have computed the same digests, and no single node had a
///    part in all those computations. The digests then never change, and every later confirmation
///    must match them.
@Wire public struct ChunkCoding: WireMessage, Equatable {
    /// The margin of three copies.
    public static let minMargin = 2

    public enum Phase: UInt8, WireMessage {
        /// The homes cut their fragments, and only the whole copies count. Ends when all agree, or
        /// is abandoned.
        case encoding = 1
        /// The fragments replace the whole copies. Ends when the layout no longer has this code.
        case coded
        /// The homes decode whole copies. The coding ends when all exist.
        case decoding
        /// Like `decoding`, but with the priority of a repair.
        case evacuating
    }

    public let code: ErasureCode
    public var phase: Phase
    /// The digest of each fragment, or none before the first confirmation.
    @Limit(ErasureCode.maxFragments) public var digests: [FragmentDigest] = []
    /// The log time at which the running conversion began.
    public var since: Timestamp?
    /// During encoding, the nodes that were the source or the sender of every confirmation so far.
    /// Each of them could have forged the digests alone.
    @Limit(2) public var reliesOn: [NodeID] = []

    private var isWellFormed: Bool {
        self.digests.count == self.code.fragmentCount
            || self.digests.isEmpty && self.phase == .encoding
    }

    /// Records a home's evidence during encoding. Returns `false` if it contradicts another's.
    mutating func accept(_ evidence: CodingEvidence, from node: NodeID) -> Bool {
        let involved = [node, evidence.source ?? node]
        if self.digests.isEmpty { (self.digests, self.reliesOn) = (evidence.digests, involved) }
        self.reliesOn.removeAll { !involved.contains($0) }
        return self.digests == evidence.digests || PlantedBug.trustLyingSource.isPlanted
    }
}

/// The first 128 bits of the SHA-256 of a fragment's record.
@Wire public struct FragmentDigest: WireMessage, Equatable {
    public let high: UInt64
    public let low: UInt64
}

/// What a store confirms about its record of a chunk that has a `ChunkCoding`.
@Wire public struct CodingEvidence: WireMessage, Equatable {
    /// The digests that the store has computed during encoding, or later checked the record by.
    @Limit(ErasureCode.maxFragments) public let digests: [FragmentDigest]
    /// The node whose whole copy they were computed from.
    public private(set) var source: NodeID?
}

extension ChunkRow {
    /// Whether a live chunk breaks invariant 3 of `ChunkCoding`.
    var colocatesFragments: Bool {
        let given = (self.coding?.code.fragments ?? []).flatMap {
            self[$0].holders + self[$0].pendingCopies
        }
        return self.isLive && Set(given).count < given.count
    }

    /// Returns whether this row may replace another under the invariants of `ChunkCoding`.
    ///
    /// - Parameter lost: The nodes whose records the command reports as lost or damaged.
    public func maySucceed(_ before: ChunkRow, lost: [NodeID] = []) -> Bool {
        guard self.isLive, before.isLive, self.coding != nil || before.coding != nil,
            self.coding != before.coding || self.records != before.records,
            !PlantedBug.deleteCopiesEarly.isPlanted, !PlantedBug.colocateFragments.isPlanted
        else { return true }
        let fragments = (self.coding?.code.fragments ?? []).map { self[$0] }
        // Invariant 3.
        guard !self.colocatesFragments else { return false }

        // Invariant 2: the last whole copies go only if they were lost, or all fragments exist.
        let isComplete = self.verifiedCoding != nil && !fragments.contains(where: \.holders.isEmpty)
        if self.holders.isEmpty, !before.holders.allSatisfy(lost.contains), !isComplete {
            return false
        }

        // Invariant 4: encoding ends only once no single node could have forged the digests.
        if let coding = self.verifiedCoding {
            guard let old = before.coding, old.digests == coding.digests,
                old.phase != .encoding || isComplete && old.reliesOn.isEmpty
            else { return false }
        }
        // Invariant 1: a margin that is already below 2, given the losses, must not fall further.
        return self.margin >= min(ChunkCoding.minMargin, before.margin { !lost.contains($0) })
    }
}
