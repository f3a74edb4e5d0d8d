import Placement
import Primitives
import Wire

/// The work that remains until a chunk's copies match the layout.
///
/// **Invariant.** A copy of a live chunk is deleted only after every home of the chunk has a
/// verified, durable copy. Four rules ensure this, each enforced when a command is applied:
///
/// 1. A node becomes a *holder* when a commit lists it, after its store has synced the chunk, or
///    when it reports that it has read its copy back. It stops being a holder as soon as any node
///    reports that copy as missing or corrupt.
/// 2. Only `PlaceChunks` instructs holders to delete their copies, and only if every home is a
///    holder. The group refuses the command unless the homes come from the layout that it follows.
///    A stray copy, which no row lists, is deleted only while the chunk is fully replicated.
/// 3. A node must confirm a pending deletion before it is asked for a new copy. A store never
///    deletes and copies chunks concurrently.
/// 4. A node's confirmation of a copy counts only if the node had seen its latest instruction
///    (`instructedAt`). A delayed confirmation is therefore never mistaken for that of a later
///    copy.
///
/// **Races.**
///
/// - *The layout changes during copying.* The leader checks the row against the new layout, and
///   cancels the pending copies of nodes that are no longer homes.
/// - *A node with a pending deletion becomes a home again.* It confirms the deletion but keeps any
///   copy that it still has, and then verifies or creates one.
/// - *An edge places chunks by a stale layout.* Its commit states the layout version, so the leader
///   checks the chunks against the current one (`isUnplaced`).
/// - *A holder is drained or removed before the commit.* The `HolderRule` refuses the commit.
/// - *A slot moves.* Its rows move with it, and the new group checks them against its own layout.
/// - *The chunk is marked for deletion.* Its pending copies are suspended, and resume if a recount
///   restores the chunk.
/// - *A node is removed, or unreachable for a long time.* It becomes a `FormerHolder`. If it
///   returns as a home, it confirms the copies that it has kept, and reports the others as strays.
@Wire public struct ChunkRepair: WireMessage, Equatable {
    /// The log time since which the chunk has needed repair.
    public var since: Timestamp
    /// The nodes that must create or verify a copy, in ascending order.
    @Limit(CatalogLimits.nodesPerChunk) public var pendingCopies: [NodeID] = []
    /// The nodes that must delete their copy and haven't confirmed it yet, in ascending order.
    @Limit(CatalogLimits.nodesPerChunk) public var pendingDeletions: [NodeID] = []
    /// The log index at which a node was last instructed to create, verify or delete a copy.
    public var instructedAt: LogIndex = .zero
    /// Whether the leader must check the chunk against the layout.
    public var isUnplaced = false

    var isComplete: Bool {
        self.pendingCopies.isEmpty && self.pendingDeletions.isEmpty && !self.isUnplaced
    }
}

/// The nodes that have, or must create or delete, one *record*: a whole chunk or one fragment.
@Wire public struct RecordCopies: WireMessage, Equatable {
    /// The fragment, or `nil` for the whole chunk.
    public let fragment: FragmentID?
    @Limit(CatalogLimits.nodesPerChunk) public var holders: [NodeID] = []
    public var repair: ChunkRepair?
    @Limit(CatalogLimits.nodesPerChunk) public var formerHolders: [FormerHolder] = []

    public var pendingCopies: [NodeID] { self.repair?.pendingCopies ?? [] }
    public var pendingDeletions: [NodeID] { self.repair?.pendingDeletions ?? [] }

    /// The holders and the nodes with an instruction, in ascending order.
    public var nodes: [NodeID] {
        Set(self.holders + self.pendingCopies + self.pendingDeletions).sorted()
    }

    /// Edits the repair, which exists only while it has work, and dates any new instruction.
    mutating func instruct(at time: InstructionTime, _ edit: (inout ChunkRepair) -> Void) {
        var repair = self.repair ?? ChunkRepair(since: time.date)
        edit(&repair)
        repair.pendingCopies = Set(repair.pendingCopies).sorted()
        repair.pendingDeletions = Set(repair.pendingDeletions).sorted()
        if repair.pendingCopies != self.pendingCopies
            || repair.pendingDeletions != self.pendingDeletions
        {
            repair.instructedAt = time.index
        }
        self.repair = repair.isComplete ? nil : repair
    }

    /// Asks a node to verify its copy, and removes it from the holders until it has.
    mutating func requestVerification(from node: NodeID, at time: InstructionTime) {
        self.holders.removeAll { $0 == node }
        self.instruct(at: time) { $0.pendingCopies.append(node) }
    }

    /// Remembers that a node may have a copy, which was verified if it was written before `until`.
    mutating func remember(_ node: NodeID, until: Timestamp = Timestamp(milliseconds: 0)) {
        guard !self.formerHolders.contains(where: { $0.node == node }) else { return }
        self.formerHolders = Array(self.formerHolders.suffix(FormerHolder.maxCount - 1))
        self.formerHolders.append(FormerHolder(node: node, until: until))
    }

    /// Asks the homes for their missing copies. If none is missing, asks all other holders to
    /// delete theirs.
    mutating func place(at homes: [NodeID], _ time: InstructionTime) {
        let missing = homes.filter { !self.holders.contains($0) }
        let surplus = missing.isEmpty ? self.holders.filter { !homes.contains($0) } : []
        self.holders.removeAll(where: surplus.contains)
        self.instruct(at: time) {
            $0.pendingCopies = missing
            $0.pendingDeletions += surplus
        }
    }

    /// Asks all nodes to delete their copies. Former holders will report theirs as strays.
    mutating func retire(at time: InstructionTime) {
        let nodes = self.nodes
        (self.holders, self.formerHolders) = ([], [])
        self.instruct(at: time) {
            ($0.pendingCopies, $0.pendingDeletions, $0.isUnplaced) = ([], nodes, false)
        }
    }
}

/// The log index and log time of an instruction to a store.
typealias InstructionTime = (index: LogIndex, date: Timestamp)
