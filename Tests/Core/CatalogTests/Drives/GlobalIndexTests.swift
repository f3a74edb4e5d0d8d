import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing
import Wire

/// One group owns the slots of `ada`, of the bucket `photos`, and of the directory.
@Suite struct GlobalIndexTests {
    private static let entry = GlobalEntry(photos, in: .buckets, of: ada.owner)
    private static let complete = IndexBuild.start(after: nil).advanced(to: .complete)

    private static func notice(isListed: Bool, at change: UInt64) -> IndexNotice {
        IndexNotice(
            Self.entry, isListed: isListed, from: photos.slot, at: VersionID(position: change))
    }

    static let commands: [any Command] = [
        PreregisterEntries([Self.entry]), RecordIndexNotices([Self.notice(isListed: true, at: 1)]),
        ConfirmIndexNotices([Self.notice(isListed: false, at: 2)]),
        SetIndexBuild(Self.complete, replacing: .start(after: nil)),
    ]
    static let queries = [
        AnyQuery(IndexQuery(Self.entry.list)), AnyQuery(IndexBuildQuery()),
        AnyQuery(DirectoryQuery("an", kinds: [.user, .team], limit: 10)),
        AnyQuery(BatchQuery([.init(UserQuery(ada))])), AnyQuery(ListedUserQuery(ada)),
        AnyQuery(NamedShareLinkQuery(at: Array(repeating: 1, count: 34))),
    ]
    /// The fields that older formats have gained.
    static let extendedSamples = [
        AnyQuery(BucketQuery(photos, isForListing: true)).encoded,
        AnyCommand(AdoptSlots(slots: photosSlots, epoch: Epoch(2), indexBuild: Self.complete))
            .encoded,
    ]

    private let world: DriveWorld

    init() throws {
        self.world = try DriveWorld()
        try self.world.group.own([photos.slot, AccountPolicy.slot])
    }

    private func build() throws {
        try self.world.send(SetIndexBuild(Self.complete, replacing: nil))
        var stage = IndexBuild.start(after: nil).stage
        while case .scanning(let next) = stage {
            let step = try IndexBuild.scan(from: next, rows: 1, in: self.world.group.view)
            try self.world.send(RecordIndexNotices(step.notices))
            stage = step.stage
        }
    }

    private var queued: [IndexNotice] {
        get throws { try IndexNotice.queued(after: nil, limit: 100, in: self.world.group.view) }
    }

    private func deliver() throws {
        while case let notices = try self.queued, !notices.isEmpty {
            try self.world.send(RecordIndexNotices(notices))
            try self.world.send(ConfirmIndexNotices(notices))
        }
    }

    private func keys(_ kind: IndexList.Kind = .buckets, of owner: OwnerID? = ada.owner) throws
        -> [String]?
    {
        try self.world.query(IndexQuery(IndexList(kind, of: owner))).found?.map {
            String(repairing: $0.bytes)
        }
    }

    private func add(_ name: String, _ displayName: String) throws {
        try self.world.group.own([user(name).slot])
        _ = try DriveWorld(self.world.group, owner: user(name))
        try self.world.send(ChangeUser(user(name), UserChanges(displayName: displayName)))
        try self.deliver()
    }

    private func find(_ text: String, limit: Int = 10) throws -> [String] {
        let found = unwrap(
            try self.world.query(DirectoryQuery(text, kinds: [.user], limit: limit)).found)
        return found.users.map(\.text) + (found.isTruncated ? ["…"] : [])
    }

    @Test func `a group writes nothing new before its build, which then covers older rows`() throws
    {
        try self.world.send(create(photos, owner: ada.owner))
        try expectEqual(self.queued, [])
        try expectEqual(self.keys(), nil)
        try self.build()
        try expectEqual(self.keys(), ["photos"])
        try expectEqual(self.keys(.drives), ["ada"])
        try expectEqual(self.keys(.users, of: nil), ["ada"])
    }

    @Test func `a bucket's entries follow its owner and its policy`() throws {
        try self.build()
        try self.world.send(create(photos, owner: ada.owner))
        let robot = user("robot")
        try self.world.group.own([robot.slot])
        let policy = """
            {"Statement": {"Effect": "Allow", "Principal": {"AWS": ["robot", "ada"]},
            "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*"}}
            """
        try self.world.send(ConfigureBucket(photos, .policy(policy, isPublic: false)))
        try self.deliver()
        try expectEqual(self.keys(.policies, of: robot.owner), ["photos"])
        // A user's name is never free again.
        try expectEqual(self.keys(.policies), [])

        try self.world.send(TransferBucket(photos, from: ada, to: robot))
        try self.deliver()
        try expectEqual(self.keys(), [])
        try expectEqual(self.keys(of: robot.owner), ["photos"])
        try expectEqual(self.keys(.policies, of: robot.owner), [])
    }

    @Test func `confirming a notice keeps the one that has replaced it`() throws {
        try self.build()
        try self.world.send(create(photos, owner: ada.owner))
        let first = try self.queued
        try self.world.send(DeleteBucket(photos))
        try self.world.send(ConfirmIndexNotices(first))
        try expectEqual(self.queued.map(\.isListed), [false])
    }

    @Test func `a late removal hides neither a newer row nor a preregistered one`() throws {
        try self.build()
        let removal = RecordIndexNotices([Self.notice(isListed: false, at: 2)])
        try self.world.send(PreregisterEntries([Self.entry]))
        try self.world.send(removal)
        try expectEqual(self.keys(), ["photos"])
        try self.world.send(RecordIndexNotices([Self.notice(isListed: true, at: 3)]))
        try self.world.send(removal)
        self.world.group.pass(.seconds(2 * 86_400))
        try self.world.expireRows()
        try expectEqual(self.keys(), ["photos"])
    }

    @Test func `a preregistration that no notice confirms lasts a day`() throws {
        try self.build()
        try self.world.send(PreregisterEntries([Self.entry]))
        for (hours, keys) in [(23, ["photos"]), (2, [])] {
            self.world.group.pass(.seconds(hours * 3_600))
            try self.world.expireRows()
            try expectEqual(self.keys(), keys)
        }
    }

    @Test(arguments: [false, true])
    func `adopted rows make the index incomplete, unless they come from a complete one`(
        isComplete: Bool
    ) throws {
        try self.build()
        let slots = SlotRange(first: Slot(rawValue: 7), last: Slot(rawValue: 7))
        try self.world.send(ClearImport(slots: slots, epoch: Epoch(2)))
        let adopt = AdoptSlots(
            slots: slots, epoch: Epoch(2), indexBuild: isComplete ? Self.complete : nil)
        try expectEqual(self.world.send(adopt), .slotsAdopted(Epoch(2)))
        try expectEqual(self.keys(), isComplete ? [] : nil)
        // A step that was under way belongs to the pass before.
        try expectEqual(
            self.world.send(SetIndexBuild(Self.complete, replacing: Self.complete)),
            .indexBuildChanged)
    }

    @Test func `a scan starts over when a failed move returns slots that it has skipped`() throws {
        let (slots, start) = (
            SlotRange(first: ada.slot, last: ada.slot), IndexBuild.start(after: nil)
        )
        try self.world.send(SetIndexBuild(start, replacing: nil))
        try self.world.send(RetainSlots(slots: slots, epoch: Epoch(2)))
        try self.world.send(ReleaseSlots(slots: slots, epoch: Epoch(3)))
        let scanning = unwrap(try self.world.group.view.indexBuild())
        try self.world.send(SetIndexBuild(scanning.advanced(to: .scanned), replacing: scanning))
        try expectEqual(
            self.world.send(RetainSlots(slots: slots, epoch: Epoch(4))), .slotsRetained(Epoch(4)))
        try expectEqual(self.world.group.view.indexBuild()?.stage, start.stage)
    }

    @Test func `the directory finds words in any order, and says when there are more`() throws {
        try self.build()
        try self.add("amu", "Anna Maria Müller")
        try self.add("a.meier", "Anna Meier")
        try expectEqual(self.find("MULL"), ["amu"])
        try expectEqual(self.find("mül an"), ["amu"])
        try expectEqual(self.find("anna mul"), ["amu"])
        try expectEqual(self.find("anna m"), ["amu", "a.meier"])
        try expectEqual(self.find("anna", limit: 1), ["amu", "…"])
        try self.add("amu", "Anne Baker")
        try self.world.send(ChangeUser(user("a.meier"), UserChanges(isDisabled: true)))
        try self.deliver()
        try expectEqual(self.find("ann"), ["amu"])
        try expectEqual(self.find("muller"), [])
    }

    @Test func `a name that folds into very many words has few entries`() throws {
        try self.build()
        let name = String(repeating: "\u{FDFA}", count: 40) + (0..<40).map { " \($0)" }.joined()
        try self.world.send(ChangeUser(ada, UserChanges(displayName: name)))
        try expectTrue(self.queued.count <= 18)
    }

    @Test func `a batch answers for each slot, hides secrets, and can't be nested`() throws {
        let batch = BatchQuery([.init(UserQuery(ada)), .init(UserQuery(user("elsewhere")))])
        let answer = try self.world.group.view.answer(AnyQuery(batch)).withoutSecrets
        let answers = unwrap(try CatalogAnswer(decoding: answer.encoded).found(by: BatchQuery.self))
        expectEqual(
            answers[0].found(by: UserQuery.self)?.password?.sha256, Array(repeating: 0, count: 32))
        expectEqual(answers[1], .slotNotOwned(Epoch(0)))
        #expect(throws: FormatError.self) {
            try BatchQuery(decoding: BatchQuery([.init(batch)]).encoded)
        }
    }
}
