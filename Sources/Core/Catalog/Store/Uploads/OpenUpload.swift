import OrderedStorage
import Primitives
import Wire

/// Opens a multipart upload. Any edge may then store its parts, concurrently and in any order.
@Wire public struct OpenUpload: Command {
    public static let rules = CommandRules(
        tag: 17, scope: .dataGroups, proposer: .edge, grows: true)

    public let bucket: BucketName
    public let key: ObjectKey
    /// The version of the bucket whose key will encrypt the parts. If it isn't the current one, the
    /// command is refused with `.bucketReplaced`.
    public let sealedFor: VersionID
    public private(set) var attributes = ObjectAttributes()
    public private(set) var checksum: UploadChecksum?
    /// See `Upload.isImplicit`.
    public private(set) var isImplicit = false
    /// The user who uploads to a drive.
    public private(set) var sender: UserName?

    @Wire public enum Outcome: CommandOutcome {
        @Tag(40) case uploadOpened(UploadID)
        @Tag(21) case noSuchBucket
        @Tag(238) case tooManyFiles
        /// The bucket was deleted and recreated with a different key.
        @Tag(30) case bucketReplaced
    }

    public var slot: Slot? { self.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let bucket = try entry.anyBucket(self.bucket) else { return .noSuchBucket }
        guard self.sealedFor == bucket.version else { return .bucketReplaced }
        let id = UploadID(entry.version)
        // A guest's upload is attributed to them, so that it counts against their own share of the
        // drive's items. See `AuxiliaryShares`.
        let guest = self.sender?.owner == bucket.owner ? nil : self.sender
        let upload = Upload(
            id: id, key: self.key, sealedFor: self.sealedFor, opened: entry.now,
            attributes: self.attributes, checksum: self.checksum, isImplicit: self.isImplicit,
            payer: guest.map { ItemWeight.sender($0, kind: 0) })
        try entry.uploads.open(upload, in: self.bucket)
        if !self.isImplicit {
            let listed = ListedUpload(
                key: self.key, id: id, opened: entry.now, checksum: self.checksum)
            entry.put(Tables.listedUploads[self.bucket, self.key.utf8, id], listed)
            try ObjectExpiry.schedule(self.key, in: bucket, entry)
        }
        return .uploadOpened(id)
    }
}
