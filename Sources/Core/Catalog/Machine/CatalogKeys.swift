import OrderedStorage
import Primitives

/// Builds and parses the keys of a group's rows. In the `rows` family, a key's first byte is its
/// `Kind`.
package enum CatalogKeys {
    /// The kinds of rows in the `rows` family. Those from 0x40 up belong to a slot or index a
    /// slot's rows; the others belong to the group itself. Raw values never change.
    package enum Kind: UInt8, CaseIterable {
        case applied = 0x01
        case sessionCount = 0x02
        case cluster = 0x04
        case layout = 0x05
        case groupTable = 0x06
        case maxNodeID = 0x07
        case masterKeys = 0x08
        case configuration = 0x09
        case nodesVersion = 0x0a
        case repairLedger = 0x0b
        case versionTable = 0x0c
        case clock = 0x0f
        case node = 0x10
        case linkKey = 0x11
        case enrollment = 0x12
        case backupStatus = 0x15
        case backupLease = 0x16
        case restore = 0x18
        case session = 0x20
        case sessionAge = 0x21
        case result = 0x22
        case slot = 0x30
        case slotImport = 0x31
        case slotDrop = 0x32
        case ownedSlots = 0x33
        case bucket = 0x40
        case bucketOfOwner = 0x41
        case accessKey = 0x42
        case chunk = 0x43
        case manifestReferences = 0x44
        case revokedLink = 0x45
        case version = 0x46
        case nullVersion = 0x47
        case bucketSetting = 0x48
        case drive = 0x49
        case item = 0x4a
        case itemLocation = 0x4b
        case itemTombstone = 0x4c
        case fileVersion = 0x4d
        case user = 0x4e
        case userSession = 0x4f
        case chunkQueue = 0x60
        case deletion = 0x61
        case pendingCopy = 0x62
        case upload = 0x50
        case uploadProgress = 0x51
        case uploadOfKey = 0x52
        case uploadAge = 0x53
        case completedUpload = 0x54
        case completedUploadAge = 0x55
        case unreferencedManifest = 0x56
        case fingerprint = 0x57
        case unreferencedManifestAge = 0x58
        case grant = 0x59
        case shareNotice = 0x5a
        case share = 0x5b
        case driveLink = 0x5c
        case versionExpiry = 0x5d
        case team = 0x69
        case audit = 0x6a
        case fileUpload = 0x6b
        case twoFactor = 0x6c
        case driveJob = 0x6d
        case mounts = 0x6e
        case favorites = 0x87
        case thumbnail = 0x6f
        case itemLocks = 0x70
        case expiry = 0x63
        case itemChange = 0x64
        case trashByAge = 0x65
        case sessionOfUser = 0x66
        case linkOfItem = 0x67
        case historyByAge = 0x68
        case changeByTime = 0x9a
        case loginApproval = 0x73
        case emailClaim = 0x83
        case accountPolicy = 0x84
        case uploadReceipt = 0x74
        case fences = 0x75
        case historyID = 0x76
        case fileByContent = 0x78
        case bucketUsage = 0x7b
        case bucketCharges = 0x7c
        case notification = 0x80
        case inbox = 0x81

        package var belongsToSlot: Bool { self.rawValue >= 0x40 }
    }

    /// The key of the `AppliedPosition` in the `rows` family. Meta nodes also use it to read the
    /// durable position.
    package static let applied: [UInt8] = [Kind.applied.rawValue]

    /// The key of the group's encoded Raft configuration.
    static let configuration: [UInt8] = [Kind.configuration.rawValue]
    static let sessionCount: [UInt8] = [Kind.sessionCount.rawValue]
    static let cluster: [UInt8] = [Kind.cluster.rawValue]
    static let layout: [UInt8] = [Kind.layout.rawValue]
    static let groupTable: [UInt8] = [Kind.groupTable.rawValue]
    static let maxNodeID: [UInt8] = [Kind.maxNodeID.rawValue]
    /// The key of the counter of changes to node records.
    static let nodesVersion: [UInt8] = [Kind.nodesVersion.rawValue]
    static let masterKeys: [UInt8] = [Kind.masterKeys.rawValue]
    static let repairLedger: [UInt8] = [Kind.repairLedger.rawValue]
    static let nodes: [UInt8] = [Kind.node.rawValue]
    static let linkKeys: [UInt8] = [Kind.linkKey.rawValue]
    static let sessionAges: [UInt8] = [Kind.sessionAge.rawValue]
    static let buckets: [UInt8] = [Kind.bucket.rawValue]
    static let accessKeys: [UInt8] = [Kind.accessKey.rawValue]
    /// The key prefixes of all rows that hold wrapped secrets, in ascending order.
    static let secrets = [
        Self.cluster, Self.linkKeys, Self.buckets, Self.accessKeys, Self.twoFactors,
    ]

    static func node(_ id: NodeID) -> [UInt8] { Self.key(.node) { $0.write(id.rawValue) } }

    static func linkKey(_ id: String) -> [UInt8] { Self.key(.linkKey) { $0.writeRaw(id.utf8) } }

    static func session(_ id: SessionID) -> [UInt8] {
        Self.key(.session) { $0.write(id.rawValue) }
    }

    /// Orders sessions from least to most recently used.
    static func sessionAge(_ id: SessionID, lastUsed: Timestamp) -> [UInt8] {
        Self.key(.sessionAge) {
            $0.write(lastUsed.milliseconds)
            $0.write(id.rawValue)
        }
    }

    /// Parses a `sessionAge` key into the session and its last use.
    package static func session(ofAge key: [UInt8]) throws(FormatError) -> (SessionID, Timestamp) {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        let lastUsed = Timestamp(milliseconds: try reader.read())
        let id = SessionID(try reader.read())
        try reader.finish()
        return (id, lastUsed)
    }

    static func results(of session: SessionID) -> [UInt8] {
        Self.key(.result) { $0.write(session.rawValue) }
    }

    /// Returns a result's key in the session's ring of results. A new result overwrites the one
    /// that left the window.
    static func result(of session: SessionID, sequence: UInt64) -> [UInt8] {
        Self.key(.result) {
            $0.write(session.rawValue)
            $0.write(UInt16(sequence % CatalogLimits.sessionWindow))
        }
    }

    static let ownedSlots: [UInt8] = [Kind.ownedSlots.rawValue]
    static let slotImports: [UInt8] = [Kind.slotImport.rawValue]
    static let slotDrops: [UInt8] = [Kind.slotDrop.rawValue]

    static func slotImport(_ slots: SlotRange) -> [UInt8] {
        Self.key(.slotImport) { $0.write(slots.first.rawValue) }
    }

    static func slotDrop(_ slots: SlotRange) -> [UInt8] {
        Self.key(.slotDrop) { $0.write(slots.first.rawValue) }
    }

    static func slot(_ slot: Slot) -> [UInt8] { Self.key(.slot) { $0.write(slot.rawValue) } }

    package static func slot(ofKey key: [UInt8]) throws(FormatError) -> Slot {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        let slot = Slot(rawValue: try reader.read())
        try reader.finish()
        return slot
    }

    static func slots(_ range: SlotRange) -> KeyRange {
        KeyRange(
            start: Self.slot(range.first),
            end: KeyRange.successor(ofPrefix: Self.slot(range.last)))
    }

    static func bucket(_ name: BucketName) -> [UInt8] {
        Self.key(.bucket) {
            $0.write(name.slot.rawValue)
            $0.writeRaw(name.text.utf8)
        }
    }

    static func buckets(of owner: OwnerID) -> [UInt8] {
        Self.key(.bucketOfOwner) { $0.writeEscaped(owner.text.utf8) }
    }

    static func bucket(_ name: BucketName, of owner: OwnerID) -> [UInt8] {
        Self.key(.bucketOfOwner) {
            $0.writeEscaped(owner.text.utf8)
            $0.writeRaw(name.text.utf8)
        }
    }

    static func accessKey(_ id: AccessKeyID) -> [UInt8] {
        Self.key(.accessKey) {
            $0.write(id.slot.rawValue)
            $0.writeRaw(id.text.utf8)
        }
    }

    /// Returns slot ‖ first 20 bits of the name's hash ‖ name. No layout uses more partition bits,
    /// so within a slot each partition's chunks form one key range under every layout.
    static func chunk(_ name: ChunkName, in slot: Slot) -> [UInt8] {
        Self.key(.chunk) {
            $0.write(slot.rawValue)
            $0.write(name.partition(partitionBits: Self.ringBits).rawValue)
            $0.write(name.high)
            $0.write(name.low)
        }
    }

    private static let ringBits = 20

    static func manifestReferences(_ id: ManifestID, in bucket: BucketName) -> [UInt8] {
        Self.key(.manifestReferences) {
            $0.write(bucket.slot.rawValue)
            $0.writeEscaped(bucket.text.utf8)
            $0.write(id.rawValue)
        }
    }

    /// Returns the row prefix of all versions whose object keys begin with `prefix`.
    static func versions(of bucket: BucketName, prefix: [UInt8] = []) -> [UInt8] {
        Self.key(.version) {
            $0.write(bucketPrefix: bucket)
            $0.writeEscapedPrefix(prefix)
        }
    }

    /// Returns the row prefix of all versions of one object.
    static func versions(of key: [UInt8], in bucket: BucketName) -> [UInt8] {
        Self.key(.version) {
            $0.write(bucketPrefix: bucket)
            $0.writeEscaped(key)
        }
    }

    /// Orders a bucket's versions by object key, then from newest to oldest.
    static func version(_ version: VersionID, of key: [UInt8], in bucket: BucketName) -> [UInt8] {
        Self.key(.version) {
            $0.write(bucketPrefix: bucket)
            $0.writeEscaped(key)
            $0.write(~version.place)
        }
    }

    /// Parses the object key from a `version` key.
    package static func object(ofVersion key: [UInt8]) throws(FormatError) -> [UInt8] {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        _ = try reader.readBucketPrefix()
        let object = try reader.readEscaped(field: "object key")
        _ = try reader.read(UInt64.self)
        try reader.finish()
        return object
    }

    /// Returns the key of the row that points to the object's `null` version, if that is
    /// noncurrent.
    static func nullVersion(of key: [UInt8], in bucket: BucketName) -> [UInt8] {
        Self.key(.nullVersion) {
            $0.write(bucketPrefix: bucket)
            $0.writeRaw(key)
        }
    }

    static func revokedLinks(of bucket: BucketName) -> [UInt8] {
        Self.key(.revokedLink) { $0.write(bucketPrefix: bucket) }
    }

    /// Orders revoked links by expiry, so that expired ones come first.
    static func revokedLink(_ link: RevokedLink, of bucket: BucketName) -> [UInt8] {
        Self.key(.revokedLink) {
            $0.write(bucketPrefix: bucket)
            $0.write(link.expirySeconds)
            $0.write(link.number)
        }
    }

    package static func revokedLink(ofKey key: [UInt8]) throws(FormatError) -> RevokedLink {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        _ = try reader.readBucketPrefix()
        let link = RevokedLink(expirySeconds: try reader.read(), number: try reader.read())
        try reader.finish()
        return link
    }

    /// Returns the row prefix of a bucket's uploads, which are ordered by the time they were
    /// opened.
    static func uploads(of bucket: BucketName) -> [UInt8] {
        Self.key(.upload) { $0.write(bucketPrefix: bucket) }
    }

    static func upload(_ name: UploadName) -> [UInt8] { Self.key(.upload, of: name) }

    static func uploadProgress(_ name: UploadName) -> [UInt8] {
        Self.key(.uploadProgress, of: name)
    }

    static func completedUpload(_ name: UploadName) -> [UInt8] {
        Self.key(.completedUpload, of: name)
    }

    /// Returns the listing prefix of all uploads whose object keys begin with `prefix`.
    static func uploadListing(of bucket: BucketName, prefix: [UInt8] = []) -> [UInt8] {
        Self.key(.uploadOfKey) {
            $0.write(bucketPrefix: bucket)
            $0.writeEscapedPrefix(prefix)
        }
    }

    /// Returns the listing prefix of all uploads of one object.
    static func uploadListing(of bucket: BucketName, key: [UInt8]) -> [UInt8] {
        Self.key(.uploadOfKey) {
            $0.write(bucketPrefix: bucket)
            $0.writeEscaped(key)
        }
    }

    /// Orders a bucket's uploads by object key, then by the time they were opened.
    static func uploadListing(of bucket: BucketName, key: [UInt8], _ id: UploadID) -> [UInt8] {
        Self.key(.uploadOfKey) {
            $0.write(bucketPrefix: bucket)
            $0.writeEscaped(key)
            $0.write(id.rawValue)
        }
    }

    static let uploadAges: [UInt8] = [Kind.uploadAge.rawValue]
    static let completedUploadAges: [UInt8] = [Kind.completedUploadAge.rawValue]
    static let unreferencedManifestAges: [UInt8] = [Kind.unreferencedManifestAge.rawValue]

    /// Orders uploads by the time of their last part, oldest first.
    static func uploadAge(_ name: UploadName, touched: Timestamp) -> [UInt8] {
        Self.key(.uploadAge, at: touched, name.bucket, name.id.rawValue)
    }

    static func completedUploadAge(_ name: UploadName, completed: Timestamp) -> [UInt8] {
        Self.key(.completedUploadAge, at: completed, name.bucket, name.id.rawValue)
    }

    static func unreferencedManifest(_ name: UnreferencedManifest) -> [UInt8] {
        Self.key(.unreferencedManifest) {
            $0.write(bucketPrefix: name.bucket)
            $0.write(name.manifest.rawValue)
            $0.write(name.unreferenced.milliseconds)
        }
    }

    /// Parses an `unreferencedManifest` key.
    package static func unreferencedManifest(ofKey key: [UInt8]) throws(FormatError)
        -> UnreferencedManifest
    {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        let bucket = try reader.readBucketPrefix()
        let manifest = ManifestID(rawValue: try reader.read())
        let unreferenced = Timestamp(milliseconds: try reader.read())
        try reader.finish()
        return UnreferencedManifest(unreferenced: unreferenced, bucket: bucket, manifest: manifest)
    }

    static func unreferencedManifestAge(_ name: UnreferencedManifest) -> [UInt8] {
        Self.key(
            .unreferencedManifestAge, at: name.unreferenced, name.bucket, name.manifest.rawValue)
    }

    /// Parses the bucket and upload number from the key of an upload or one of its related rows.
    package static func bucketAndNumber(ofKey key: [UInt8]) throws(FormatError) -> (
        BucketName, UInt128
    ) {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        let bucket = try reader.readBucketPrefix()
        let number = try reader.read(UInt128.self)
        try reader.finish()
        return (bucket, number)
    }

    /// Parses the time, bucket and number from the key of a time-ordered queue entry.
    package static func queued(_ key: [UInt8]) throws(FormatError) -> (
        Timestamp, BucketName, UInt128
    ) {
        var reader = KeyReader(key)
        _ = try reader.read(UInt8.self)
        let time = Timestamp(milliseconds: try reader.read())
        let bucket = try reader.readBucketPrefix()
        let number = try reader.read(UInt128.self)
        try reader.finish()
        return (time, bucket, number)
    }

    private static func key(
        _ kind: Kind, at time: Timestamp, _ bucket: BucketName, _ number: UInt128
    ) -> [UInt8] {
        Self.key(kind) {
            $0.write(time.milliseconds)
            $0.write(bucketPrefix: bucket)
            $0.write(number)
        }
    }

    private static func key(_ kind: Kind, of name: UploadName) -> [UInt8] {
        Self.key(kind) {
            $0.write(bucketPrefix: name.bucket)
            $0.write(name.id.rawValue)
        }
    }

    /// Returns the key of a fingerprint index row. It omits the bucket, because buckets never share
    /// a fingerprint.
    static func fingerprint(_ fingerprint: ChunkFingerprint, in slot: Slot) -> [UInt8] {
        Self.key(.fingerprint) {
            $0.write(slot.rawValue)
            $0.writeRaw(fingerprint.bytes)
        }
    }

    // Keys in the other families.

    /// Returns slot ‖ bucket, the prefix of all the bucket's keys in `heads` and in `manifests`.
    static func bucketPrefix(of bucket: BucketName) -> [UInt8] {
        var writer = KeyWriter(capacity: 2 + bucket.text.utf8.count + 2 + 64)
        writer.write(bucketPrefix: bucket)
        return writer.key
    }

    static func head(_ key: ObjectKey, in bucket: BucketName) -> [UInt8] {
        var row = Self.bucketPrefix(of: bucket)
        row.append(contentsOf: key.utf8)
        return row
    }

    static func manifest(_ id: ManifestID, in bucket: BucketName) -> [UInt8] {
        var writer = KeyWriter(capacity: 2 + bucket.text.utf8.count + 2 + 8)
        writer.write(bucketPrefix: bucket)
        writer.write(id.rawValue)
        return writer.key
    }

    /// Returns a key that sorts after its manifest's root and before the next manifest.
    static func part(_ number: PartNumber, of id: ManifestID, in bucket: BucketName) -> [UInt8] {
        var writer = KeyWriter(capacity: 2 + bucket.text.utf8.count + 2 + 8 + 2)
        writer.write(bucketPrefix: bucket)
        writer.write(id.rawValue)
        writer.write(number.rawValue)
        return writer.key
    }

    /// Returns the key range of a manifest's parts, starting at `first`.
    static func parts(
        of id: ManifestID, in bucket: BucketName, from first: PartNumber
    ) -> KeyRange {
        KeyRange(
            start: Self.part(first, of: id, in: bucket),
            end: KeyRange.successor(ofPrefix: Self.manifest(id, in: bucket)))
    }

    static func key(_ kind: Kind, _ body: (inout KeyWriter) -> Void) -> [UInt8] {
        var writer = KeyWriter()
        writer.write(kind.rawValue)
        body(&writer)
        return writer.key
    }
}
