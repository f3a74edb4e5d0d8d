import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// Two groups and the steps by which the source's leader moves slots between them.
struct SlotMoveGroups {
    /// The slots to move.
    static let slots = SlotRange(first: Slot(rawValue: 1_000), last: Slot(rawValue: 1_199))
    static let names = ["alpha", "beta", "gamma"].map { word in
        unwrap(
            (0..<10_000).lazy.map { bucketName("\(word)-\($0)") }
                .first { Self.slots.contains($0.slot) })
    }
    static let user = unwrap(
        (0..<10_000).lazy.compactMap { UserName("ada-\($0)") }.first {
            Self.slots.contains($0.slot)
        })
    static let team = unwrap(
        (0..<10_000).lazy.compactMap { UserName("team-\($0)") }.first {
            Self.slots.contains($0.slot)
        })
    static let keys = ["a", "b", "b/1", "b/2", "c"].map { key($0) }
    static let accessKey = AccessKey(
        id: unwrap(
            (0..<10_000).lazy.map { accessKeyID("AKID\($0)") }
                .first { Self.slots.contains($0.slot) }),
        owner: alice, state: .active,
        wrappedSecret: MasterKeysTests.envelope(MasterKeysTests.masterKey(7), 1))

    var source: CatalogGroup
    var target: CatalogGroup
    var operations: RandomOperations
    var model = CatalogModel()
    var attempt = Epoch(2)

    init(seed: UInt64) throws {
        self.source = CatalogGroup(GroupID(1))
        self.target = CatalogGroup(GroupID(2))
        self.operations = RandomOperations(
            buckets: Self.names, keys: Self.keys, random: SeededGenerator(seed: seed))
        try self.source.apply(operation: AdoptSlots(slots: Self.slots, epoch: .firstOfSlots))
        for group in [self.source, self.target] { try group.open(client) }
        try self.source.apply(operation: CreateAccessKey(Self.accessKey))
    }

    /// Applies random commands and checks each against the model. Returns the rows of `slots` that
    /// they wrote.
    mutating func work(
        _ count: Int, at group: CatalogGroup, watching slots: SlotRange
    ) throws -> [SlotRowName] {
        var written: [SlotRowName] = []
        for _ in 0..<count {
            group.pass(.milliseconds(self.operations.number(0...50)))
            let command = group.command(self.operations.operation(self.model))
            let base = try self.versionBase(in: group, of: command.operation)
            let applied = try group.apply([command])
            let expected = self.model.apply(
                command.operation, as: VersionID(index: group.index, ordinal: 0, base: base),
                at: applied.position.time)
            expectEqual(applied.results, [expected], "\(command.operation)")
            written += applied.batch.slotRows(of: slots)
        }
        return written
    }

    private func versionBase(in group: CatalogGroup, of operation: AnyCommand) throws -> UInt64 {
        guard let slot = operation.slot,
            case .owned(_, let base) = try group.view.ownership(of: slot)
        else { return 0 }
        return base
    }

    func prepare(_ slots: SlotRange) throws {
        let clear = ClearImport(slots: slots, epoch: Epoch(self.attempt.rawValue + 1))
        while try self.target.apply(operation: clear) != .rowsErased(isDone: true) {}
        try expectEqual(
            self.source.apply(operation: RetainSlots(slots: slots, epoch: self.attempt)),
            .slotsRetained(self.attempt))
    }

    /// Copies rows under concurrent writes and transfers ownership. Returns the number of batches.
    mutating func copy(_ slots: SlotRange, limitBytes: Int, work: Int) throws -> UInt64 {
        var copy = SlotCopy(of: slots, in: self.source.store.snapshot())
        var written: [SlotRowName] = []
        var batch: UInt64 = 0
        while !copy.isFinished {
            let rows = try copy.nextBatch(
                over: self.source.store.snapshot(), written: written, limitBytes: limitBytes)
            try self.send(rows, of: slots, batch)
            batch += 1
            guard !copy.hasScannedAll else {
                written = []
                continue
            }
            written = try self.work(work, at: self.source, watching: slots)
        }
        // The last commands before the release write rows that were already copied.
        written = try self.work(work, at: self.source, watching: slots)
        let released = try self.source.apply(
            operation: ReleaseSlots(slots: slots, epoch: Epoch(self.attempt.rawValue + 1)))
        let outcome = released?.read(as: ReleaseSlots.Outcome.self)
        guard case .slotsReleased(_, let floor) = outcome else {
            Issue.record("not released: \(String(describing: released))")
            return batch
        }
        while true {
            let rows = try copy.nextBatch(
                over: self.source.store.snapshot(), written: written, limitBytes: limitBytes)
            written = []
            guard !rows.isEmpty else { break }
            try self.send(rows, of: slots, batch)
            batch += 1
        }
        try expectEqual(
            self.target.apply(
                operation: AdoptSlots(
                    slots: slots, epoch: Epoch(self.attempt.rawValue + 1),
                    versionFloor: floor)), .slotsAdopted(Epoch(self.attempt.rawValue + 1)))
        return batch
    }

    func send(_ rows: [ImportedRow], of slots: SlotRange, _ batch: UInt64) throws {
        let command = CatalogCommand(
            ImportRows(
                slots: slots, epoch: Epoch(self.attempt.rawValue + 1), batch: batch,
                rows: rows))
        let decoded = try CatalogCommand(decoding: command.encoded)
        try expectEqual(
            self.target.apply([decoded]).results,
            [
                CommandResult(ImportRows.Outcome.rowsImported(batches: batch + 1))
            ])
        // A delayed duplicate changes nothing.
        let repeated = try self.target.apply([decoded])
        expectEqual(
            repeated.results, [CommandResult(ImportRows.Outcome.rowsImported(batches: batch + 1))])
        expectEqual(repeated.batch.changes.count, 1)
    }

    func drop(_ slots: SlotRange) throws {
        let drop = DropRows(slots: slots, epoch: Epoch(self.attempt.rawValue + 1))
        while try self.source.apply(operation: drop) != .rowsErased(isDone: true) {}
    }

    /// Leaves a pending copy and a pending deletion, for chunks outside the model.
    func leaveWork(chunk number: UInt64) throws {
        let slot = Self.names[0].slot
        let (kept, lost) = (chunkKey(number, in: slot), chunkKey(number + 1, in: slot))
        let homes = [NodeID(1), NodeID(2)]
        let (first, layout) = (try self.source.view.repairLedger(), LayoutVersion(1))
        let correct = CorrectReferences(
            asOf: self.source.index, chunks: [.init(key: kept, delta: 1, sealedLength: 9)])
        if first.layout < layout {
            try self.source.apply(operation: FollowLayout(layout: layout))
        }
        for operation: any Command in [
            correct,
            PlaceChunks(
                layout: layout, uncounted: [], chunks: [PlacedChunk(key: kept, homes: homes)]),
            MarkChunksForDeletion(holder: homes[0], chunks: [lost]),
            AuthorizeDeletions(grace: .zero, chunks: [PlacedChunk(key: lost, homes: homes)]),
        ] { try expectEqual(self.source.verdicts(of: operation), [.done]) }
        for name in Self.names {
            let set = SetBucketTags(bucket: name, value: [1])
            try self.source.send(set)
            try self.source.send(EventQueueTests.watch(name))
            // This queues a scan, and each later write queues its key.
            let rule = LifecycleRule(id: "old", expiration: .age(.seconds(1_000_000)))
            let audit = [QueuedAuditTests.sample.event]
            try self.source.send(ConfigureBucket(name, .lifecycle([rule]), audit: audit))
        }
        // From now on, commands queue notices for the global index.
        try self.source.send(SetIndexBuild(.start(after: nil), replacing: nil))
        try self.source.send(
            PreregisterEntries([GlobalEntry(Self.names[0], in: .buckets, of: Self.user.owner)]))
        let world = try DriveWorld(self.source, owner: Self.user)
        try world.change(world.put(path("large-\(number)"), size: SizeRanking.minBytes))
        // This leaves an idle webhook, which any later write would wake.
        try self.leaveCancellation(of: "canceled-\(number)", world)
        try self.leaveFiles(in: "files-\(number)")
        try world.migrate()
        try world.sampleUsage()
    }

    /// Leaves a file's `Cancellations`, a share that has a fingerprint, and a `SharedCopy`.
    private func leaveCancellation(of name: String, _ world: DriveWorld) throws {
        try world.confirmUpgrade()
        let file = DriveItem(try world.declare(name).number, in: world.drive)
        let upload = try world.declareUpload(name)
        try world.send(RecordCancellation(of: UploadName(bucket: world.drive, id: upload.id)))
        let notice = ShareNotice(
            item: file, recipient: Self.user, role: .viewer, name: name, isFolder: false,
            sharedBy: ada, change: upload.id.version, fingerprint: FingerprintTests.hash)
        try world.send(RecordShare(notice))
        try world.tie(name, to: name)
    }

    /// Creates a signed-in user with files, versions and trash.
    private func leaveFiles(in folder: String) throws {
        let world = try DriveWorld(self.source, owner: Self.user)
        let token = unwrap(TokenHash(sha256: Array(repeating: 1, count: 32)))
        try self.source.apply(
            operation: CreateUserSession(
                user: Self.user, token: token, label: "", lifetimeSeconds: 1_000_000,
                password: UsersTests.password.sha256))
        for size in 1...2 as ClosedRange<UInt64> {
            try world.change(world.put(path("\(folder)/a"), size: size, createsParents: true))
        }
        try world.send(world.storeThumbnail(of: path("\(folder)/a")))
        try world.send(world.storeDerived(.text, of: "\(folder)/a"))
        try world.change(world.put(path("\(folder)/b")))
        try world.confirmUpgrade()
        try world.saveChunk("\(folder)/b", 1)
        try world.change(world.textSave("\(folder)/b", 2))
        try world.change(world.delete(path("\(folder)/b")))
        try world.change(world.put(path("\(folder)/c.jpg")))
        #expect(try !world.tasks().isEmpty)
        let file = path("\(folder)/a")
        try world.change(
            SetGrant(.viewer, to: ada, on: file, in: world.drive, by: Self.user))
        var notice = unwrap(try self.source.view.shareNotices(limit: 1).first)
        notice.recipient = Self.user
        try world.send(RecordShare(notice))
        let queued = unwrap(try self.source.view.queuedNotifications(limit: 1).first)
        try world.send(RecordNotification(queued, for: Self.user))
        let link = unwrap(
            TokenHash(
                sha256: Array(folder.utf8) + Array(repeating: 1, count: 32 - folder.utf8.count)))
        try world.change(
            CreateShareLink(link, to: file, in: world.drive, by: Self.user))
        let slot = Self.user.slot.rawValue
        let login = [UInt8(slot >> 8), UInt8(slot & 0xff)] + link.sha256.prefix(30)
        try world.send(ApproveLogin(unwrap(TokenHash(sha256: login)), by: Self.user))
        let inbox = try world.change(
            SetGrant(.uploader, to: ada, on: path(folder), in: world.drive, by: Self.user))
        try world.change(world.put(ItemPath(from: inbox.item.number, path("d").names), by: ada))
        try world.send(
            LockItem(
                .new(DriveSamples.lockToken, Lock.Options()), on: file, in: world.drive,
                by: Self.user, seconds: 600))
        try world.send(FenceWriter(7, at: file, in: world.drive, by: Self.user))
        try world.send(ChargeBucket(photos, sizeBytes: 1, to: Self.user))
        try world.send(CreateTeam(Self.team, wrappedKey: [1], quotaBytes: nil))
        let address = (0...).lazy.compactMap { EmailAddress("\($0)@example.org") }
            .first { (Self.slots.first...Self.slots.last).contains($0.slot) }
        try world.send(ClaimEmail(unwrap(address), for: Self.user, replacing: nil))
        try world.send(SetBranding(Branding(name: "Fernhill")))
        try OutboxTests.addRows(to: world)
        try world.send(ChangeConfig("network", values: ["allow": "mail:25"]))
        try world.send(ChangeAccountPolicy(hasDirectory: false, requiresTwoFactor: nil))
        try world.send(IdentityTests.claim(nonce: 1))
        try world.send(SetTwoFactor(DriveSamples.twoFactor, of: Self.user))
        try world.change(world.put(path("\(folder)/large"), block: 1))
        let plan = FileUpload.Plan(sizeBytes: 5, partBytes: 4)
        try world.send(
            OpenFileUpload(plan, to: path("\(folder)/c"), in: world.drive, by: Self.user))
        try world.send(
            RecordJob(
                DriveSamples.job(of: Self.user, UInt64(folder.utf8.count)),
                known: Timestamp(milliseconds: 0)))
        try world.send(ChangeFavorites(of: Self.user, adding: DriveSamples.mount.item))
        let mounts = unwrap(try world.query(MountsQuery(of: Self.user)).found)
        try world.send(SetMounts([DriveSamples.mount], of: Self.user, replacing: mounts))
        try world.send(
            RecordAudit([DriveSamples.auditEntry(by: Self.user)], in: world.drive))
        try world.declare("\(folder)/declared")
        _ = try world.declareUpload("\(folder)/coming")
        _ = try world.deliverAnnouncedPart(of: "\(folder)/announced")
        try world.infect(world.change(world.put(path("\(folder)/infected"))).item.number)
        try self.leaveWebhooks(in: folder, world)
    }

    /// Creates a webhook with a message to send, and an idle one.
    private func leaveWebhooks(in folder: String, _ world: DriveWorld) throws {
        func create(_ number: UInt64) throws {
            try world.send(
                CreateWebhook(
                    WebhookID(number, in: world.drive), on: .root, by: Self.user, epoch: 0,
                    url: "https://example.com", wrappedSecret: [1]))
        }
        try create(1)
        try world.change(world.put(path("\(folder)/watched")))
        try world.send(
            AdvanceWebhook(
                WebhookID(1, in: world.drive), for: Self.user, epoch: 0, isSuspended: false))
        try create(2)
    }

    /// Returns the kinds of slot rows present, as the family and, for `rows`, the first key byte.
    static func kinds(of group: CatalogGroup) throws -> Set<[UInt8]> {
        var kinds: Set<[UInt8]> = []
        for family in CatalogFamilies.all {
            let cursor = group.store.scan(family, .all)
            while let pair = try cursor.next() {
                let isOfRows = family == CatalogFamilies.rows
                guard !isOfRows || pair.key[0] >= 0x40 else { continue }
                kinds.insert([UInt8(family.index)] + (isOfRows ? [pair.key[0]] : []))
            }
        }
        return kinds
    }

    /// Dumps a group's slot rows and index entries as text, without group-specific log indices.
    static func content(of group: CatalogGroup) throws -> [String] {
        var lines: [String] = []
        for family in CatalogFamilies.all {
            let cursor = group.store.scan(family, .all)
            while let pair = try cursor.next() {
                let isOfGroup = family == CatalogFamilies.rows && pair.key[0] < 0x40
                guard !isOfGroup else { continue }
                var value = pair.value
                if family == CatalogFamilies.rows, pair.key[0] == 0x43 {
                    var chunk = try ChunkRow(decoding: value)
                    chunk.corrected = .zero
                    chunk.repair?.instructedAt = .zero
                    value = chunk.encoded
                }
                lines.append("\(family) \(Hex.encode(pair.key)) \(Hex.encode(value))")
            }
        }
        return lines
    }
}
