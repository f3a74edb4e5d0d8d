import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// The commands that prepare a cluster for a restore.
@Suite struct RestoreTests {
    private static let vacate = VacateSlots(slots: photosSlots, epoch: Epoch(5))
    static let operations = [
        AnyCommand(RecordRestore(source: "monday", isFinished: false)), AnyCommand(Self.vacate),
        AnyCommand(
            MarkDrivesRestored(in: photosSlots, at: Timestamp(milliseconds: 5), from: photos)),
        AnyCommand(AdjustClock.advance(seconds: 60)), AnyCommand(AdjustClock.accept),
    ]
    static let queries = [AnyQuery(RestoreQuery()), AnyQuery(VacancyQuery(Self.vacate))]

    private func system() throws -> CatalogGroup {
        let group = CatalogGroup(.system)
        try group.apply(operation: try SystemTests.bootstrap())
        return group
    }

    @Test func `a repeated restore keeps its epoch, and another backup's fences it`() throws {
        let group = try self.system()
        var epochs: [UInt64?] = []
        for source in ["monday", "monday", "tuesday"] {
            _ = try group.propose(RecordRestore(source: source, isFinished: false))
            epochs.append(try RestoreQuery().answer(from: group.view).found?.epoch.rawValue)
        }
        expectEqual(epochs, [2, 2, 3])
        try expectEqual(
            group.propose(RecordRestore(source: "monday", isFinished: true)), .slotsBusy)
    }

    @Test(arguments: [3, 4] as [UInt32])
    func `an import refuses two fragments on one node`(last: UInt32) throws {
        let old = try CatalogGroup.withBucket()
        try old.send(put("kept", chunks: [chunk(1)]))
        let stored = unwrap(try old.store.scan(CatalogFamilies.rows, BackupRows.chunks).next())
        var row = try ChunkRow(decoding: stored.value)
        let ids = ErasureCode.twoPlusTwo.fragments
        row.coding = ChunkCoding(
            code: .twoPlusTwo, phase: .coded, digests: ids.map { _ in .init(high: 1, low: 1) })
        for (id, node) in zip(ids, [1, 2, 3, last]) { row[id].holders = [NodeID(node)] }
        let name = unwrap(SlotRowName(key: stored.key, in: CatalogFamilies.rows))
        let (new, rows) = (CatalogGroup(), [ImportedRow(name: name, value: row.encoded)])
        _ = try new.propose(ClearImport(slots: photosSlots, epoch: Epoch(2)))
        let outcome = try new.propose(
            ImportRows(slots: photosSlots, epoch: Epoch(2), batch: 0, rows: rows))
        #expect(outcome == (last == 3 ? .malformed : .rowsImported(batches: 1)))
    }

    @Test func `restores and slot moves exclude each other`() throws {
        let group = try self.system()
        let move = MoveSlots(slots: .all, to: GroupID(1))
        _ = try group.propose(RecordRestore(source: "monday", isFinished: false))
        try expectEqual(group.propose(move), .moveInProgress(Epoch(2)))
        _ = try group.propose(RecordRestore(source: "monday", isFinished: true))
        _ = try group.propose(move)
        try expectEqual(
            group.propose(RecordRestore(source: "tuesday", isFinished: false)), .slotsBusy)
    }

    @Test func `a bucket, a user or the administrator's first folder keeps slots in use`() throws {
        try expectEqual(CatalogGroup.withBucket().propose(Self.vacate), .inUse)
        let admin = try DriveWorld(owner: .firstAdministrator)
        try admin.change(admin.makeFolder(path("plans")))
        for world in [admin, try DriveWorld()] {
            let slots = SlotRange(first: world.owner.slot, last: world.owner.slot)
            try expectEqual(world.group.propose(VacateSlots(slots: slots, epoch: Epoch(5))), .inUse)
            #expect(try world.item(ItemPath()) != nil)
        }
    }

    @Test func `vacated slots have no owner, and a late duplicate leaves restored ones`() throws {
        let (group, slot) = (try DriveWorld(owner: .firstAdministrator).group, user("admin").slot)
        let (slots, epoch) = (SlotRange(first: slot, last: slot), Epoch(5))
        try expectEqual(group.propose(VacateSlots(slots: slots, epoch: epoch)), .vacant)
        try expectEqual(group.view.ownedSlots(), SlotTally())
        _ = try group.propose(ClearImport(slots: slots, epoch: epoch))
        try expectEqual(group.propose(AdoptSlots(slots: slots, epoch: epoch)), .slotsAdopted(epoch))
        try expectEqual(group.propose(VacateSlots(slots: slots, epoch: epoch)), .restored)
        try expectEqual(group.propose(VacateSlots(slots: slots, epoch: Epoch(4))), .slotsBusy)
        try expectEqual(group.view.ownedSlots(), SlotTally(slots))
    }
}

/// Restores groups that were read at different times into one group.
@Suite struct RestorePlanTests {
    private static let started = Timestamp(milliseconds: 9_000_000)
    private let bob = user("bob")
    private let crew = user("crew")

    private func restored(_ groups: CatalogGroup..., after delay: Duration = .zero) throws
        -> CatalogGroup
    {
        var survey = RestoreSurvey(at: groups[0].time)
        var rows: [(name: SlotRowName, value: [UInt8])] = []
        for group in groups {
            for family in CatalogFamilies.all {
                let cursor = group.store.scan(family, .all)
                while let row = try cursor.next() {
                    if family == CatalogFamilies.rows {
                        try survey.note(row, applied: group.index) { _ in true }
                    }
                    guard let name = SlotRowName(key: row.key, in: family) else { continue }
                    rows.append((name, row.value))
                }
            }
        }
        let plan = RestorePlan(survey, backupTime: groups[0].time, started: Self.started)
        let restored = try rows.flatMap { try plan.rows(for: $0.name, $0.value) }
        let target = CatalogGroup()
        target.pass(delay)
        for slot in Set(restored.compactMap(\.name.slot)).sorted() {
            let (slots, epoch) = (SlotRange(first: slot, last: slot), Epoch(2))
            let batch = restored.filter { $0.name.slot == slot }.map(Self.imported)
            _ = try target.propose(ClearImport(slots: slots, epoch: epoch))
            let outcome = try target.propose(
                ImportRows(slots: slots, epoch: epoch, batch: 0, rows: batch))
            expectEqual(outcome, .rowsImported(batches: 1))
            _ = try target.propose(
                AdoptSlots(
                    slots: slots, epoch: epoch, versionFloor: plan.versionFloor, clock: survey.clock
                ))
        }
        try target.open(client)
        return target
    }

    @Test func `a restore keeps a bucket's event rules, and sends no event again`() throws {
        let old = try CatalogGroup.withBucket()
        try old.send(EventQueueTests.watch(photos))
        try old.send(put("before"))
        let new = try self.restored(old)
        try new.send(put("after"))
        let queue = try #require(try EventQueue.all(after: nil, limit: 1, in: new.view).first)
        try expectEqual(EventQueue.nextBatch(of: queue.id, in: new.view).map(\.key), [key("after")])
    }

    @Test func `the trash is as old after a restore as it was in the backup`() throws {
        let old = try DriveWorld()
        try old.trashFile()
        try old.run(days: 10)
        try old.jump(days: 100)
        let world = try DriveWorld(try self.restored(old.group, after: .seconds(500 * 86_400)))
        try world.run(days: 19)
        try expectEqual(world.trashCount(), 1)
        try world.run(days: 1)
        try expectEqual(world.trashCount(), 0)
    }

    private static func imported(_ row: RestoredRow) -> ImportedRow {
        switch row.content {
        case .value(let value): ImportedRow(name: row.name, value: value)
        case .secret(_, let value): ImportedRow(name: row.name, value: value([9]))
        case .chunk(_, let chunk, _): ImportedRow(name: row.name, value: chunk.encoded)
        }
    }

    /// Returns the roles in a user's list of shares, after all notices are delivered.
    private func shares(of name: UserName, in group: CatalogGroup) throws -> [DriveRole?] {
        for notice in try group.view.shareNotices(limit: 9) {
            _ = try group.propose(RecordShare(notice))
        }
        return unwrap(try SharesQuery(with: name).answer(from: group.view).found).map(\.notice.role)
    }

    /// Shares a folder with bob, and returns the notice, which is no longer queued.
    private func share(_ role: DriveRole?, in world: DriveWorld) throws -> ShareNotice {
        try world.change(SetGrant(role, to: self.bob, on: path("plans"), in: ada.drive, by: ada))
        let notice = unwrap(try world.group.view.shareNotices(limit: 1).first)
        _ = try world.group.propose(ConfirmNotice(notice))
        return notice
    }

    private func worldWithFolder() throws -> DriveWorld {
        let world = try DriveWorld()
        try world.change(world.makeFolder(path("plans")))
        return world
    }

    @Test func `a drive gets a new restore generation, and higher change numbers`() throws {
        let old = try self.worldWithFolder()
        let new = try DriveWorld(try self.restored(old.group))
        try expectEqual(new.item(path("plans")), old.item(path("plans")))
        let bucket = unwrap(try new.group.view.bucket(ada.drive))
        #expect(bucket.created == Self.started && bucket.wrappedKey == [9])
        try expectEqual(new.item(ItemPath())?.created, Self.started)

        let lost = try old.change(old.makeFolder(path("later"))).item
        let next = try new.change(new.makeFolder(path("later"))).item
        // The backup is 8,000 seconds old.
        #expect(next.change.position > lost.change.position + 80_000_000 << 16)
    }

    @Test func `only referenced chunks are restored, without their old holders`() throws {
        let old = try CatalogGroup.withBucket()
        try old.send(put("kept", chunks: [chunk(1, holders: [NodeID(4)])]))
        try old.send(put("deleted", chunks: [chunk(2, holders: [NodeID(4)])]))
        try old.send(delete("deleted"))
        try old.sweep()
        let new = try self.restored(old)
        try expectEqual(new.view.chunk(chunk(1).name, in: photos.slot)?.holders, [])
        try expectNil(new.view.chunk(chunk(2).name, in: photos.slot))
        let head = unwrap(try new.view.head(key("kept"), in: photos))
        try expectEqual(new.chunks(of: head.manifest, in: photos), [chunk(1)])
        try expectEqual(new.recount(ReferenceSums()).differing, [])
    }

    @Test(arguments: [false, true], [false, true])
    func `a membership needs both the user's row and the team's list`(
        isInRow: Bool, isListed: Bool
    ) throws {
        let (users, teams) = (try DriveWorld().group, CatalogGroup())
        try teams.own([self.crew.slot])
        _ = try teams.propose(CreateTeam(self.crew, wrappedKey: [1], quotaBytes: nil))
        if isInRow { _ = try users.propose(SetMembership(of: ada, in: self.crew, as: .editor)) }
        if isListed { _ = try teams.propose(SetTeamMember(ada, as: .manager, in: self.crew)) }
        let view = try self.restored(users, teams).view
        let roles: [DriveRole] = isInRow && isListed ? [.editor] : []
        try expectEqual(view.users.user(ada)?.teams.map(\.role), roles)
        try expectEqual(view.users.team(self.crew)?.members.map(\.role), roles)
    }

    @Test func `a grant that its recipient's group lacks is delivered again`() throws {
        let (owner, recipient) = (try self.worldWithFolder(), try DriveWorld(owner: self.bob))
        _ = try self.share(.editor, in: owner)
        let new = try self.restored(owner.group, recipient.group)
        try expectEqual(self.shares(of: self.bob, in: new), [.editor])
    }

    @Test(arguments: [false, true])
    func `the list of shares follows the drive's older grants`(isGranted: Bool) throws {
        let (older, later) = (try self.worldWithFolder(), try self.worldWithFolder())
        let recipient = try DriveWorld(owner: self.bob).group
        _ = try recipient.propose(RecordShare(try self.share(.editor, in: later)))
        if isGranted {
            _ = try self.share(.editor, in: older)
            _ = try recipient.propose(RecordShare(try self.share(nil, in: later)))
        }
        let new = try self.restored(older.group, recipient)
        #expect(try self.shares(of: self.bob, in: new) == (isGranted ? [.editor] : []))
    }

    @Test func `a later user does not inherit a grant to a name that the backup lacks`() throws {
        let old = try self.worldWithFolder()
        let folder = try self.share(.editor, in: old).item.number
        let new = try DriveWorld(try self.restored(old.group))
        let query = ItemQuery(ItemPath(from: folder), in: ada.drive, for: self.bob)
        #expect(try old.query(query).found != nil)
        try expectNil(new.query(query).found)
    }

    @Test func `a dropped grant no longer counts against the quota`() throws {
        let old = try self.worldWithFolder()
        _ = try self.share(.editor, in: old)
        let kept = try self.restored(old.group, DriveWorld(owner: self.bob).group)
        try expectEqual(kept.drive(ada.drive)?.auxiliaryItems, 1)
        try expectEqual(self.restored(old.group).drive(ada.drive)?.auxiliaryItems, 0)
    }

    @Test func `a running move fails, so that it does not delete its source`() throws {
        let old = try DriveWorld()
        let root = DriveItem(.root, in: ada.drive)
        let job = DriveJob(
            1, of: ada, started: old.group.time, source: root, sourceChange: photosVersion,
            target: root, name: unwrap(ItemName("copy")), isMove: true, totalItems: 9, totalBytes: 9
        )
        try old.send(RecordJob(job, known: job.updated))
        let jobs = try DriveWorld(try self.restored(old.group)).query(JobsQuery(of: ada)).found
        expectEqual(jobs?.map { $0.state == .running }, [false])
    }

    @Test func `a bucket that the backup lacks does not use up its owner's quota`() throws {
        let old = try DriveWorld(quotaBytes: 100)
        try expectEqual(
            old.group.propose(ChargeBucket(photos, sizeBytes: 99, to: ada)), .bucketCharged)
        let new = try DriveWorld(try self.restored(old.group))
        try new.change(new.put(path("file"), size: 50))
    }
}

extension CatalogGroup {
    func propose<C: Command>(_ command: C) throws -> C.Outcome {
        try unwrap(try self.apply(operation: AnyCommand(command))).outcome(of: C.self)
    }
}
