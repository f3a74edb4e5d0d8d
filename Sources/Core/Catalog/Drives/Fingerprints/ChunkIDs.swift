import OrderedStorage
import Primitives
import Wire

/// One page of the SHA-256s by which a client has named the parts of an upload.
/// They are only shown to that user again, and are deleted when the upload ends.
///
/// The type's name is recorded in `Tests/Formats`.
@Wire public struct ChunkIDs: WireMessage, Equatable {
    public static let partsPerPage = 2_048
    private static let maxBytes = 32 * ChunkIDs.partsPerPage

    /// The concatenated hashes.
    @Label("_") @Limit(Self.maxBytes) public let hashes: [UInt8]

    /// Returns the numbers of the pages that an upload may have.
    public static func pages(of upload: FileUpload) -> Range<UInt8> {
        // An unchecked upload has them only if it declared a fingerprint.
        let details = upload.plan.details
        guard upload.finished == nil, details.fingerprint != nil || details.hashState == .sound
        else { return 0..<0 }
        let count = (upload.plan.partCount - 1) / Self.partsPerPage + 1
        return 0..<UInt8(clamping: count)
    }
}

/// Stores a page of `ChunkIDs`, unless the upload has ended.
@Wire public struct RecordChunkIDs: Command {
    public static let rules = CommandRules(
        tag: 244, scope: .dataGroups, proposer: .edge, isIdempotent: true, grows: true)
    public typealias Outcome = AdvanceWork.Outcome

    @Label("_") public let ids: ChunkIDs
    public let page: UInt8
    @Label("of") public let upload: UploadName

    public var slot: Slot? { self.upload.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let open = try entry.view.fileUpload(self.upload),
            ChunkIDs.pages(of: open).contains(self.page)
        {
            entry.put(Tables.partIDs[self.upload.bucket, self.upload.id, self.page], self.ids)
        }
        return .workRecorded
    }
}

/// Returns a page of `ChunkIDs`, which is empty if the client has named no parts.
@Wire public struct ChunkIDsQuery: Query {
    public static let rules = QueryRules(tag: 244, mayAnswerFromMemory: false)

    public let page: UInt8
    @Label("of") public let upload: UploadName

    public var slot: Slot? { self.upload.bucket.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ChunkIDs> {
        let key = Tables.partIDs[self.upload.bucket, self.upload.id, self.page]
        return .found(try view.get(key) ?? ChunkIDs([]))
    }
}
