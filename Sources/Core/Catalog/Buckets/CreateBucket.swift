import OrderedStorage
import Primitives
import Wire

/// Creates a bucket if its name is available.
package struct CreateBucket: Command {
    package static let rules = CommandRules(
        tag: 4, scope: .dataGroups, proposer: .edge, grows: true)

    package let name: BucketName
    package let owner: OwnerID
    /// The bucket's key, wrapped by the master key.
    package let wrappedKey: [UInt8]
    /// See `BucketUsage.limitBytes`.
    package let limitBytes: UInt64?

    package init(name: BucketName, owner: OwnerID, wrappedKey: [UInt8], limitBytes: UInt64? = nil) {
        self.limitBytes = limitBytes
        self.name = name
        self.owner = owner
        self.wrappedKey = wrappedKey
    }

    package enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case bucketCreated = 16
        /// The owner already has this bucket. Nothing changed.
        case bucketAlreadyOwned = 17
        /// The name belongs to another owner's bucket or to a drive.
        case bucketTaken = 18
        case wrongMasterKey = 192
        case limitReached = 5
    }

    package var slot: Slot? { self.name.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let present = try entry.anyBucket(self.name) {
            return present.owner == self.owner && !present.isDrive
                ? .bucketAlreadyOwned : .bucketTaken
        }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedKey) { return refusal }
        let bucket = Bucket(
            name: self.name, version: entry.version, owner: self.owner, created: entry.now,
            wrappedKey: self.wrappedKey)
        entry.setBucket(self.name, bucket)
        try entry.secrets.count(self.wrappedKey, isAdded: true)
        entry.put(CatalogFamilies.rows, CatalogKeys.bucket(self.name, of: self.owner), [])
        var usage = BucketUsage(bucket: self.name, owner: self.owner)
        (usage.isCounted, usage.limitBytes) = (true, self.limitBytes)
        entry.quotas.set(usage)
        entry.invalidate(.bucket(self.name))
        return .bucketCreated
    }
}

extension CreateBucket: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.name)
        writer.write(self.owner)
        writer.writeBytes(self.wrappedKey)
        if let limitBytes { writer.write(limitBytes) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let name = try BucketName(from: &reader)
        let owner = try OwnerID(from: &reader)
        let key = try reader.readBytes(
            field: "wrapped bucket key", limit: CatalogLimits.wrappedBytes)
        self.init(
            name: name, owner: owner, wrappedKey: Array(key),
            limitBytes: reader.remaining > 0 ? try reader.read(UInt64.self) : nil)
    }
}
