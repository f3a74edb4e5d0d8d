package import Catalog
package import Primitives

/// A type-erased query with shorthands for tests. They are optional: `AnyQuery(NodesQuery())` works
/// for any query.
package typealias CatalogQuery = AnyQuery

extension AnyQuery {
    package static func objects(_ list: ListObjects) -> Self { Self(ObjectsQuery(list)) }
    package static func versions(_ list: ListVersions) -> Self { Self(VersionsQuery(list)) }
    package static func uploads(_ list: ListUploads) -> Self { Self(UploadsQuery(list)) }
    package static func uploadParts(_ upload: UploadName, after last: PartNumber?, limit: Int)
        -> Self
    { Self(UploadPartsQuery(upload, after: last, limit: limit)) }
    package static func manifestParts(
        _ bucket: BucketName, _ manifest: ManifestID, from first: PartNumber, limit: Int
    ) -> Self { Self(ManifestPartsQuery(manifest, in: bucket, from: first, limit: limit)) }
    package static func deduplicated(_ bucket: BucketName, _ some: [ChunkFingerprint]) -> Self {
        Self(DeduplicatedChunksQuery(some, in: bucket))
    }
    package static func revokedLinks(_ bucket: BucketName) -> Self {
        Self(RevokedLinksQuery(of: bucket))
    }
    package static func object(_ bucket: BucketName, _ key: ObjectKey, withManifest: Bool) -> Self {
        Self(ObjectQuery(key, in: bucket, withManifest: withManifest))
    }
    package static func version(
        _ bucket: BucketName, _ key: ObjectKey, _ version: VersionName, withManifest: Bool
    ) -> Self { Self(VersionQuery(version, of: key, in: bucket, withManifest: withManifest)) }
    package static func manifest(_ bucket: BucketName, _ manifest: ManifestID) -> Self {
        Self(ManifestQuery(manifest, in: bucket))
    }
    package static func bucket(_ name: BucketName) -> Self { Self(BucketQuery(name)) }
    package static func buckets(_ list: ListBuckets) -> Self { Self(BucketsQuery(list)) }
    package static func accessKey(_ id: AccessKeyID) -> Self { Self(AccessKeyQuery(id)) }
    package static func accessKeys(_ list: ListAccessKeys) -> Self { Self(AccessKeysQuery(list)) }
    package static func slot(_ slot: Slot) -> Self { Self(SlotQuery(of: slot)) }
    package static func deletions(_ list: ListDeletions) -> Self { Self(DeletionsQuery(list)) }
    package static func chunkStates(_ chunks: [ChunkKey]) -> Self { Self(ChunkStatesQuery(chunks)) }
    package static func pendingCopies(_ list: ListPendingCopies) -> Self {
        Self(PendingCopiesQuery(list))
    }
    package static func holdings(_ list: ListHoldings) -> Self { Self(HoldingsQuery(list)) }
    package static var repairLedger: Self { Self(RepairLedgerQuery()) }
    package static func upload(_ name: UploadName) -> Self { Self(UploadQuery(name)) }
    package static var applied: Self { Self(AppliedQuery()) }
    package static var masterKeys: Self { Self(MasterKeysQuery()) }
    package static var configuration: Self { Self(ConfigurationQuery()) }
    package static var cluster: Self { Self(ClusterQuery()) }
    package static func tables(known: TableVersions) -> Self { Self(TablesQuery(known: known)) }
    package static var nodes: Self { Self(NodesQuery()) }
    package static var groupTable: Self { Self(GroupTableQuery()) }
    package static var linkKeys: Self { Self(LinkKeysQuery()) }
}

/// Shorthands for query answers.
extension CatalogAnswer {
    package static func objects(_ answer: ObjectPage) -> Self {
        .found(AnyAnswer(answer, to: ObjectsQuery.self))
    }
    package static func versions(_ answer: VersionPage) -> Self {
        .found(AnyAnswer(answer, to: VersionsQuery.self))
    }
    package static func uploads(_ answer: UploadPage) -> Self {
        .found(AnyAnswer(answer, to: UploadsQuery.self))
    }
    package static func uploadParts(_ answer: UploadPartPage) -> Self {
        .found(AnyAnswer(answer, to: UploadPartsQuery.self))
    }
    package static func manifestParts(_ answer: [ManifestPart]) -> Self {
        .found(AnyAnswer(Page(answer), to: ManifestPartsQuery.self))
    }
    package static func deduplicated(_ answer: [ChunkReference?]) -> Self {
        .found(AnyAnswer(FoundChunks(answer), to: DeduplicatedChunksQuery.self))
    }
    package static func revokedLinks(_ answer: RevokedLinks) -> Self {
        .found(AnyAnswer(answer, to: RevokedLinksQuery.self))
    }
    package static func manifest(_ answer: Manifest) -> Self {
        .found(AnyAnswer(answer, to: ManifestQuery.self))
    }
    package static func bucket(_ answer: Bucket) -> Self {
        .found(AnyAnswer(answer, to: BucketQuery.self))
    }
    package static func accessKey(_ answer: AccessKey) -> Self {
        .found(AnyAnswer(answer, to: AccessKeyQuery.self))
    }
    package static func slot(_ answer: SlotOwnership) -> Self {
        .found(AnyAnswer(answer, to: SlotQuery.self))
    }
    package static func deletions(_ answer: DeletionPage) -> Self {
        .found(AnyAnswer(answer, to: DeletionsQuery.self))
    }
    package static func chunkStates(_ answer: [ChunkState]) -> Self {
        .found(AnyAnswer(answer, to: ChunkStatesQuery.self))
    }
    package static func pendingCopies(_ answer: PendingCopyPage) -> Self {
        .found(AnyAnswer(answer, to: PendingCopiesQuery.self))
    }
    package static func holdings(_ answer: HoldingsPage) -> Self {
        .found(AnyAnswer(answer, to: HoldingsQuery.self))
    }
    package static func applied(_ answer: AppliedPosition) -> Self {
        .found(AnyAnswer(answer, to: AppliedQuery.self))
    }
    package static func masterKeys(_ answer: MasterKeys) -> Self {
        .found(AnyAnswer(answer, to: MasterKeysQuery.self))
    }
    package static func configuration(_ answer: [UInt8]) -> Self {
        .found(AnyAnswer(answer, to: ConfigurationQuery.self))
    }
    package static func cluster(_ answer: Cluster) -> Self {
        .found(AnyAnswer(answer, to: ClusterQuery.self))
    }
    package static func tables(_ answer: ClusterTables) -> Self {
        .found(AnyAnswer(answer, to: TablesQuery.self))
    }
    package static func nodes(_ answer: [NodeRecord]) -> Self {
        .found(AnyAnswer(answer, to: NodesQuery.self))
    }
    package static func groupTable(_ answer: GroupTable) -> Self {
        .found(AnyAnswer(answer, to: GroupTableQuery.self))
    }
    package static func linkKeys(_ answer: [LinkKey]) -> Self {
        .found(AnyAnswer(answer, to: LinkKeysQuery.self))
    }
    package static func object(_ head: ObjectHead, _ manifest: Manifest?) -> Self {
        .found(AnyAnswer(FoundObject(head, manifest), to: ObjectQuery.self))
    }
    package static func deleteMarker(_ version: VersionID, at time: Timestamp) -> Self {
        .found(AnyAnswer(.deleteMarker(version, at: time), to: VersionQuery.self))
    }
    package static func buckets(_ buckets: [Bucket], of slots: SlotTally) -> Self {
        .found(AnyAnswer(BucketPage(Page(buckets), of: slots), to: BucketsQuery.self))
    }
    package static func accessKeys(_ keys: [AccessKey], of slots: SlotTally) -> Self {
        .found(AnyAnswer(AccessKeyPage(Page(keys), of: slots), to: AccessKeysQuery.self))
    }
    package static func repairLedger(_ ledger: RepairLedger, underReplicatedSince time: Timestamp?)
        -> Self
    {
        .found(
            AnyAnswer(RepairReport(ledger, underReplicatedSince: time), to: RepairLedgerQuery.self))
    }
    package static func upload(_ upload: Upload, _ progress: UploadProgress) -> Self {
        .found(AnyAnswer(.open(upload, progress), to: UploadQuery.self))
    }
    package static func completedUpload(_ upload: CompletedUpload) -> Self {
        .found(AnyAnswer(.completed(upload), to: UploadQuery.self))
    }
}
