import Catalog
import Placement
import Primitives
import Testing

/// Sample commands, queries and results about users and drives, for the format tests.
enum DriveSamples {
    static let revision = VersionID(rawValue: 9)
    private static let drive = ada.drive
    private static let deep = path("Ä/b", from: ItemNumber(rawValue: 5))
    private static let row = SlotRowName(
        section: unwrap(SlotSection(rawValue: 22)), key: [0x4e, 0, 1, 2])

    private static var file: NewFile {
        var details = FileDetails()
        details.modifiedNanoseconds = -5
        details.isExecutable = true
        details.contentHash = Array(repeating: 3, count: 32)
        return NewFile(
            size: 3, etag: tag("x"), sha256: Array(repeating: 1, count: 32),
            attributes: ObjectAttributes(contentType: "a/b"), details: details)
    }

    private static let small = ObjectContent(
        .inline(name: ChunkName(high: 9, low: 1), sealed: [1, 2, 3]),
        placedBy: LayoutVersion(1), sealedFor: VersionID(rawValue: 3))
    private static let content = FileContent.object(small)

    static let noMounts = MountTable(revision: VersionID(rawValue: 0), mounts: [])
    static let mount = Mount(
        DriveItem(ItemNumber(rawValue: 5), in: user("bob").drive), named: unwrap(ItemName("Plans")))

    static let thumbnail = NewThumbnail(
        size: UInt64(chunk(77).plainLength), etag: tag("p"), contentType: "image/jpeg",
        ObjectContent(
            .chunks([chunk(77)]), placedBy: LayoutVersion(1), sealedFor: VersionID(rawValue: 3),
            oldestSealed: neverStale))

    private static var changes: UserChanges {
        var changes = UserChanges()
        changes.isDisabled = true
        changes.email = "ada@example.org"
        return changes
    }

    static let twoFactor = TwoFactor(
        wrappedSecret: [1, 2, 3], recoveryCodes: [UsersTests.token(7), UsersTests.token(8)])

    static func auditEntry(by user: UserName) -> AuditEntry {
        AuditEntry(
            .read, by: user, from: RequestOrigin(address: "10.0.0.1", label: "laptop"),
            at: Timestamp(milliseconds: 1_000), item: ItemNumber(rawValue: 5), name: "plan.txt",
            count: 12)
    }

    /// A subject with every optional property set.
    static var subject: Subject {
        var subject = Subject(ada)
        subject.teams = [Membership(.editor, in: user("design"))]
        subject.scope = AccessScope(.viewer, on: DriveItem(ItemNumber(rawValue: 5), in: drive))
        subject.origin = RequestOrigin(address: "10.0.0.1", label: "laptop")
        return subject
    }

    private static var plan: FileUpload.Plan {
        var plan = FileUpload.Plan(sizeBytes: 9, partBytes: 4)
        plan.details.isExecutable = true
        plan.precondition = .revision(self.revision)
        plan.keepsBoth = true
        plan.resumeKey = Array(repeating: 5, count: 32)
        return plan
    }

    private static var scopedSignIn: CreateUserSession {
        var create = CreateUserSession(
            user: ada, token: UsersTests.token(4), label: "phone", lifetimeSeconds: 60,
            password: UsersTests.password.sha256)
        create.options.scope = AccessScope(.viewer)
        create.options.proof = .code(step: 7)
        create.options.origin = RequestOrigin(address: "10.0.0.1", label: "phone")
        return create
    }

    private static var limitedLink: CreateShareLink {
        var create = CreateShareLink(UsersTests.token(5), to: path("c"), in: drive, by: subject)
        create.options.role = .uploader
        create.options.maxDownloads = 3
        create.encryptedSecret = [1, 2, 3]
        return create
    }

    private static var changedLink: ChangeShareLink {
        var changes = ShareLinkChanges()
        changes.label = "for all"
        changes.role = .editor
        changes.lifetimeSeconds = .value(60)
        changes.password = .value(UsersTests.password)
        changes.maxDownloads = NewSetting.none
        return ChangeShareLink(UsersTests.token(5), in: drive, by: subject, changes)
    }

    private static var transfers: [AnyCommand] {
        let team = user("design")
        return [
            AnyCommand(TouchUserSession(UsersTests.token(1), of: ada)),
            AnyCommand(self.scopedSignIn), AnyCommand(LoginApprovalTests.pendingSignIn),
            AnyCommand(ApproveLogin(LoginApprovalTests.login, by: ada)),
            AnyCommand(LoginApprovalTests.claim(7)),
            AnyCommand(SetTwoFactor(self.twoFactor, of: ada)),
            AnyCommand(SetTwoFactor(nil, of: ada)),
            AnyCommand(CreateTeam(team, wrappedKey: [1, 2], quotaBytes: 5)),
            AnyCommand(RenameTeam(team, to: "Design & Co")),
            AnyCommand(AllowMemberLinks(true, in: team.drive, of: team)),
            AnyCommand(SetRetention(days: 45)),
            AnyCommand(
                RevokeShareLink(Array(1...12), in: drive, by: subject, asAdministrator: true)),
            AnyCommand(ClaimEmail(EmailTests.address, for: ada, replacing: nil)),
            AnyCommand(EmailTests.change(EmailTests.address.text, confirms: true)),
            AnyCommand(SetBranding(Branding(name: "Fernhill", color: 0x9c3d1c, logo: [1]))),
            AnyCommand(ChangeConfig("network", values: ["allow": "mail:25"])),
            AnyCommand(ChangeAccountPolicy(hasDirectory: false, requiresTwoFactor: nil)),
            AnyCommand(SetTeamMember(ada, as: .manager, in: team)),
            AnyCommand(SetMembership(of: ada, in: team, as: .manager)),
            AnyCommand(SetMembership(of: ada, in: team, as: nil)),
            AnyCommand(
                CreateDrive(user("plans").drive, of: team, wrappedKey: [1], quotaBytes: nil)),
            AnyCommand(TransferDrive(user("plans").drive, from: team, to: ada)),
            AnyCommand(TransferDrive(user("plans").drive, from: team, to: nil)),
            AnyCommand(TransferBucket(photos, from: team, to: ada)),
            AnyCommand(RemoveTeam(team)),
            AnyCommand(RecordJob(self.job(of: ada, 5), known: Timestamp(milliseconds: 0))),
            AnyCommand(CancelJob(5, of: ada)),
            AnyCommand(
                SetMounts(
                    [self.mount], of: ada, replacing: MountTable(revision: revision, mounts: []))),
            AnyCommand(
                SetMounts(
                    [], of: ada, replacing: MountTable(revision: revision, mounts: [self.mount]))),
            AnyCommand(
                ChangeFavorites(of: ada, adding: self.mount.item, removing: [self.mount.item])),
            AnyCommand(SetProperties([1, 2], of: deep, in: drive, by: subject)),
            AnyCommand(
                SetFileMetadata(
                    deep, in: drive, by: subject,
                    attributes: ObjectAttributes(
                        contentType: "a/b", metadata: [ObjectHeader(name: "c", value: "d")]),
                    modifiedNanoseconds: -5, precondition: .revision(revision))),
            AnyCommand(
                SetFileMetadata(
                    deep, in: drive, by: subject,
                    details: FileDetails(modifiedNanoseconds: 5, isOwnerOnly: true),
                    precondition: .at(.root, deep.names[0], and: .version(revision)))),
            AnyCommand(RecordAudit([self.auditEntry(by: ada)], in: drive)),
            AnyCommand(
                RecordAudit(
                    [
                        AuditEntry(
                            .shared, by: ada, from: RequestOrigin(address: "", label: ""),
                            at: Timestamp(milliseconds: 1_000), name: "plan.txt",
                            details: [.user: "ben", .role: "editor"])
                    ], in: drive)),
            AnyCommand(self.limitedLink),
            AnyCommand(
                StoreThumbnail(
                    self.thumbnail,
                    details: MediaDetails(taken: MediaDate(.instant, 7), camera: "a"),
                    of: ManifestID(rawValue: 9), in: drive)),
            AnyCommand(StoreThumbnail(nil, of: ManifestID(rawValue: 9), in: drive)),
            AnyCommand(
                CountDownload(
                    .resume(lengthBytes: 3), of: DownloadTicket(77, content: 5), sizeBytes: 9,
                    by: UsersTests.token(5), in: ada.slot)),
            AnyCommand(self.changedLink),
            AnyCommand(OpenFileUpload(self.plan, to: path("Ä/d"), in: drive, by: subject)),
            AnyCommand(
                CompleteFileUpload(
                    UploadID(rawValue: 7), UploadTests.table([(1, 4), (2, 4), (3, 1)]), revision: 3,
                    etag: tag("x-3"), contentHash: Array(repeating: 3, count: 32),
                    checksums: [ObjectChecksum(algorithm: .crc32, value: [1, 2, 3, 4])],
                    to: path("e"), in: drive, by: subject)),
            AnyCommand(CreateFolder(path("f"), in: drive, by: subject)),
        ] + self.uploadFromBase(by: subject)
    }

    private static func uploadFromBase(by subject: Subject) -> [AnyCommand] {
        let base = FileUpload.Base(ItemNumber(rawValue: 5), version: revision)
        let upload = UploadName(bucket: drive, id: UploadID(rawValue: 7))
        var open = OpenFileUpload(self.plan, to: path("g"), in: drive, by: subject)
        open.base = base
        let part = BasedUploadTests.part(1, block: 1, of: upload, sealedFor: revision)
        var complete = CompleteFileUpload(
            upload.id, UploadTests.table([(1, 4)]), revision: 1, etag: tag("x-1"),
            contentHash: nil, in: drive, by: subject)
        complete.shared = .init(4, of: revision)
        return [
            AnyCommand(open), AnyCommand(KeepParts([part], of: upload, from: base, by: subject)),
            AnyCommand(complete),
        ]
    }

    static var folderMode: AnyCommand {
        let details = FileDetails(isOwnerOnly: true)
        return AnyCommand(
            SetFileMetadata(path("f"), in: drive, by: ada, details: details, acceptsFolder: true))
    }

    static let lockToken = LockToken(random: Array(0..<16))
    static var userLock: AnyCommand {
        let request = LockItem.Request.new(self.lockToken, Lock.Options(kind: .automatic))
        return AnyCommand(LockItem(request, on: path("f"), in: drive, by: ada, seconds: 60))
    }

    private static var locks: [AnyCommand] {
        var holder = Subject(ada)
        holder.lockTokens = [self.lockToken]
        var conditions = SaveConditions()
        conditions.isCaseSensitive = true
        conditions.lock = self.lockToken
        var stale = conditions
        stale.stamp = FileStamp(item: .root, version: self.revision, modifiedMilliseconds: -5)
        let put = PutFile(file, content, to: path("f/g"), in: drive, by: holder)
        let options = Lock.Options(isDeep: true, owner: "Ada")
        var fenced = Subject(ada)
        fenced.fencingToken = FencingToken(writer: 7, epoch: 1)
        let requests: [LockItem.Request] = [.new(self.lockToken, options), .refresh]
        return requests.map {
            AnyCommand(LockItem($0, on: path("f"), in: drive, by: holder, seconds: 60))
        } + [
            AnyCommand(put.with(conditions)), AnyCommand(put.with(stale)),
            AnyCommand(RevokeClaims(of: ada, in: drive, keeping: self.subject.teams)),
            AnyCommand(UnlockItem(self.lockToken, on: path("f"), in: drive, by: ada)),
            AnyCommand(FenceWriter(7, at: ItemPath(), in: drive, by: ada)),
            AnyCommand(CreateFolder(path("late"), in: drive, by: fenced)),
            AnyCommand(ExtendAllowance(for: ItemPath(), in: drive, by: ada)),
        ]
    }

    /// A notice produced by a real drive.
    private static let notice: ShareNotice = unwrap(
        try? {
            let world = try DriveWorld()
            try world.change(world.put(path("c")))
            try world.change(
                SetGrant(.viewer, to: user("bob"), on: path("c"), in: world.drive, by: ada))
            return try world.group.view.shareNotices(limit: 1).first
        }())

    static var operations: [AnyCommand] {
        [
            AnyCommand(ExpireRows([row])),
            AnyCommand(UploadVolumeTests.record(7)),
            AnyCommand(
                CreateUser(
                    name: ada, isAdministrator: true, password: UsersTests.password,
                    wrappedKey: [1, 2, 3], quotaBytes: 1_000)),
            AnyCommand(
                CreateUser(
                    name: user("bob"), isAdministrator: false, password: nil, wrappedKey: [1])),
            UsersTests.signIn(1),
            AnyCommand(CreateFolder(path("Ä"), in: drive, by: ada, createsParents: true)),
            AnyCommand(
                PutFile(
                    file, content, to: path("Ä/b"), in: drive, by: ada, missingFolders: .created,
                    precondition: .absent)),
            AnyCommand(
                PutFile(
                    file, content, to: deep, in: drive, by: ada, precondition: .revision(revision))),
            AnyCommand(
                PutFile(
                    NewFile(size: 12, etag: tag("x")),
                    .upload(
                        UploadID(rawValue: 7), revision: 2, UploadTests.table([(1, 5), (3, 7)])),
                    to: path("big"), in: drive, by: ada)),
            AnyCommand(
                PutFiles(
                    [
                        PutFiles.File(file, small, to: path("Ä/d")),
                        PutFiles.File(file, small, to: deep),
                    ], in: drive, by: ada)),
            AnyCommand(
                PutFiles(
                    [PutFiles.File(file, small, to: deep, precondition: .version(revision))],
                    in: drive, by: ada)),
            AnyCommand(CopyFile(path("Ä/b"), to: path("c"), in: drive, by: ada)),
            AnyCommand(CopyFile(deep, version: revision, to: path("c"), in: drive, by: ada)),
            AnyCommand(MoveItem(path("c"), to: path("Ä/c"), in: drive, by: ada, replaces: true)),
            AnyCommand(DeleteItem(path("Ä"), in: drive, by: ada)),
            AnyCommand(PurgeItem(ItemNumber(rawValue: 2), in: drive, by: ada)),
            AnyCommand(RemoveCopy(path("c"), in: drive, by: Subject(ada, job: 5), purges: true)),
            AnyCommand(EmptyTrash(of: drive, by: ada)),
            AnyCommand(DeleteFileVersions(revision...revision, of: deep, in: drive, by: ada)),
            AnyCommand(
                RevokeNestedShareLinks(
                    below: DriveItem(ItemNumber(rawValue: 2), in: drive), by: ada, start: [1])),
            AnyCommand(
                DeriveUserSession(
                    UsersTests.token(9), from: UsersTests.token(1), of: ada,
                    origin: RequestOrigin(address: "10.0.0.1", label: "sync"))),
            AnyCommand(RevokeUserSession(UsersTests.token(1), of: ada)),
            AnyCommand(SetPassword(UsersTests.other, of: ada)),
            AnyCommand(ChangeUser(ada, changes)),
            AnyCommand(SetQuota(5_000, of: drive)),
            AnyCommand(ChargeBucket(photos, sizeBytes: 7, to: ada)),
            AnyCommand(SetBucketLimit(9, of: photos, ownedBy: alice)),
            AnyCommand(Self.reservation),
            AnyCommand(RaiseBucketLimit(to: 9, after: Self.reservation)),
            AnyCommand(EndReservations(of: photos, ownedBy: alice, maxItems: 8)),
            AnyCommand(CreateInitialBucket(create(photos))),
            AnyCommand(InviteUser(ada, token: UsersTests.token(2), lifetimeSeconds: 60)),
            AnyCommand(
                AcceptInvitation(UsersTests.token(2), of: ada, password: UsersTests.other)),
            AnyCommand(SetGrant(.editor, to: user("bob"), on: path("c"), in: drive, by: ada)),
            AnyCommand(SetGrant(nil, to: user("bob"), on: deep, in: drive, by: ada)),
            AnyCommand(RecordShare(notice)), AnyCommand(ConfirmNotice(notice)),
            AnyCommand(AnswerShare(notice.item, by: notice.recipient, isDeclined: true)),
            AnyCommand(
                CreateShareLink(
                    UsersTests.token(3), to: path("c"), in: drive, by: ada, label: "for you",
                    lifetimeSeconds: 3_600, password: UsersTests.password)),
            AnyCommand(DeleteShareLink(UsersTests.token(3), in: drive, by: ada)),
            AnyCommand(DeleteOwnAccessKey(unwrap(AccessKeyID("HF1")), of: ada.owner)),
            AnyCommand(RemoveUser(user("bob"), newOwner: ada)),
        ] + InboxTests.samples + IdentityTests.samples + self.transfers + self.locks + [
            AnyCommand(RemoveUser(ada, newOwner: nil))
        ]
    }

    private static let reservation = ReserveQuota(
        for: photos, ownedBy: ada, epoch: 1, sizeBytes: 7, neededBytes: 9)

    static func results() throws -> [CommandResult] {
        let world = try DriveWorld()
        let item = try world.change(world.put(path("Ä/b"), createsParents: true))
        return [
            CommandResult(CreateUser.Outcome.userCreated),
            CommandResult(ExpireRows.Outcome.rowsExpired),
            CommandResult(RecordTraffic.Outcome.trafficRecorded(skipped: 2)),
            CommandResult(DriveOutcome.itemChanged(item)),
            CommandResult(DeleteFileVersions.Outcome.fileVersionsDeleted(count: 2, next: revision)),
            CommandResult(RevokeNestedShareLinks.Outcome.nestedLinksRevoked(next: [1])),
        ]
            + DriveRefusal.allCases.filter { !FormatManifestTests.refusals.contains($0) }.map {
                CommandResult(DriveOutcome.driveRefused($0))
            }
    }

    static let queries: [AnyQuery] = [
        AnyQuery(UserQuery(ada)), AnyQuery(UsersQuery(after: ada, limit: 5)),
        AnyQuery(UsersQuery()), AnyQuery(UserSessionQuery(UsersTests.token(1), in: ada.slot)),
        AnyQuery(EndedSessionQuery(UsersTests.token(1), in: ada.slot)),
        AnyQuery(ItemWatchQuery(DriveItem(.root, in: drive), for: ada)),
        AnyQuery(ItemAccessQuery(.read, deep, in: drive, for: ada.subject, inquirer: ada.subject)),
        AnyQuery(UserSessionsQuery(of: ada)), AnyQuery(IdentityClaimQuery(UsersTests.token(5))),
        AnyQuery(LoginApprovalQuery(LoginApprovalTests.login)),
        AnyQuery(EmailClaimQuery(EmailTests.address)), AnyQuery(AccountPolicyQuery()),
        AnyQuery(BrandingQuery()), AnyQuery(ConfigQuery()),
        AnyQuery(
            UploadReceiptQuery(of: path("a").names[0], in: DriveItem(.root, in: drive), for: ada)),
        AnyQuery(DriveQuery(drive, for: ada)),
        AnyQuery(ItemQuery(deep, version: revision, in: drive, for: ada, withManifest: true)),
        AnyQuery(PathsQuery(ListObjects(bucket: drive, prefix: [1]), for: ada)),
        AnyQuery(ChildrenQuery(of: path("a"), in: drive, for: ada, after: [1], limit: 7)),
        AnyQuery(
            TrashQuery(
                of: drive, for: ada,
                after: TrashPosition(
                    deleted: Timestamp(milliseconds: 5), item: ItemNumber(rawValue: 4)))),
        AnyQuery(FileVersionsQuery(of: deep, in: drive, for: ada)),
        AnyQuery(ItemChangesQuery(below: deep, since: revision, in: drive, for: ada)),
        AnyQuery(
            HistoryQuery(below: .root, since: Timestamp(milliseconds: 5), in: drive, for: ada)),
        AnyQuery(TreeQuery(below: deep, in: drive, for: ada)),
        AnyQuery(SearchQuery(SearchOptions("a"), below: [.root], in: drive, for: ada)),
        AnyQuery(FavoritesQuery(of: ada)), AnyQuery(ActivityQuery(of: mount.item, for: ada)),
        AnyQuery(GrantsQuery(on: deep, in: drive, for: ada)),
        AnyQuery(GrantsQuery(on: nil, in: drive, for: ada)),
        AnyQuery(SharesQuery(with: ada, after: KeySuffix([1]))),
        AnyQuery(ItemSharesQuery(of: [mount.item], with: ada, for: ada)),
        AnyQuery(ShareLinkQuery(UsersTests.token(3), in: ada.slot)),
        AnyQuery(ShareLinksQuery(to: deep, in: drive, for: ada)),
        AnyQuery(AllShareLinksQuery(in: drive, for: ada)),
        AnyQuery(ClusterShareLinksQuery(by: ada, after: KeySuffix([1]), limit: 5)),
        AnyQuery(DriveRulesQuery()), AnyQuery(RetentionQuery()),
        AnyQuery(NestedShareLinksQuery(below: DriveItem(.root, in: drive), for: ada, start: [1])),
        AnyQuery(TwoFactorQuery(of: ada)), AnyQuery(TeamQuery(user("design"))),
        AnyQuery(TeamsQuery(after: user("design"))), AnyQuery(JobsQuery(of: ada)),
        AnyQuery(MountsQuery(of: ada)), AnyQuery(InboxQuery(of: ada)),
        AnyQuery(LocksQuery(deep, in: drive, for: subject, at: Timestamp(milliseconds: 5))),
        AnyQuery(FilesQuery(in: .root, of: drive, for: subject, after: [1])),
        AnyQuery(
            MovedItemsQuery(below: .root, since: VersionID(rawValue: 7), in: drive, for: subject)),
        AnyQuery(ContentsQuery([.init(.root, version: revision)], in: drive, for: subject)),
        AnyQuery(UploadPreflightQuery(for: 5, at: deep, in: drive, by: subject)),
        AnyQuery(
            BatchPreflightQuery(
                [.init(5, deep, .absent)], in: drive, by: subject,
                at: Timestamp(milliseconds: 5))),
        AnyQuery(FileUploadQuery(UploadName(bucket: drive, id: UploadID(rawValue: 7)))),
        AnyQuery(FileUploadsQuery(of: ada, in: drive)), AnyQuery(SaveTextTests.lookupReplaced),
        AnyQuery(
            CopyAudienceQuery(
                of: .root, at: VersionID(rawValue: 2), to: path("a"), in: drive, for: ada)),
        AnyQuery(FingerprintTests.lookup), AnyQuery(FingerprintTests.listIDs),
        AnyQuery(FingerprintTests.cancellations), AnyQuery(FingerprintTests.sharedFiles),
        AnyQuery(HashStateTests.lookup), AnyQuery(SaveTextTests.lookup),
        AnyQuery(DerivedTests.lookup), AnyQuery(AwaitedPackagesQuery()),
        AnyQuery(
            AuditQuery(
                of: drive, for: subject, after: KeySuffix(Array(repeating: 1, count: 18))
            )),
        AnyQuery(
            ThumbnailQuery(of: deep, size: .large, version: revision, in: drive, for: subject)),
        AnyQuery(MediaDetailsQuery(of: deep, in: drive, for: subject)),
    ]

    /// Returns query results produced by a real drive.
    static func answers() throws -> [CatalogAnswer] {
        let world = try DriveWorld()
        try world.group.own([AccountPolicy.slot])
        try world.group.apply(operation: UsersTests.signIn(1))
        try world.change(world.put(path("Ä/b"), createsParents: true))
        try world.change(world.put(path("Ä/b"), size: 7))
        try world.change(world.put(path("c")))
        try world.change(world.delete(path("c")))
        try world.change(
            SetGrant(.viewer, to: user("bob"), on: path("Ä"), in: world.drive, by: ada))
        try world.change(
            CreateShareLink(UsersTests.token(3), to: path("Ä"), in: world.drive, by: ada))
        try world.send(SetTwoFactor(self.twoFactor, of: ada))
        try world.send(RecordAudit([self.auditEntry(by: ada)], in: world.drive))
        try world.send(RecordJob(self.job(of: ada, 5), known: Timestamp(milliseconds: 0)))
        try world.send(SetMounts([self.mount], of: ada, replacing: self.noMounts))
        try world.change(SetProperties([1, 2], of: path("Ä"), in: world.drive, by: ada))
        try world.group.sendKeepingItems(
            LockItem(
                .new(self.lockToken, Lock.Options()), on: path("Ä/b"), in: world.drive, by: ada,
                seconds: 60))
        try world.send(FenceWriter(7, at: ItemPath(), in: world.drive, by: ada))
        let opened = try world.send(
            OpenFileUpload(
                FileUpload.Plan(sizeBytes: 9, partBytes: 4), to: path("d"), in: world.drive,
                by: ada))
        guard case .fileUploadOpened(let upload) = opened else { throw DriveWorld.Refused() }
        let changes = ItemChangesQuery(
            below: path(""), since: VersionID(rawValue: 0), in: world.drive, for: ada, limit: 1)
        let all =
            queries.filter { $0.query is UserQuery || $0.query is UsersQuery } + [
                AnyQuery(UserSessionQuery(UsersTests.token(1), in: ada.slot)),
                AnyQuery(UserSessionsQuery(of: ada)),
                AnyQuery(ItemQuery(path("Ä/b"), in: world.drive, for: ada, withManifest: true)),
                AnyQuery(ChildrenQuery(of: path("Ä"), in: world.drive, for: ada)),
                AnyQuery(PathsQuery(ListObjects(bucket: world.drive), for: ada)),
                AnyQuery(TrashQuery(of: world.drive, for: ada)),
                AnyQuery(FileVersionsQuery(of: path("Ä/b"), in: world.drive, for: ada)),
                AnyQuery(changes),
                AnyQuery(
                    HistoryQuery(
                        below: .root, since: Timestamp(milliseconds: 5), in: world.drive, for: ada)),
                AnyQuery(TreeQuery(below: path(""), in: world.drive, for: ada, limit: 1)),
                AnyQuery(
                    SearchQuery(SearchOptions("B"), below: [.root], in: world.drive, for: ada)),
                AnyQuery(FavoritesQuery(of: ada)),
                AnyQuery(ActivityQuery(of: DriveItem(.root, in: world.drive), for: ada)),
                AnyQuery(GrantsQuery(on: nil, in: world.drive, for: ada)),
                AnyQuery(SharesQuery(with: ada)), AnyQuery(InboxQuery(of: ada)),
                AnyQuery(ShareLinkQuery(UsersTests.token(3), in: ada.slot)),
                AnyQuery(ShareLinksQuery(to: path("Ä"), in: world.drive, for: ada)),
                AnyQuery(AllShareLinksQuery(in: world.drive, for: ada)),
                AnyQuery(ClusterShareLinksQuery(by: nil, after: nil, limit: 5)),
                AnyQuery(DriveRulesQuery()), AnyQuery(RetentionQuery()),
                AnyQuery(NestedShareLinksQuery(below: DriveItem(.root, in: world.drive), for: ada)),
                AnyQuery(TwoFactorQuery(of: ada)), AnyQuery(TeamsQuery()),
                AnyQuery(AccountPolicyQuery()), AnyQuery(BrandingQuery()), AnyQuery(ConfigQuery()),
                AnyQuery(JobsQuery(of: ada)), AnyQuery(MountsQuery(of: ada)),
                AnyQuery(FilesQuery(in: .root, of: world.drive, for: ada)),
                AnyQuery(
                    ContentsQuery(
                        (1...4).map { .init(ItemNumber(rawValue: $0)) }, in: world.drive, for: ada)),
                AnyQuery(UploadPreflightQuery(for: 5, at: path("x"), in: world.drive, by: ada)),
                AnyQuery(
                    BatchPreflightQuery(
                        [.init(5, path("Ä/b"), .absent)],
                        in: world.drive, by: ada, at: world.group.time)),
                AnyQuery(FileUploadQuery(UploadName(bucket: world.drive, id: upload.id))),
                AnyQuery(FileUploadsQuery(of: ada, in: world.drive)),
                AnyQuery(LocksQuery(path("Ä"), in: world.drive, for: ada, at: world.group.time)),
                AnyQuery(AuditQuery(of: world.drive, for: ada, limit: 1)),
                AnyQuery(ThumbnailQuery(of: path("Ä/b"), in: world.drive, for: ada)),
                AnyQuery(MediaDetailsQuery(of: path("Ä/b"), in: world.drive, for: ada)),
            ]
        return try all.map { query in
            let answer = try world.group.view.answer(query)
            guard case .found = answer else {
                Issue.record("\(query) found nothing")
                return answer
            }
            return answer
        }
    }
}
