// CatalogNames provides test shorthands for the catalog's commands, results, queries and answers,
// such as `.putObject(…)` and `.noSuchBucket`. It also has `DriveModel`, the reference model
// against which random drive tests are checked.

package import Catalog
package import Placement
package import Primitives

/// A type-erased command with shorthands for tests. They are optional: `AnyCommand(SetLayout(…))`
/// works for any command.
package typealias CatalogOperation = AnyCommand

extension AnyCommand {
    package static func openSession(_ session: SessionID) -> Self { Self(OpenSession(session)) }
    package static func setWrappingKey(_ set: SetWrappingKey) -> Self { Self(set) }
    package static func rewrapSecrets(_ secrets: [RewrappedSecret]) -> Self {
        Self(RewrapSecrets(secrets))
    }
    package static func adoptSlots(_ adopt: AdoptSlots) -> Self { Self(adopt) }
    package static func releaseSlots(_ release: ReleaseSlots) -> Self { Self(release) }
    package static func retainSlots(_ retain: RetainSlots) -> Self { Self(retain) }
    package static func clearImport(_ clear: ClearImport) -> Self { Self(clear) }
    package static func importRows(_ rows: ImportRows) -> Self { Self(rows) }
    package static func dropRows(_ drop: DropRows) -> Self { Self(drop) }
    package static func createBucket(_ create: CreateBucket) -> Self { Self(create) }
    package static func deleteBucket(_ name: BucketName) -> Self { Self(DeleteBucket(name)) }
    package static func setVersioning(_ bucket: BucketName, _ versioning: Versioning) -> Self {
        Self(SetVersioning(bucket: bucket, versioning: versioning))
    }
    package static func setVersionLifetime(_ bucket: BucketName, _ lifetime: Duration?) -> Self {
        Self(SetVersionExpiry(bucket: bucket, lifetime: lifetime))
    }
    package static func putObject(_ put: PutObject) -> Self { Self(put) }
    package static func deleteObject(_ delete: DeleteObject) -> Self { Self(delete) }
    package static func deleteVersion(_ delete: DeleteVersion) -> Self { Self(delete) }
    package static func expireVersions(_ expire: ExpireVersions) -> Self { Self(expire) }
    package static func copyObject(_ copy: CopyObject) -> Self { Self(copy) }
    package static func createAccessKey(_ key: AccessKey) -> Self { Self(CreateAccessKey(key)) }
    package static func deleteAccessKey(_ id: AccessKeyID) -> Self { Self(DeleteAccessKey(id)) }
    package static func setAccessKeyState(_ id: AccessKeyID, _ state: AccessKeyState) -> Self {
        Self(SetAccessKeyState(id: id, state: state))
    }
    package static func revokeLink(_ revoke: RevokeLink) -> Self { Self(revoke) }
    package static func raiseLinkEpoch(_ bucket: BucketName) -> Self {
        Self(RaiseLinkEpoch(of: bucket))
    }
    package static func openUpload(_ open: OpenUpload) -> Self { Self(open) }
    package static func putPart(_ put: PutPart) -> Self { Self(put) }
    package static func completeUpload(_ complete: CompleteUpload) -> Self { Self(complete) }
    package static func abortUpload(_ abort: AbortUpload) -> Self { Self(abort) }
    package static func sweepManifest(_ unreferenced: UnreferencedManifest) -> Self {
        Self(SweepManifest(unreferenced))
    }
    package static func markChunksForDeletion(_ mark: MarkChunksForDeletion) -> Self { Self(mark) }
    package static func authorizeDeletions(_ authorize: AuthorizeDeletions) -> Self {
        Self(authorize)
    }
    package static func confirmDeletions(_ confirm: ConfirmDeletions) -> Self { Self(confirm) }
    package static func forgetChunks(_ chunks: [ChunkKey]) -> Self { Self(ForgetChunks(chunks)) }
    package static func correctReferences(_ correct: CorrectReferences) -> Self { Self(correct) }
    package static func reportBadCopy(_ filed: ReportBadCopy) -> Self { Self(filed) }
    package static func followLayout(_ follow: FollowLayout) -> Self { Self(follow) }
    package static func placeChunks(_ place: PlaceChunks) -> Self { Self(place) }
    package static func confirmCopies(_ confirm: ConfirmCopies) -> Self { Self(confirm) }
    package static func bootstrap(_ bootstrap: Bootstrap) -> Self { Self(bootstrap) }
    package static var finishBootstrap: Self { Self(FinishBootstrap()) }
    package static func registerNode(_ record: NodeRecord) -> Self { Self(RegisterNode(record)) }
    package static func setLayout(_ set: SetLayout) -> Self { Self(set) }
    package static func setGroupTable(_ set: SetGroupTable) -> Self { Self(set) }
    package static func moveSlots(_ move: MoveSlots) -> Self { Self(move) }
    package static func advanceSlotMove(_ advance: AdvanceSlotMove) -> Self { Self(advance) }
    package static func addLinkKey(_ key: LinkKey) -> Self { Self(AddLinkKey(key)) }
    package static func removeLinkKey(id: String) -> Self { Self(RemoveLinkKey(id: id)) }
    package static func retireMasterKey(_ retire: RetireMasterKey) -> Self { Self(retire) }
    package static func setCrossOrigin(_ set: SetCrossOrigin) -> Self { Self(set) }
}

/// Shorthands for command results.
extension CommandResult {
    package static let malformed = refused(.malformed)
    package static let wrongGroup = refused(.wrongGroup)
    package static let sessionUnknown = refused(.sessionUnknown)
    package static func slotNotOwned(_ epoch: Epoch) -> Self { refused(.slotNotOwned(epoch)) }
    package static let accessKeyCreated = Self(CreateAccessKey.Outcome.accessKeyCreated)
    package static let accessKeyDeleted = Self(DeleteAccessKey.Outcome.accessKeyDeleted)
    package static let accessKeyStateSet = Self(SetAccessKeyState.Outcome.accessKeyStateSet)
    package static let accessKeyTaken = Self(CreateAccessKey.Outcome.accessKeyTaken)
    package static let bootstrapFinished = Self(FinishBootstrap.Outcome.bootstrapFinished)
    package static let bootstrapped = Self(Bootstrap.Outcome.bootstrapped)
    package static func alreadyBootstrapped(_ a: ClusterID) -> Self {
        Self(Bootstrap.Outcome.alreadyBootstrapped(a))
    }
    package static let bucketAlreadyOwned = Self(CreateBucket.Outcome.bucketAlreadyOwned)
    package static let bucketCreated = Self(CreateBucket.Outcome.bucketCreated)
    package static let bucketDeleted = Self(DeleteBucket.Outcome.bucketDeleted)
    package static let bucketNotEmpty = Self(DeleteBucket.Outcome.bucketNotEmpty)
    package static let bucketReplaced = Self(PutObject.Outcome.bucketReplaced)
    package static let bucketTaken = Self(CreateBucket.Outcome.bucketTaken)
    package static func chunkMarkedForDeletion(_ a: ChunkName) -> Self {
        Self(PutObject.Outcome.chunkMarkedForDeletion(a))
    }
    package static func chunks(_ a: [ChunkVerdict]) -> Self {
        Self(ChunkOutcome.chunks(a))
    }
    package static let crossOriginSet = Self(SetCrossOrigin.Outcome.crossOriginSet)
    package static func groupTableChanged(current a: UInt64) -> Self {
        Self(SetGroupTable.Outcome.groupTableChanged(current: a))
    }
    package static func groupTableSet(version a: UInt64) -> Self {
        Self(SetGroupTable.Outcome.groupTableSet(version: a))
    }
    package static func layoutChanged(current a: LayoutVersion) -> Self {
        Self(FollowLayout.Outcome.layoutChanged(current: a))
    }
    package static func layoutSet(_ a: LayoutVersion) -> Self {
        Self(FollowLayout.Outcome.layoutSet(a))
    }
    package static let limitReached = Self(CreateBucket.Outcome.limitReached)
    package static func linkEpochRaised(_ a: VersionID) -> Self {
        Self(RaiseLinkEpoch.Outcome.linkEpochRaised(a))
    }
    package static let linkKeyAdded = Self(AddLinkKey.Outcome.linkKeyAdded)
    package static let linkKeyRemoved = Self(RemoveLinkKey.Outcome.linkKeyRemoved)
    package static let linkKeyTaken = Self(AddLinkKey.Outcome.linkKeyTaken)
    package static let linkRevoked = Self(RevokeLink.Outcome.linkRevoked)
    package static func manifestSwept(isDone a: Bool) -> Self {
        Self(SweepManifest.Outcome.manifestSwept(isDone: a))
    }
    package static let masterKeyNeeded = Self(RetireMasterKey.Outcome.masterKeyNeeded)
    package static let masterKeyRetired = Self(RetireMasterKey.Outcome.masterKeyRetired)
    package static let noSuchAccessKey = Self(SetAccessKeyState.Outcome.noSuchAccessKey)
    package static let noSuchBucket = Self(DeleteBucket.Outcome.noSuchBucket)
    package static let noSuchGroup = Self(MoveSlots.Outcome.noSuchGroup)
    package static let noSuchKey = Self(CopyObject.Outcome.noSuchKey)
    package static let noSuchSlotMove = Self(AdvanceSlotMove.Outcome.noSuchSlotMove)
    package static let noSuchUpload = Self(AbortUpload.Outcome.noSuchUpload)
    package static let nodeIdentityUsed = Self(RegisterNode.Outcome.nodeIdentityUsed)
    package static let nodeRegistered = Self(RegisterNode.Outcome.nodeRegistered)
    package static let nodeRemoved = Self(RegisterNode.Outcome.nodeRemoved)
    package static func objectDeleted(existed a: Bool) -> Self {
        Self(DeleteObject.Outcome.objectDeleted(existed: a))
    }
    package static func objectHidden(by a: VersionID) -> Self {
        Self(DeleteObject.Outcome.objectHidden(by: a))
    }
    package static func partStored(revision a: UInt64, at b: Timestamp) -> Self {
        Self(PutPart.Outcome.partStored(revision: a, at: b))
    }
    package static let preconditionFailed = Self(CopyObject.Outcome.preconditionFailed)
    package static func rowsErased(isDone a: Bool) -> Self {
        Self(ClearImport.Outcome.rowsErased(isDone: a))
    }
    package static func rowsImported(batches a: UInt64) -> Self {
        Self(ImportRows.Outcome.rowsImported(batches: a))
    }
    package static func secretsRewrapped(count a: UInt32) -> Self {
        Self(RewrapSecrets.Outcome.secretsRewrapped(count: a))
    }
    package static func sessionOpened(firstSequence a: UInt64) -> Self {
        Self(OpenSession.Outcome.sessionOpened(firstSequence: a))
    }
    package static func slotMoves(_ a: [SlotMove]) -> Self {
        Self(AdvanceSlotMove.Outcome.slotMoves(a))
    }
    package static func slotsAdopted(_ a: Epoch) -> Self {
        Self(AdoptSlots.Outcome.slotsAdopted(a))
    }
    package static func moveInProgress(_ a: Epoch) -> Self {
        Self(AdvanceSlotMove.Outcome.moveInProgress(a))
    }
    package static let slotsNotImported = Self(AdoptSlots.Outcome.slotsNotImported)
    package static func slotsReleased(_ a: Epoch, versionFloor b: UInt64) -> Self {
        Self(ReleaseSlots.Outcome.slotsReleased(a, versionFloor: b))
    }
    package static func slotsRetained(_ a: Epoch) -> Self {
        Self(RetainSlots.Outcome.slotsRetained(a))
    }
    package static let sourceChanged = Self(CopyObject.Outcome.sourceChanged)
    package static func staleEpoch(_ a: Epoch) -> Self {
        Self(AdoptSlots.Outcome.staleEpoch(a))
    }
    package static func stored(_ a: VersionID, at b: Timestamp) -> Self {
        Self(CopyObject.Outcome.stored(a, at: b))
    }
    package static let uploadAborted = Self(AbortUpload.Outcome.uploadAborted)
    package static let uploadActive = Self(AbortUpload.Outcome.uploadActive)
    package static func uploadChanged(revision a: UInt64) -> Self {
        Self(CompleteUpload.Outcome.uploadChanged(revision: a))
    }
    package static func uploadAlreadyCompleted(_ a: VersionID, at b: Timestamp) -> Self {
        Self(CompleteUpload.Outcome.uploadAlreadyCompleted(a, at: b))
    }
    package static func uploadOpened(_ a: UploadID) -> Self {
        Self(OpenUpload.Outcome.uploadOpened(a))
    }
    package static func versionDeleted(wasMarker a: Bool) -> Self {
        Self(DeleteVersion.Outcome.versionDeleted(wasMarker: a))
    }
    package static let versioningSet = Self(SetVersionExpiry.Outcome.versioningSet)
    package static func versionsExpired(isDone a: Bool) -> Self {
        Self(ExpireVersions.Outcome.versionsExpired(isDone: a))
    }
    package static func wrappingKeyKept(generation a: UInt64) -> Self {
        Self(SetWrappingKey.Outcome.wrappingKeyKept(generation: a))
    }
    package static func wrappingKeySet(generation a: UInt64) -> Self {
        Self(SetWrappingKey.Outcome.wrappingKeySet(generation: a))
    }
    package static let wrongMasterKey = Self(CreateBucket.Outcome.wrongMasterKey)
}
