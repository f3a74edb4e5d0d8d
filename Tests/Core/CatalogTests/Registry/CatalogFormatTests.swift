import Catalog
import CatalogSupport
import Placement
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct CatalogFormatTests {
    static func operations() throws -> [AnyCommand] {
        let bootstrap = try SystemTests.bootstrap()
        let work = try DriveWorld().workSamples()
        let commands: [any Command] = [
            work.advance, work.report, FingerprintTests.recordHash, FingerprintTests.recordIDs,
            FingerprintTests.recordCancellation, SharedCopyTests.record, RearrangeTests.sample,
            ChangeItemsTests.sample,
            DerivedTests.store, DerivedTests.coverDrive, SaveTextTests.sample,
            MigrateDrive(ada.drive, maxRows: 2),
            AdmitVisitor(to: path("a"), in: ada.drive, by: ada),
            CoverNewDrives(with: Coverage(revision: 2, indexesText: true, checksHashes: true)),
            UsageTests.sampleDrives, UsageTests.recordSamples, UsageTests.recordTraffic,
            try ScanTests.record(), RequestRescan(), try ScanTests.release(),
            DeliverAudit([QueuedAuditTests.sample], to: ada.drive),
            ConfirmAudit([QueuedAuditTests.sample], of: photos.slot),
            OpenCommandStream(client),
            create(photos), DeleteBucket(photos), RaiseURLEpoch(of: photos),
            SetBucketTags(bucket: photos, value: [1, 2]),
            SetBucketTags(bucket: photos, value: nil),
            RevokeSignedURL(bucket: photos, url: RevokedURL(expirySeconds: 5, number: 4)),
            put("a", if: .matches(tag("x"))),
            put("b", chunks: [chunk(1), chunk(2, holders: [NodeID(3)])]),
            copy("b", VersionID(rawValue: 5), to: "c", attributes: ObjectAttributes()),
            delete("a", if: .present),
            CreateAccessKey(bootstrap.firstAccessKey),
            OpenUpload(
                bucket: photos, key: key("u"), sealedFor: photosVersion,
                attributes: ObjectAttributes(contentType: "a/b"),
                checksum: UploadChecksum(algorithm: .crc32c, kind: .composite)),
            UploadTests.putPart(UploadTests.upload, 3, [chunk(1), chunk(2)]),
            PutPart(
                upload: UploadTests.upload, number: .max, size: 12, etag: tag("p"),
                sha256: Array(repeating: 1, count: 32),
                checksums: [ObjectChecksum(algorithm: .crc32, value: [1, 2, 3, 4])],
                source: .upload(
                    UploadID(rawValue: 8), revision: 2, UploadTests.table([(1, 5), (3, 7)]))),
            CompleteUpload(
                upload: UploadTests.upload, key: key("u"), revision: 3,
                parts: UploadTests.table([(2, 5), (3, 5), (9, 1)]),
                leftOut: UploadTests.set([1, 4, 5]), etag: tag("e-3"),
                precondition: .absent),
            AbortUpload(upload: UploadTests.upload),
            AbortUpload(upload: UploadTests.upload, untouchedSince: Timestamp(milliseconds: 5)),
            SweepManifest(UploadTests.unreferenced),
            DeleteAccessKey(bootstrap.firstAccessKey.id),
            SetAccessKeyState(id: bootstrap.firstAccessKey.id, state: .disabled), bootstrap,
            ReplaceAccessSecret(of: bootstrap.firstAccessKey.id, with: [7]),
            ReplacePassword([UsersTests.other], of: ada, with: UsersTests.other),
            FinishBootstrap(), RegisterNode(bootstrap.nodes[0]),
            UpdateNodes([NodeID(1): .zone("a"), NodeID(2): .weight(7), NodeID(3): .zoneDown(true)]),
            SetEdgePorts(EdgePorts(http: 80, https: 443), of: bootstrap.nodes[0].id),
            SetNodeAddress("files.example.com:9201", of: bootstrap.nodes[0].id),
            SetNodeVersion(ClusterVersion(2), of: bootstrap.nodes[0].id),
            RaiseClusterVersion(to: ClusterVersion(2)),
            SetLayout(expected: .none, layout: bootstrap.layout),
            SetGroupTable(expected: 0, table: bootstrap.groupTable),
            AddURLKey(bootstrap.urlKey), RemoveURLKey(id: "link-1"),
            AddURLKey(
                URLKey(
                    id: "K2", algorithm: .rsa, publicKey: [1], wrappedPrivateKey: [],
                    grant: URLKeyGrant(
                        owner: alice, prefixes: ["photos/", "photos/a/"], onlySHA256: true))),
            PinView(), SetGroupVersion(to: .release04),
            SetWrappingKey(
                generation: 4, key: MasterKeysTests.masterKey(7),
                former: [MasterKeysTests.masterKey(6)]),
            RewrapSecrets(
                [
                    SecretLocation.bucket(photos), .accessKey(bootstrap.firstAccessKey.id),
                    .urlKey("1"), .firstAccessKey(bootstrap.firstAccessKey.id),
                ].map { RewrappedSecret(place: $0, old: [1, 2], new: [3]) }),
            RetireMasterKey(key: MasterKeysTests.masterKey(6), tableVersion: 9),
            SetACMEState(ACMEState(revision: 1, isEnabled: true, orderURL: "https://ca/1")),
        ]
        return commands.map(AnyCommand.init) + BackupTests.operations + EnrollmentTests.operations
            + (OutboxTests.samples + EventQueueTests.samples + GlobalIndexTests.commands).map(
                AnyCommand.init)
            + WebhookTests.samples.map(AnyCommand.init) + DeletionFormatTests.operations
            + RepairTests.operations + RestoreTests.operations
            + SlotMoveFormatTests.operations + VersionSamples.operations + DriveSamples.operations
    }

    static let results: [CommandResult] =
        [
            .refused(.malformed), .refused(.wrongGroup), .refused(.streamUnknown),
            .refused(.slotNotOwned(Epoch(3))), CommandResult(CreateBucket.Outcome.limitReached),
            CommandResult(OpenCommandStream.Outcome.streamOpened(firstSequence: 9)),
            CommandResult(AdoptSlots.Outcome.slotsAdopted(Epoch(1))),
            CommandResult(ReleaseSlots.Outcome.slotsReleased(Epoch(2), versionFloor: 7)),
            CommandResult(AdoptSlots.Outcome.staleEpoch(Epoch(4))),
            CommandResult(CreateBucket.Outcome.bucketCreated),
            CommandResult(CreateBucket.Outcome.bucketAlreadyOwned),
            CommandResult(CreateBucket.Outcome.bucketTaken),
            CommandResult(DeleteBucket.Outcome.bucketDeleted),
            CommandResult(DeleteBucket.Outcome.bucketNotEmpty),
            CommandResult(DeleteBucket.Outcome.noSuchBucket),
            CommandResult(PutObject.Outcome.bucketReplaced),
            CommandResult(
                CopyObject.Outcome.stored(
                    VersionID(rawValue: 65_536), at: Timestamp(milliseconds: 5))),
            CommandResult(CopyObject.Outcome.preconditionFailed),
            CommandResult(CopyObject.Outcome.noSuchKey),
            CommandResult(CopyObject.Outcome.sourceChanged),
            CommandResult(DeleteObject.Outcome.objectDeleted(existed: true)),
            CommandResult(CreateAccessKey.Outcome.accessKeyCreated),
            CommandResult(CreateAccessKey.Outcome.accessKeyTaken),
            CommandResult(DeleteAccessKey.Outcome.accessKeyDeleted),
            CommandResult(SetAccessKeyState.Outcome.accessKeyStateSet),
            CommandResult(SetAccessKeyState.Outcome.noSuchAccessKey),
            CommandResult(PutObject.Outcome.chunkMarkedForDeletion(chunk(1).name)),
            CommandResult(OpenUpload.Outcome.uploadOpened(UploadID(rawValue: 4))),
            CommandResult(AbortUpload.Outcome.noSuchUpload),
            CommandResult(PutPart.Outcome.partStored(revision: 5, at: Timestamp(milliseconds: 6))),
            CommandResult(CompleteUpload.Outcome.uploadChanged(revision: 7)),
            CommandResult(
                CompleteUpload.Outcome.uploadAlreadyCompleted(
                    VersionID(rawValue: 8), at: Timestamp(milliseconds: 9))),
            CommandResult(AbortUpload.Outcome.uploadAborted),
            CommandResult(AbortUpload.Outcome.uploadActive),
            CommandResult(SweepManifest.Outcome.manifestSwept(isDone: true)),
            CommandResult(Bootstrap.Outcome.bootstrapped),
            CommandResult(
                Bootstrap.Outcome.alreadyBootstrapped(unwrap(ClusterID(bytes: Array(0..<16))))),
            CommandResult(FinishBootstrap.Outcome.bootstrapFinished),
            CommandResult(RegisterNode.Outcome.nodeRegistered),
            CommandResult(RegisterNode.Outcome.nodeIdentityUsed),
            CommandResult(FollowLayout.Outcome.layoutSet(LayoutVersion(1))),
            CommandResult(FollowLayout.Outcome.layoutChanged(current: LayoutVersion(2))),
            CommandResult(SetGroupTable.Outcome.groupTableSet(version: 3)),
            CommandResult(SetGroupTable.Outcome.groupTableChanged(current: 4)),
            CommandResult(RevokeSignedURL.Outcome.urlRevoked),
            CommandResult(RaiseURLEpoch.Outcome.urlEpochRaised(VersionID(rawValue: 9))),
            CommandResult(AddURLKey.Outcome.urlKeyAdded),
            CommandResult(AddURLKey.Outcome.urlKeyTaken),
            CommandResult(RemoveURLKey.Outcome.urlKeyRemoved),
            CommandResult(CreateBucket.Outcome.wrongMasterKey),
            CommandResult(SetWrappingKey.Outcome.wrappingKeySet(generation: 2)),
            CommandResult(SetWrappingKey.Outcome.wrappingKeyKept(generation: 3)),
            CommandResult(RewrapSecrets.Outcome.secretsRewrapped(count: 64)),
            CommandResult(RetireMasterKey.Outcome.masterKeyRetired),
            CommandResult(RetireMasterKey.Outcome.masterKeyNeeded),
            CommandResult(PutObject.Outcome.chunkMarkedForDeletion(chunk(3).name)),
            CommandResult(ChunkOutcome.chunks([.done, .referenced, .lost])),
            CommandResult(AdoptSlots.Outcome.slotsNotImported),
            CommandResult(RetainSlots.Outcome.slotsRetained(Epoch(4))),
            CommandResult(ClearImport.Outcome.rowsErased(isDone: true)),
            CommandResult(ImportRows.Outcome.rowsImported(batches: 7)),
            CommandResult(AdvanceSlotMove.Outcome.slotMoves([SlotMoveFormatTests.move])),
            CommandResult(AdvanceSlotMove.Outcome.moveInProgress(Epoch(5))),
            CommandResult(AdvanceSlotMove.Outcome.noSuchSlotMove),
            CommandResult(MoveSlots.Outcome.noSuchGroup),
        ] + VersionSamples.results

    private static let ownQueries: [any Query] = [
        ObjectQuery(key("a"), in: photos, withManifest: true),
        ManifestQuery(ManifestID(rawValue: 4), in: photos), BucketQuery(photos),
        BucketsQuery(owner: alice, after: photos, limit: 5),
        ObjectsQuery(
            ListObjects(
                bucket: photos, prefix: [1], delimiter: [2], start: .afterPrefix([3]), limit: 4)),
        AccessKeyQuery(accessKeyID("AKID")), AccessKeysQuery(),
        AccessKeysQuery(after: accessKeyID("AKID"), limit: 5),
        SlotQuery(of: Slot(rawValue: 3)),
        AppliedQuery(),
        ManifestPartsQuery(ManifestID(rawValue: 4), in: photos, from: .min, limit: 5),
        UploadQuery(UploadTests.upload),
        UploadsQuery(
            ListUploads(
                bucket: photos, prefix: [1], delimiter: [2],
                start: .after([3], UploadID(rawValue: 4)), limit: 5)),
        UploadsQuery(ListUploads(bucket: photos, start: .afterKey([3]))),
        UploadsQuery(ListUploads(bucket: photos, start: .afterPrefix([3]))),
        UploadPartsQuery(UploadTests.upload, after: .max, limit: 7),
        UploadPartsQuery(UploadTests.upload, after: nil, limit: 1_000),
        BucketTagsQuery(of: photos),
        BucketUsageQuery(photos), MasterKeysQuery(), ConfigurationQuery(),
        ClusterQuery(),
        TablesQuery(known: TableVersions(layout: LayoutVersion(3), groupTable: 4, nodes: 5)),
        EnrollmentQuery(NodeID(9)), ACMEStateQuery(),
        NodesQuery(), GroupTableQuery(), FormerLayoutQuery(), URLKeysQuery(),
        DeletionsQuery(node: NodeID(3), after: chunkKey(1), limit: 9, isDiskFull: true),
        ChunkStatesQuery([chunkKey(1), chunkKey(2)]), RevokedURLsQuery(of: photos),
        RepairLedgerQuery(),
        ChunkSizesQuery(from: Slot(rawValue: 7), thresholdBytes: 8, rowsPerSlot: 9),
        PendingCopiesQuery(node: NodeID(3), after: nil, limit: 9),
        HoldingsQuery(node: NodeID(3), after: chunkKey(1), limit: 9),
    ]
    static let queries: [AnyQuery] =
        ownQueries.map(AnyQuery.init) + RestoreTests.queries + VersionSamples.queries
        + DriveSamples.queries + WebhookTests.queries.map(AnyQuery.init)
        + OutboxTests.queries.map(AnyQuery.init) + GlobalIndexTests.queries + UsageTests.queries
        + ScanTests.queries + [AnyQuery(SharedCopyTests.list), AnyQuery(invitation)]
    private static let invitation = InvitationQuery(UsersTests.token(1), of: ada)

    static func answers() throws -> [CatalogAnswer] {
        let bootstrap = try SystemTests.bootstrap()
        let head = ObjectHead(
            version: VersionID(rawValue: 1), manifest: ManifestID(rawValue: 2),
            isInline: false, sealedFor: VersionID(rawValue: 5), size: 3,
            modified: Timestamp(milliseconds: 4),
            etag: tag("e"), sha256: nil,
            checksums: [ObjectChecksum(algorithm: .sha1, value: [1], partCount: 2)],
            attributes: ObjectAttributes(contentType: "a/b"))
        let listed = ListedObject(
            key: key("a"), version: head.version, size: 3, modified: head.modified,
            etag: head.etag, checksums: [])
        let bucket = Bucket(
            name: photos, version: VersionID(rawValue: 5), owner: alice,
            created: Timestamp(milliseconds: 1), wrappedKey: [1],
            revocations: URLRevocationState(
                epoch: VersionID(rawValue: 6), revision: VersionID(rawValue: 7), revokedCount: 1))
        return [
            .slotNotOwned(Epoch(1)), .absent, .noSuchBucket,
            .found(AnyAnswer(FoundObject(head, nil), to: ObjectQuery.self)),
            .found(AnyAnswer(FoundObject(head, .chunks([chunk(1)])), to: ObjectQuery.self)),
            .found(AnyAnswer(.chunks([]), to: ManifestQuery.self)),
            .found(AnyAnswer(bucket, to: BucketQuery.self)),
            .found(
                AnyAnswer(
                    .parts(UploadTests.table([(1, 5), (2, 5), (3, 4)])), to: ManifestQuery.self)),
            .found(AnyAnswer(Page(UploadTests.parts), to: ManifestPartsQuery.self)),
            .found(
                AnyAnswer(.open(UploadTests.opened, UploadTests.progress), to: UploadQuery.self)),
            .found(AnyAnswer(.completed(UploadTests.completed), to: UploadQuery.self)),
            .found(
                AnyAnswer(
                    UploadPage(
                        [
                            .entry(
                                ListedUpload(
                                    key: key("a"), id: UploadID(rawValue: 5),
                                    opened: Timestamp(milliseconds: 6), checksum: nil)),
                            .commonPrefix([1]),
                        ], next: .after([2], UploadID(rawValue: 5))), to: UploadsQuery.self)),
            .found(
                AnyAnswer(
                    UploadPartPage(
                        revision: 4,
                        parts: Page(UploadTests.parts.map { ListedPart($0) }, next: .max)),
                    to: UploadPartsQuery.self)),
            .found(
                AnyAnswer(
                    BucketPage(Page([bucket]), of: SlotTally(photosSlots)), to: BucketsQuery.self)),
            .found(AnyAnswer(VersionSamples.configured(bucket), to: BucketQuery.self)),
            .found(
                AnyAnswer(
                    ObjectPage([.entry(listed), .commonPrefix([1])], next: .after([2])),
                    to: ObjectsQuery.self)),
            .found(
                AnyAnswer(
                    RevokedURLs(
                        revocations: bucket.revocations,
                        revoked: [RevokedURL(expirySeconds: 5, number: 4)]),
                    to: RevokedURLsQuery.self)),
            .found(AnyAnswer(bootstrap.firstAccessKey, to: AccessKeyQuery.self)),
            .found(
                AnyAnswer(
                    AccessKeyPage(Page([bootstrap.firstAccessKey]), of: SlotTally(photosSlots)),
                    to: AccessKeysQuery.self)),
            .found(AnyAnswer(.owned(Epoch(1), versionBase: 2), to: SlotQuery.self)),
            .found(AnyAnswer(.released(Epoch(2), versionFloor: 3), to: SlotQuery.self)),
            .found(AnyAnswer(.start, to: AppliedQuery.self)),
            .found(
                AnyAnswer(
                    Cluster(
                        id: bootstrap.cluster, created: Timestamp(milliseconds: 1),
                        firstAccessKey: bootstrap.firstAccessKey), to: ClusterQuery.self)),
            .found(AnyAnswer(ClusterTables(), to: TablesQuery.self)),
            .found(AnyAnswer(ClusterTables(versions: VersionTable()), to: TablesQuery.self)),
            .found(
                AnyAnswer(
                    ClusterTables(
                        layout: bootstrap.layout, groupTable: bootstrap.groupTable,
                        nodes: ClusterTables.Nodes(version: 3, records: bootstrap.nodes)),
                    to: TablesQuery.self)),
            .found(AnyAnswer(bootstrap.nodes, to: NodesQuery.self)),
            .found(AnyAnswer(bootstrap.layout, to: FormerLayoutQuery.self)),
            EnrollmentTests.answer(bootstrap.nodes[0]),
            .found(AnyAnswer(bootstrap.groupTable, to: GroupTableQuery.self)),
            .found(AnyAnswer(ACMEState(revision: 1), to: ACMEStateQuery.self)),
            .found(AnyAnswer([bootstrap.urlKey], to: URLKeysQuery.self)),
            .found(AnyAnswer([1, 2, 3], to: ConfigurationQuery.self)),
            .found(AnyAnswer([1, 2], to: BucketTagsQuery.self)),
            .found(
                AnyAnswer(
                    MasterKeys(generation: 2, wrapping: MasterKeysTests.masterKey(1)),
                    to: MasterKeysQuery.self)),
            .found(
                AnyAnswer(
                    DeletionPage(
                        chunks: Page([chunkKey(1)], next: chunkKey(1)), hasPendingCopies: true),
                    to: DeletionsQuery.self)),
            .found(
                AnyAnswer(
                    PendingCopyPage(
                        asOf: LogIndex(4),
                        copies: Page([
                            PendingCopy(key: chunkKey(1), sealedLength: 5, sources: [NodeID(1)])
                        ])), to: PendingCopiesQuery.self)),
            .found(AnyAnswer(Page([chunkKey(1)], next: chunkKey(2)), to: HoldingsQuery.self)),
            .found(AnyAnswer(ChunkSizes(totalBytes: 2, largeBytes: 1), to: ChunkSizesQuery.self)),
            .found(
                AnyAnswer(
                    RepairLedger(),
                    to: RepairLedgerQuery.self)),
            .found(
                AnyAnswer(
                    [.slotNotOwned, .absent] + DeletionFormatTests.rows.map { .present($0) },
                    to: ChunkStatesQuery.self)),
        ] + VersionSamples.answers(listed) + (try DriveSamples.answers())
    }

    static func command(_ operation: AnyCommand) -> CatalogCommand {
        CatalogCommand(
            identity: CommandIdentity(stream: client, sequence: 5, firstUnacknowledged: 4),
            operation: operation)
    }

    @Test func `every command, result, query and answer survives a round trip`() throws {
        for operation in try Self.operations() {
            let command = Self.command(operation)
            try expectEqual(CatalogCommand(decoding: command.encoded), command)
        }
        for result in try Self.results + DriveSamples.results() {
            try expectEqual(CommandResult(decoding: result.encoded), result)
        }
        for query in Self.queries {
            try expectEqual(AnyQuery(decoding: query.encoded), query)
        }
        for answer in try Self.answers() {
            try expectEqual(CatalogAnswer(decoding: answer.encoded), answer)
        }
    }

    @Test(.ci) func `decoders never trap, and accepted input encodes to the same bytes`() throws {
        var random = SeededGenerator(seed: 31)
        for sample in try Self.operations().map({ Self.command($0).encoded })
        where sample.count < 1_000 {
            for _ in 0..<300 {
                let bytes = Self.mutated(sample, using: &random)
                guard let command = try? CatalogCommand(decoding: bytes) else { continue }
                expectEqual(command.encoded, bytes)
            }
        }
        for sample in Self.queries.map(\.encoded) {
            for _ in 0..<100 {
                let bytes = Self.mutated(sample, using: &random)
                guard let query = try? AnyQuery(decoding: bytes) else { continue }
                expectEqual(query.encoded, bytes)
            }
        }
        for sample in try Self.answers().map(\.encoded) where sample.count < 1_000 {
            for _ in 0..<100 {
                let bytes = Self.mutated(sample, using: &random)
                guard let answer = try? CatalogAnswer(decoding: bytes) else { continue }
                expectEqual(answer.encoded, bytes)
            }
        }
        for _ in 0..<2_000 {
            let bytes = (0..<Int.random(in: 0...60, using: &random)).map { _ in
                UInt8.random(in: 0...40, using: &random)
            }
            _ = try? CatalogCommand(decoding: bytes)
            _ = try? CommandResult(decoding: bytes)
            _ = try? CatalogAnswer(decoding: bytes)
        }
    }

    private static func mutated(
        _ sample: [UInt8], using random: inout SeededGenerator
    ) -> [UInt8] {
        var bytes = sample
        for _ in 0..<Int.random(in: 1...3, using: &random) where !bytes.isEmpty {
            let position = Int.random(in: 0..<bytes.count, using: &random)
            switch Int.random(in: 0..<4, using: &random) {
            case 0: bytes.removeSubrange(position...)
            case 1: bytes.insert(.random(in: 0 ... .max, using: &random), at: position)
            case 2: bytes[position] = .max
            default: bytes[position] = .random(in: 0 ... .max, using: &random)
            }
        }
        return bytes
    }

    @Test(arguments: [
        ("ab", false), ("abc", true), ("a.b-c", true), ("a..b", false), ("-abc", false),
        ("abc-", false), (".abc", false), ("abc.", false), ("Abc", false), ("a_c", false),
        ("123", true), (String(repeating: "a", count: 63), true),
        (String(repeating: "a", count: 64), false), ("a.-b", true),
    ])
    func `a bucket's name follows the rules of S3`(text: String, isValid: Bool) {
        expectEqual((BucketName(text) != nil), isValid)
    }

    @Test func `a key is one to 1,024 bytes of UTF-8 and differs by its bytes`() {
        expectNil(ObjectKey(""))
        #expect(ObjectKey(String(repeating: "é", count: 512)) != nil)
        expectNil(ObjectKey(String(repeating: "é", count: 513)))
        expectNil(ObjectKey(utf8: [0xc3]))
        #expect(key("e\u{301}") != key("\u{e9}"))
    }

    @Test func `values over their limits are rejected when decoded`() {
        func refuses(_ change: (inout Draft) -> Void) -> Bool {
            var draft = Draft()
            change(&draft)
            return (try? CatalogCommand(decoding: Self.command(draft.operation).encoded)) == nil
        }
        #expect(!refuses { _ in })
        let kilobyte = String(repeating: "x", count: 1_024)
        #expect(
            refuses {
                $0.attributes.metadata = [
                    ObjectHeader(name: "a", value: kilobyte),
                    ObjectHeader(name: "b", value: kilobyte),
                ]
            })
        #expect(
            refuses {
                $0.attributes.headers = (0..<8).map {
                    ObjectHeader(name: "h\($0)", value: kilobyte)
                }
            })
        #expect(
            refuses { $0.attributes.contentType = String(repeating: "x", count: (8 << 10) + 1) })
        #expect(refuses { $0.sealed = Array(repeating: 0, count: (16 << 10) + 257) })
        #expect(refuses { $0.size = (16 << 10) + 1 })
        #expect(refuses { $0.sha256 = [1, 2, 3] })
    }

    private struct Draft {
        var size: UInt64 = 3
        var sha256: [UInt8]?
        var sealed: [UInt8] = [1]
        var attributes = ObjectAttributes()

        var operation: AnyCommand {
            AnyCommand(
                PutObject(
                    bucket: photos, key: key("a"), size: self.size, etag: tag("e"),
                    sha256: self.sha256, attributes: self.attributes,
                    content: ObjectContent(
                        .inline(
                            name: ChunkName(high: 1, low: 1), sealed: self.sealed),
                        placedBy: LayoutVersion(1), sealedFor: photosVersion)))
        }
    }

    @Test func `an object's size must equal the sum of its chunks`() {
        let command = Self.command(
            AnyCommand(
                PutObject(
                    bucket: photos, key: key("a"), size: 199, etag: tag("e"),
                    content: ObjectContent(
                        .chunks([chunk(1), chunk(2)]), placedBy: LayoutVersion(1),
                        sealedFor: photosVersion))))
        #expect(throws: FormatError.self) { try CatalogCommand(decoding: command.encoded) }
    }

    @Test func `a non-idempotent command needs an identity within its stream's window`() {
        let nameless = CatalogCommand(put("a"))
        #expect(throws: FormatError.self) { try CatalogCommand(decoding: nameless.encoded) }
        let tooFar = CatalogCommand(
            identity: CommandIdentity(stream: client, sequence: 1_024, firstUnacknowledged: 0),
            put("a"))
        #expect(throws: FormatError.self) { try CatalogCommand(decoding: tooFar.encoded) }
    }
}
