import OrderedStorage
import Placement
import Primitives
import Wire

/// Returns one page of the copies that a node must create or verify.
@Wire public struct PendingCopiesQuery: Query {
    public static let rules = QueryRules(tag: 130, mayAnswerFromMemory: false)

    public let node: NodeID
    /// The previous page's `next`, or `nil` for the first page.
    public let after: PendingCopyCursor?
    @Limit(CatalogLimits.chunksPerSweep) public let limit: Int

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<PendingCopyPage> {
        .found(try view.pendingCopies(self))
    }
}

/// A position in a node's pending copies, which are ordered by priority and then by key.
@Wire public struct PendingCopyCursor: WireMessage, Equatable {
    let rawPriority: UInt8
    public let key: ChunkKey

    public var priority: CopyPriority { CopyPriority(rawValue: self.rawPriority) }

    /// Without a key, the position is before the first copy that has this priority.
    public init(_ priority: CopyPriority, key: ChunkKey? = nil) {
        self.rawPriority = priority.rawValue
        self.key = key ?? ChunkKey(slot: Slot(rawValue: 0), name: ChunkName(high: 0, low: 0))
    }
}

/// A copy that a node must create or verify.
@Wire public struct PendingCopy: WireMessage, Equatable {
    public let key: ChunkKey
    public let sealedLength: UInt32
    /// The other nodes that may have a copy, starting with the verified holders.
    @Limit(CatalogLimits.nodesPerChunk) public let sources: [NodeID]
    /// If the node is a `FormerHolder`, the time until which its copy counted. A record that it
    /// wrote later may be torn.
    public private(set) var heldUntil: Timestamp?
    /// See `ChunkReference.checksum`.
    public private(set) var checksum: UInt32 = 0
    /// The chunk's row, if it has any fragments.
    public private(set) var coded: ChunkRow?

    public var isConversion: Bool { self.coded?.isConversion(self.key.name.fragment) ?? false }
}

/// One page of a node's pending copies.
@Wire public struct PendingCopyPage: WireMessage, Equatable {
    /// The log index of the state that was read. Pass it to `ConfirmCopies`.
    public let asOf: LogIndex
    public let copies: Page<PendingCopy, PendingCopyCursor>
}

/// One page of a scan over the chunks in the slots that a group owns.
public typealias ChunkRowPage = Page<(key: ChunkKey, row: ChunkRow), ChunkKey>
