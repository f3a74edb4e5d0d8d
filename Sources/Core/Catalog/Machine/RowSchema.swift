import OrderedStorage
import Placement
import Primitives
import Wire

/// The value type of every kind of row. A command that writes anything else is rolled back, because
/// an undecodable row would fail every command and query that reads it.
package enum RowSchema {
    /// Validates a value by decoding it as the type that its key requires.
    ///
    /// - Throws: `FormatError` if the key is of no known kind, or the value can't be decoded or is
    ///   too large for a slot move or a restore.
    package static func check(
        _ value: [UInt8], at key: [UInt8], in family: Family
    ) throws(FormatError) {
        _ = try self.type(at: key, in: family)?.init(decoding: value)
        guard value.count > CatalogLimits.rowValueBytes else { return }
        guard family == CatalogFamilies.rows, let kind = CatalogKeys.Kind(rawValue: key[0]),
            self.groupRows[kind] != nil
        else { throw .invalid(field: "row size", offset: 0) }
    }

    private static func type(
        at key: [UInt8], in family: Family
    ) throws(FormatError) -> (any WireMessage.Type)? {
        if family.index == CatalogFamilies.heads.index { return ObjectHead.self }
        var reader = KeyReader(key)
        if family.index == CatalogFamilies.manifests.index {
            _ = try reader.readBucketPrefix()
            _ = try reader.read(UInt128.self)
            return reader.readRest().isEmpty ? Manifest.self : ManifestPart.self
        }
        guard let kind = CatalogKeys.Kind(rawValue: try reader.read()) else {
            throw .invalid(field: "row kind", offset: 0)
        }
        return self.type(of: kind)
    }

    /// The types of the rows that belong to the group itself.
    private static let groupRows: [CatalogKeys.Kind: any WireMessage.Type] = [
        .applied: AppliedPosition.self,
        .cluster: Cluster.self,
        .layout: Layout.self,
        .groupTable: GroupTable.self,
        .masterKeys: MasterKeys.self,
        .repairLedger: RepairLedger.self,
        .versionTable: VersionTable.self,
        .node: NodeRecord.self,
        .enrollment: Enrollment.self,
        .linkKey: LinkKey.self,
        .backupStatus: BackupStatus.self,
        .backupLease: BackupLease.self,
        .session: Session.self,
        .result: StoredResult.self,
        .slot: SlotOwnership.self,
        .slotImport: SlotImport.self,
        .slotDrop: SlotDrop.self,
        .restore: Restore.self,
        .clock: GroupClock.self,
        .ownedSlots: SlotTally.self,
    ]

    /// Returns `nil` for index entries, which have no value, and for values that aren't validated.
    private static func type(of kind: CatalogKeys.Kind) -> (any WireMessage.Type)? {
        switch kind {
        case .sessionCount, .maxNodeID, .nodesVersion: StoredCount.self
        case .manifestReferences, .nullVersion, .historyID: StoredCount.self
        case .applied, .cluster, .layout, .groupTable, .masterKeys, .repairLedger, .node,
            .enrollment, .linkKey, .backupStatus, .backupLease, .session, .result, .slot,
            .slotImport, .slotDrop, .restore, .ownedSlots, .versionTable, .clock:
            self.groupRows[kind]
        case .bucket: Bucket.self
        case .accessKey: AccessKey.self
        case .chunk: ChunkRow.self
        case .version: ObjectVersion.self
        case .drive: Drive.self
        case .itemLocks: ItemLocks.self
        case .item: Item.self
        case .itemLocation: ItemLocation.self
        case .itemTombstone: ItemTombstone.self
        case .fileVersion: FileVersion.self
        case .user: User.self
        case .emailClaim: UserName.self
        case .accountPolicy: AccountPolicy.self
        case .userSession: UserSession.self
        case .upload: Upload.self
        case .uploadProgress: UploadProgress.self
        case .completedUpload: CompletedUpload.self
        case .unreferencedManifest: UnreferencedParts.self
        case .fingerprint: ChunkReference.self
        case .grant: Grant.self
        case .shareNotice: ShareNotice.self
        case .share: Share.self
        case .notification: UserNotification.self
        case .inbox: Inbox.self
        case .driveLink: DriveLink.self
        case .loginApproval: LoginApproval.self
        case .uploadReceipt: UploadReceipt.self
        case .fences: Fences.self
        case .team: Team.self
        case .audit: AuditEntry.self
        case .fileUpload: FileUpload.self
        case .twoFactor: TwoFactor.self
        case .driveJob: DriveJob.self
        case .mounts: MountTable.self
        case .favorites: Favorites.self
        case .bucketUsage: BucketUsage.self
        case .bucketCharges: BucketCharges.self
        case .thumbnail: ThumbnailRow.self
        case .configuration, .bucketSetting, .versionExpiry, .sessionAge, .bucketOfOwner,
            .revokedLink, .chunkQueue, .deletion, .pendingCopy, .uploadOfKey, .uploadAge,
            .completedUploadAge, .unreferencedManifestAge, .expiry, .itemChange, .trashByAge,
            .sessionOfUser, .linkOfItem, .historyByAge, .fileByContent, .changeByTime:
            nil
        }
    }
}
