import Catalog
import CatalogSupport
import Formats
import OrderedStorage
import Primitives
import Synchronization
import TestSupport
import Testing
import Wire

@Suite struct WebhookTests {
    private let world: DriveWorld
    private let bob = user("bob")

    private static let id = WebhookID(7, in: ada.drive)
    static let samples: [any Command] = [
        Self.create(7, on: .root), AdvanceWebhook(Self.id, for: ada, epoch: 0, isSuspended: false),
        RecordWebhookDelivery(VersionID(rawValue: 9), of: Self.id, status: 200),
        ChangeWebhook(.test, Self.id, of: ada),
    ]
    static let queries: [any Query] = [WebhookQuery(Self.id), WebhooksQuery(of: ada)]

    static var encryptedSamples: [AnyCommand] {
        var create = Self.create(7, on: .root)
        create.encryptedURL = [2]
        let advance = AdvanceWebhook(
            Self.id, for: ada, epoch: 0, isSuspended: false, encryptedURL: [2])
        return [AnyCommand(create), AnyCommand(advance)]
    }

    static func create(_ number: UInt64, on folder: ItemNumber, by user: UserName = ada)
        -> CreateWebhook
    {
        CreateWebhook(
            WebhookID(number, in: ada.drive), on: folder, by: user, epoch: 0,
            url: "https://example.com:8443/" + String(repeating: "x", count: 999),
            wrappedSecret: [1])
    }

    init() throws {
        self.world = try DriveWorld()
        try self.put("top/watched/old", "top/other/a/b", "top/other/a/hidden")
    }

    private func put(_ names: String...) throws {
        for name in names {
            try self.world.change(self.world.put(path(name), createsParents: true))
        }
    }

    private func move(_ source: String, _ target: String) throws {
        try self.world.change(self.world.move(path(source), to: path(target)))
    }

    @discardableResult
    private func delete(_ name: String) throws -> ItemNumber {
        try self.world.change(self.world.delete(path(name))).item.number
    }

    private func share(_ role: DriveRole?) throws {
        try self.world.change(
            SetGrant(role, to: self.bob, on: path("top/watched"), in: ada.drive, by: ada))
    }

    private func watch(by user: UserName = ada) throws {
        let folder = unwrap(try self.world.item(path("top/watched"))).number
        try expectEqual(self.world.send(Self.create(7, on: folder, by: user)), .webhookCreated)
    }

    private func webhook() throws -> Webhook? { try self.world.query(WebhookQuery(Self.id)).found }

    /// Returns the message that the leader would send now.
    private func next(epoch: UInt32? = 0, isSuspended: Bool = false) throws -> WebhookMessage? {
        for _ in 0..<100 {
            guard
                let due = try AdvanceWebhook.due(after: nil, limit: 1, in: self.world.group.view)
                    .first
            else { return nil }
            let advance = AdvanceWebhook(
                due.id, for: due.creator, epoch: epoch, isSuspended: isSuspended)
            if case .messageReady(let message, _) = try self.world.send(advance) { return message }
        }
        throw DriveWorld.Refused()
    }

    private func record(_ message: WebhookMessage?, _ status: UInt16?) throws {
        try self.world.send(RecordWebhookDelivery(unwrap(message).id, of: Self.id, status: status))
    }

    /// Delivers everything, and returns the changes as `+path` or `-path`, sorted.
    private func drain() throws -> [String] {
        var changes: [String] = []
        while let message = try self.next() {
            guard case .array(let list)? = JSONValue(message.body)?["data"]?["changes"] else {
                throw DriveWorld.Refused()
            }
            changes += list.map {
                ($0["action"] == "changed" ? "+" : "-") + ($0["path"]?.text ?? "?")
            }
            try self.record(message, 204)
        }
        return changes.sorted()
    }

    private func pass(seconds: Int) throws {
        self.world.group.pass(.seconds(seconds))
        // The command stream has expired.
        if seconds > 3_600 { try self.world.group.open(client) }
        try self.world.expireRows()
    }

    @Test func `changes below the folder are reported with their paths, and combined`() throws {
        try self.watch()
        try self.put("top/other/c")
        #expect(try AdvanceWebhook.due(after: nil, limit: 9, in: self.world.group.view).isEmpty)
        try self.put("top/watched/d/e", "top/watched/d/e")
        try self.delete("top/watched/old")
        try expectEqual(self.drain(), ["+d", "+d/e", "-old"])
        try self.move("top/watched/d/e", "top/watched/f")
        try expectEqual(self.drain(), ["+f"])
    }

    @Test func `the first save is reported at once, and the last when typing stops`() throws {
        try self.watch()
        try self.world.change(self.world.textSave("top/watched/old", 1))
        try expectEqual(self.drain(), ["+old"])
        for mark in 2...4 as ClosedRange<UInt8> {
            try self.world.change(self.world.textSave("top/watched/old", mark))
            try self.pass(seconds: 30)
            try expectEqual(self.drain(), [])
        }
        try self.pass(seconds: 90)
        try expectEqual(self.drain(), ["+old"])
    }

    @Test func `a folder arrives with its contents, and leaves as one item`() throws {
        try self.delete("top/other/a/hidden")
        try self.watch()
        try self.move("top/other/a", "top/watched/a")
        try expectEqual(self.drain(), ["+a", "+a/b"])
        try self.move("top/watched/a", "top/other/a")
        try expectEqual(self.drain(), ["-a"])
    }

    @Test(arguments: ["top", "top/watched"])
    func `the folder itself is followed into the trash and back`(name: String) throws {
        try self.watch()
        let deleted = try self.delete(name)
        try expectEqual(self.drain(), ["-"])
        try self.world.change(self.world.move(ItemPath(from: deleted), to: path(name)))
        try expectEqual(self.drain(), ["+", "+old"])
        try self.move("top/watched", "top/renamed")
        try expectEqual(self.drain(), ["+"])
        try self.world.send(RemoveUser(ada, newOwner: nil))
        #expect(try self.drain() == [] && self.webhook() == nil)
    }

    @Test func `changes during a pass of several messages are all reported`() throws {
        try self.watch()
        for index in 0..<200 { try self.put("top/watched/a/\(index)") }
        let first = unwrap(try self.next())
        #expect(first.body.count < 25 << 10)
        try self.put("top/watched/late")
        try self.move("top/watched/a", "top/watched/b")
        let paths = Set(try self.drain())
        let missing = (0..<200).filter { paths.isDisjoint(with: ["+a/\($0)", "+b/\($0)"]) }
        #expect(missing == [] && paths.isSuperset(of: ["+late", "+b", "+b/199"]))
    }

    @Test func `a repeat is identical, although the file has changed again`() throws {
        try self.watch()
        try self.put("top/watched/a")
        let first = try self.next()
        try self.delete("top/watched/a")
        try expectEqual(self.next(), first)
        try self.record(first, 200)
        let second = unwrap(try self.next())
        // A deposed leader reports late.
        try self.record(first, 200)
        #expect(try second.id != first?.id && self.next() == second)
    }

    @Test func `what was deleted outside of the creator's view stays hidden`() throws {
        try self.share(.viewer)
        try self.watch(by: self.bob)
        try self.delete("top/other/a/hidden")
        try self.move("top/other/a", "top/watched/a")
        try expectEqual(self.drain(), ["+a", "+a/b"])
    }

    @Test(arguments: [200, 410, 500] as [UInt16], [nil, DriveRole.uploader])
    func `a webhook ends with its creator's access, in any state`(status: UInt16, role: DriveRole?)
        throws
    {
        try self.share(.viewer)
        try self.watch(by: self.bob)
        try self.put("top/watched/a")
        try self.record(self.next(), status)
        try expectNil(self.next())
        try self.share(role)
        #expect(try self.next() == nil && self.webhook() == nil)
    }

    @Test func `a revoked webhook on a quiet folder is removed within a day`() throws {
        try self.watch()
        try self.pass(seconds: 86_401)
        #expect(try self.next(epoch: 1) == nil && self.webhook() == nil)
    }

    @Test func `pauses double, and other changes don't shorten them`() throws {
        try self.watch()
        try self.put("top/watched/a")
        for seconds in [5, 10, 20] {
            try self.record(self.next(), 503)
            try self.pass(seconds: seconds - 1)
            try self.put("top/watched/\(seconds)/file")
            try self.move("top/watched/\(seconds)", "top/other/\(seconds)")
            try expectNil(self.next())
            try self.pass(seconds: 1)
        }
        #expect(try self.drain().contains("+a") && self.webhook()?.failures == 0)
    }

    @Test(arguments: [true, false])
    func `a lag of three days notifies the creator, who can resume`(isSuspended: Bool) throws {
        try self.watch()
        try self.put("top/watched/a")
        for _ in 0..<4 {
            try expectNil(self.webhook()?.disabled)
            if let message = try self.next(isSuspended: isSuspended) {
                #expect(!isSuspended)
                try self.record(message, nil)
            }
            try self.pass(seconds: 86_401)
        }
        try self.put("top/watched/b")
        #expect(try self.next() == nil && self.webhook()?.disabled == .tooFarBehind)
        let queued = try self.world.group.view.queuedNotifications(limit: 9)
        expectEqual(queued.map { "\($0.kind) \($0.name)" }, ["webhookDisabled example.com:8443"])
        try self.world.send(ChangeWebhook(.enable, Self.id, of: ada))
        try expectEqual(self.drain(), ["+a", "+b"])
    }

    @Test func `a clock that jumps ahead disables nothing`() throws {
        try self.watch()
        try self.put("top/watched/a")
        try self.record(self.next(), 500)
        self.world.group.jump(.seconds(365 * 86_400))
        try self.pass(seconds: 10)
        try expectEqual(self.drain(), ["+a"])
    }

    @Test func `others can't take all of a drive's webhooks`() throws {
        func fill(as name: UserName, from first: UInt64) throws -> Int {
            try (first..<first + 11).count {
                try self.world.send(Self.create($0, on: .root, by: name)) == .webhookCreated
            }
        }
        var counts: [Int] = []
        for index in 1...4 {
            let guest = user("guest\(index)")
            try self.world.change(
                SetGrant(.editor, to: guest, on: path(""), in: ada.drive, by: ada))
            counts.append(try fill(as: guest, from: UInt64(index) * 100))
        }
        try expectEqual(counts + [fill(as: ada, from: 0)], [10, 10, 10, 0, 10])
        try expectEqual(self.world.send(Self.create(99, on: .root, by: self.bob)), .noSuchFolder)
    }

    @Test func `the secret is rewrapped, and no query returns it`() throws {
        let key = MasterKeysTests.new
        let (old, new) = (
            MasterKeysTests.envelope(MasterKeysTests.old, 1), MasterKeysTests.envelope(key, 2)
        )
        try self.world.send(
            CreateWebhook(Self.id, on: .root, by: ada, epoch: 0, url: "", wrappedSecret: old))
        try self.world.send(SetWrappingKey(generation: 1, key: key, former: [MasterKeysTests.old]))
        let found = try StoredSecret.page(
            notUnder: key, from: nil, rows: 99, in: self.world.group.view)
        expectEqual(found.items, [StoredSecret(place: .webhook(Self.id), envelope: old)])
        try self.world.send(
            RewrapSecrets([RewrappedSecret(place: .webhook(Self.id), old: old, new: new)]))
        try expectEqual(self.webhook()?.wrappedSecret, new)
        for query in Self.queries {
            let answer = try self.world.group.view.answer(AnyQuery(query))
            expectEqual(answer.encoded.count - answer.withoutSecrets.encoded.count, new.count)
        }
    }

    /// Counts the reads of a store, and those of the tables of webhooks.
    private final class CountingReader: OrderedReader {
        let base: any OrderedReader
        let counts = Mutex((all: 0, webhooks: 0))

        init(_ base: any OrderedReader) { self.base = base }

        private func count(_ key: [UInt8]) {
            self.counts.withLock {
                $0.all += 1
                if (0xd8...0xdb).contains(key.first ?? 0) { $0.webhooks += 1 }
            }
        }

        func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
            self.count(key)
            return try self.base.get(family, key)
        }

        func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
            self.count(range.start)
            return self.base.scan(family, range)
        }
    }

    /// Returns what storing a file would cost: reads, reads of webhooks, and rows written.
    private func cost(of name: String) throws -> [Int] {
        let (group, reader) = (self.world.group, CountingReader(self.world.group.store))
        let command = group.command(self.world.put(path(name)))
        let evaluation = try group.catalog.evaluate(
            [[command]], at: group.index.next, clock: group.reading, reading: reader)
        let counts = reader.counts.withLock { $0 }
        return [counts.all, counts.webhooks, evaluation.entry.batch.changes.count]
    }

    @Test func `a write costs nothing more without a webhook, and one scan beside one`() throws {
        let plain = try self.cost(of: "top/other/new")
        expectEqual(plain[1], 0)
        try self.watch()
        try expectEqual(self.cost(of: "top/other/new"), [plain[0] + 1, 1, plain[2]])
        try self.world.send(ChangeWebhook(.delete, Self.id, of: ada))
        try expectEqual(self.cost(of: "top/other/new"), plain)
    }

    @Test(.ci) func `one command reads a bounded number of changes, even if they add nothing`()
        throws
    {
        try self.watch()
        for _ in 0..<300 {
            try self.move("top/watched/old", "top/watched/new")
            try self.move("top/watched/new", "top/watched/old")
        }
        try expectEqual(self.drain(), ["+old", "+old"])
    }
}
