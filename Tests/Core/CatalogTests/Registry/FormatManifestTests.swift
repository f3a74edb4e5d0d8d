import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing
import Wire

/// Every command and query must have a sample, so none can be added or changed unnoticed.
@Suite struct FormatManifestTests {
    /// How the formats that each version after the first introduced begin.
    private static let added: [UInt16: [String]] = [
        ClusterVersion.release01.rawValue: ["command 116 ", "query 115 ", "row 72"],
        ClusterVersion.release04.rawValue: [
            "query 155 ", "media-types ", "carried-text ",
            "command 370 ", "command 371 ",
            "command 410 ", "row 246", "migrated-drive ", "row 249", "only-folders ",
            "command 391 ", "result 233 ",
            "command 260 ", "command 261 ", "job-fields ",
            "command 256 ", "command 257 ", "row 55", "group-version ",
            "row 147", "row 148", "row 155", "change-run ",
            "query 165 ", "query 166 ",
            "command 320 ", "query 169 ", "query 170 ", "row 158", "row 159", "spelling ",
            "shared-fingerprint ", "creating-claim ", "public-hosts ", "drive-refusal ",
            "command 290 ", "query 156 ", "query 157 ", "row 141", "row 142",
            "wrapped-urls ",
            "command 330 ", "result 248 ", "result 249 ", "readers ", "recovery-key ",
        ],
        ClusterVersion.release02.rawValue: [
            "grantee 4 ", "encrypted-url ", "unknown-age 101 ",
            "command 85 ", "command 86 ", "row 183", "row 186", "row 187",
            "command 147 ", "command 228 ", "command 237 ", "command 238 ", "command 239 ",
            "command 243 ", "command 244 ", "query 243 ", "query 244 ", "row 180", "row 181",
            "row 182", "command 157 ", "user-lock 200 ", "folder-mode 92 ",
            "audited ", "settings-changed ", "awaited-job ", "owner-only-item ",
            "named-claims ", "placeholders ",
            "command 247 ", "command 248 ", "query 247 ", "query 248 ", "row 190", "row 191",
            "derived ",
        ],
        ClusterVersion.release03.rawValue: [
            "announcement ", "row 54",
            "query 56 ", "query 57 ", "ended-session ", "query 249 ", "row 188", "hash-state ",
            "command 122 ", "command 123 ", "command 124 ", "command 125 ", "query 58 ",
            "query 59 ",
            "query 60 ", "query 61 ", "query 62 ", "query 63 ", "row 53", "row 220", "row 221",
            "global-index ",
            "token-choices ",
            "command 28 ", "command 29 ", "query 25 ", "query 26 ", "row 229", "row 230",
            "command 47 ",
            "command 44 ", "command 45 ", "command 46 ", "result 187 ", "query 43 ", "query 44 ",
            "query 45 ", "query 46 ", "query 47 ", "row 240", "row 241", "row 242", "row 243",
            "row 244", "row 245",
            "query 184 ",
            "query 164 ",
            "chosen-encoding ", "early-revocation ",
            "command 34 ", "command 35 ", "command 36 ", "query 28 ", "query 29 ", "row 166",
            "row 167",
        ],
    ]

    /// The refusals that a version after the first introduced.
    static let refusals: [DriveRefusal] = [
        .spelledDifferently, .tooManyGrants, .tooManyLinks, .tooManyUploads, .tooManyLocks,
        .tooManyHolders, .tooManyJobs, .readersAdded, .readersLost, .readersAddedAndLost, .shared,
    ]

    /// The kinds of formats that nodes only send each other. All others are, or may be, stored.
    private static let wireKinds: Set<Substring> = [
        "command", "query", "result", "answer", "awaited-job", "ended-session", "folder-mode",
        "carried-text", "only-folders",
        "global-index", "grantee", "group-version", "media-types", "named-claims", "placeholders",
        "readers", "settings-changed", "spelling", "token-choices", "unknown-age", "user-lock",
    ]

    private static func format(_ kind: String, _ sample: [UInt8]) -> String {
        "\(kind) \(sample[0]) \(String(StableHash.of(sample), radix: 16))"
    }

    /// Names a command by its whole tag, since all escaped tags have the same first byte.
    private static func format(command: AnyCommand) -> String {
        "command \(command.rules.tag) \(String(StableHash.of(command.encoded), radix: 16))"
    }

    /// Samples of fields and cases that older formats have gained.
    private static func extendedFormats() throws -> [String] {
        let refusal = CommandResult(ConfigureBucket.Outcome.bucketRefused(.settingsChanged))
        let job = RecordJob(
            DriveSamples.job(of: ada, 5), known: Timestamp(milliseconds: 0), isAwaited: true)
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("f")))
        _ = try world.group.send(DriveSamples.folderMode)
        let folder = unwrap(try world.item(path("f")))
        expectTrue(folder.isOwnerOnly)
        let revoke = RevokeClaims(of: ada, in: ada.drive, keeping: nil, only: [7])
        let audited = QueuedAuditTests.carriers.map { Self.format("audited", $0.encoded) }
        let tree = TreeQuery(below: path(""), in: ada.drive, for: ada, acceptsPlaceholders: true)
        let changes = ItemChangesQuery(
            below: path(""), since: folder.change, in: ada.drive, for: ada,
            acceptsPlaceholders: true)
        let ended = AnyAnswer(
            EndedSession(user: ada, end: .passwordChanged), to: EndedSessionQuery.self)
        let encoding = ChosenEncoding("koi8-r", isInherited: true)
        let early = RevokeNestedShareLinks(
            below: DriveItem(folder.number, in: ada.drive), by: ada, beforeDeleting: folder.change)
        _ = try world.send(early)
        var exact = path("f")
        exact.spelling = .exact
        let notice = ShareNotice(
            item: DriveItem(.root, in: ada.drive), recipient: ada, role: .viewer, name: "a",
            isFolder: false, sharedBy: ada, change: folder.change,
            fingerprint: FingerprintTests.hash)
        var creating = IdentityTests.claim(nonce: 1)
        creating.isCreation = true
        let hosts = SetNodeAddress(
            "a:1", of: NodeID(1), publicHosts: ["203.0.113.7"], publicURL: "https://a")
        let urls = ChangeConfig("bucket_events", values: [:], wrappedURLs: ["a": [1]])
        var media = SearchQuery(SearchOptions("a"), below: [.root], in: ada.drive, for: ada)
        media.mediaTypes = MediaTypeFilter(families: [.image], extensionHashes: [7])
        return audited + [
            Self.format("media-types", AnyQuery(media).encoded),
            Self.format("wrapped-urls", AnyCommand(urls).encoded),
            Self.format("recovery-key", BackupTests.withRecoveryKey.encoded),
            Self.format("creating-claim", AnyCommand(creating).encoded),
            Self.format("public-hosts", AnyCommand(hosts).encoded),
            Self.format("spelling", exact.encoded),
            Self.format("shared-fingerprint", notice.encoded),
            Self.format("early-revocation", unwrap(try world.item(path("f"))).encoded),
            Self.format("early-revocation", AnyCommand(early).encoded),
            Self.format("chosen-encoding", FileDetails(encoding: encoding).encoded),
            Self.format("chosen-encoding", Derivation(encoding: encoding).encoded),
            Self.format("placeholders", AnyQuery(tree).encoded),
            Self.format("placeholders", AnyQuery(changes).encoded),
            Self.format("audited", QueuedAuditTests.deletion.encoded),
            Self.format("audited", CommandRefusal.auditQueueFull.encoded),
            Self.format("named-claims", AnyCommand(revoke).encoded),
            Self.format("named-claims", RevokeClaims.Outcome.claimsSpared([7]).encoded),
            Self.format("settings-changed", Array(refusal.bytes)),
            Self.format("awaited-job", AnyCommand(job).encoded),
            Self.format("announcement", try InboxTests.markWithBroadcast().encoded),
            Self.format("token-choices", TextIndexTests.extendedSample.encoded),
            Self.format("owner-only-item", folder.encoded),
            Self.format("ended-session", CatalogAnswer.found(ended).encoded),
        ]
    }

    @Test func `a catalog format changes only with a new cluster version`() throws {
        let results =
            try CatalogFormatTests.results + DriveSamples.results() + RearrangeTests.results()
            + [CommandResult(ChangeItems.Outcome.itemsChanged([.driveRefused(.changed)]))]
        var formats = try CatalogFormatTests.operations().map { Self.format(command: $0) }
        formats.append(Self.format("user-lock", DriveSamples.userLock.encoded))
        formats.append(Self.format("folder-mode", DriveSamples.folderMode.encoded))
        formats += try Self.extendedFormats()
        formats += Self.refusals.map { Self.format("drive-refusal", $0.encoded) }
        formats += ReadersTests.samples.map { Self.format("readers", $0.encoded) }
        formats += try MigrationTests.samples().map { Self.format("migrated-drive", $0) }
        formats.append(Self.format("change-run", try ChangeRunTests.sample()))
        formats += try RecordJobTests.extendedSamples().map { Self.format("job-fields", $0) }
        formats += try DerivedTests.extendedSamples().map { Self.format("derived", $0) }
        formats += DerivedTests.carriedTexts.map { Self.format("carried-text", $0) }
        formats += HashStateTests.extendedSamples().map { Self.format("hash-state", $0) }
        formats += GlobalIndexTests.extendedSamples.map { Self.format("global-index", $0) }
        formats += results.map { Self.format("result", Array($0.bytes)) }
        formats += CatalogFormatTests.queries.map { Self.format("query", $0.encoded) }
        formats += try CatalogFormatTests.answers().map { Self.format("answer", $0.encoded) }
        formats.append(
            Self.format("grantee", AnyQuery(BucketsQuery(owner: nil, grantee: alice)).encoded))
        formats += WebhookTests.encryptedSamples.map { Self.format("encrypted-url", $0.encoded) }
        let signIn = CreateIdentitySession(
            user: ada, identity: UsersTests.token(5), token: UsersTests.token(6),
            lifetimeSeconds: 60, options: SessionOptions(), isAgeUnknown: true)
        formats.append(Self.format("unknown-age", AnyCommand(signIn).encoded))
        formats += RowSchema.firstBytes.map { "row \($0)" }
        let subfolders = ChildrenQuery(of: path(""), in: ada.drive, for: ada, mayOmitFiles: true)
        formats.append(Self.format("only-folders", AnyQuery(subfolders).encoded))
        let adopt = AdoptSlots(slots: photosSlots, epoch: Epoch(2), version: .release04)
        formats.append(Self.format("group-version", AnyCommand(adopt).encoded))
        let byFile = Dictionary(grouping: formats) {
            Self.wireKinds.contains($0.prefix { $0 != " " }) ? "wire/catalog" : "stored/catalog"
        }
        for (file, formats) in byFile {
            let added = Self.added.mapValues { starts in
                formats.filter { format in starts.contains { format.hasPrefix($0) } }
            }
            try FormatManifest.check(
                file, formats: formats, added: added,
                newest: (ClusterVersion.supported.upperBound.rawValue, ClusterVersion.newestRelease)
            )
        }
    }
}
