/// What a cluster would lose if some nodes went now; see `ClusterStatus.loss`.
public struct Loss: Equatable, Sendable {
    /// What becomes of one kind of data. The text is the reason, for the operator.
    public enum Verdict: Equatable, Sendable {
        case safe
        /// The evidence is incomplete or out of date. This is never shown as safe.
        case unknown(String)
        /// More is gone than the redundancy covers.
        case lost(String)

        public var isUnknown: Bool { if case .unknown = self { true } else { false } }
        public var isLost: Bool { if case .lost = self { true } else { false } }

        public var reason: String? {
            switch self {
            case .safe: nil
            case .unknown(let reason), .lost(let reason): reason
            }
        }
    }

    /// Whether every chunk stays readable.
    public let chunks: Verdict
    /// Whether every group keeps its quorum.
    public let metadata: Verdict
    /// Whether enough stores accept new chunks.
    public let uploads: Verdict
    public let keepsEdge: Bool

    /// Whether everything that was acknowledged is known to survive.
    public var keepsData: Bool { self.chunks == .safe && self.metadata == .safe }
}

/// The chunks in use that depend on one node, counted from their rows. Unlike the ledgers it is
/// exact, but it takes a scan of all groups.
public struct ChunkCensus: Equatable, Sendable {
    /// The chunks that can't be read even now, and of which the node may have a part.
    public var unreadable = 0
    /// The chunks that the other holders couldn't supply.
    public var lastCopies = 0
    /// The chunks that would depend on a holder outside `ClusterStatus.reliableStores`.
    public var unconfirmed = 0
    /// Whether no slot was moved or restored during the scan, which could have hidden rows.
    public var isComplete = true

    public init() {}

    public var total: Int { self.unreadable + self.lastCopies + self.unconfirmed }
}
