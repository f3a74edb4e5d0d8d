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

/// A position in a node's pending copies. Chunks with the fewest copies come first. Those with none
/// come later, because there may be no source to copy from, and conversions last.
@Wire @Memberwise public struct PendingCopyCursor: WireMessage, Equatable {
    /// The position before the first conversion.
    public static let conversions = Self(
        copyCount: .max, key: ChunkKey(slot: Slot(rawValue: 0), name: ChunkName(high: 0, low: 0)))
    /// The position before the first chunk that has its full margin, and only has to move.
    public static let moves = Self(copyCount: 3, key: Self.conversions.key)

    /// The chunk's margin plus one, 254 if it can't be read, or 255 for a conversion.
    public let copyCount: UInt8
    public let key: ChunkKey

    init(_ row: ChunkRow, _ key: ChunkKey) {
        let count = row.margin < 0 ? 254 : UInt8(clamping: row.margin + 1)
        self.init(copyCount: row.isConversion(key.name.fragment) ? .max : count, key: key)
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
