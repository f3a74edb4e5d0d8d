import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct EventQueueTests {
    static let samples: [any Command] = [
        Self.watch(photos),
        RemoveEvents(
            [photosVersion],
            of: EventQueue.ID(
                bucket: photos, version: photosVersion, target: unwrap(EventTarget("app")))),
    ]

    /// Returns the command that sends all of a bucket's events to each target.
    static func watch(_ bucket: BucketName, targets: [String] = ["app"]) -> ConfigureBucket {
        let rules = targets.map {
            EventRule(
                id: $0, arn: unwrap(TargetARN("arn:aws:sqs:::\($0)")),
                events: [.anyCreation, .anyRemoval, .anyExpiry])
        }
        return ConfigureBucket(bucket, .events(rules))
    }

    private let group: CatalogGroup

    init() throws {
        self.group = try CatalogGroup.withBucket()
        try self.group.send(Self.watch(photos))
    }

    private func queues() throws -> [EventQueue] {
        try EventQueue.all(after: nil, limit: 10, in: self.group.view)
    }

    private func events() throws -> [BucketEvent] {
        try self.queues().flatMap { try EventQueue.nextBatch(of: $0.id, in: self.group.view) }
    }

    private func pass(hours: Int) throws {
        self.group.pass(.seconds(hours * 3_600))
        while let due = try ExpireRows.due(at: self.group.reading, in: self.group.view) {
            try self.group.apply(operation: due)
        }
    }

    @Test func `a change is queued once for each target, and delivery leaves no row`() throws {
        try self.group.send(Self.watch(photos, targets: ["app", "app", "log"]))
        try self.group.send(DeleteObject(bucket: photos, key: key("missing")))
        try self.group.send(put("a"))
        try expectEqual(self.queues().map(\.count), [1, 1])
        for (queue, event) in try zip(self.queues(), self.events()) {
            try self.group.apply(operation: RemoveEvents([event.id, event.id], of: queue.id))
        }
        #expect(
            try SlotMoveGroups.kinds(of: self.group).isDisjoint(with: [[0, 0xe0], [0, 0xe1]]))
    }

    @Test func `each deletion by a lifecycle rule has an event of its own`() throws {
        try self.group.send(ConfigureBucket(photos, .versioning(isEnabled: true)))
        for _ in 1...2 { try self.group.send(put("a")) }
        let rule = LifecycleRule(id: "all", expiration: .age(.seconds(60)), noncurrentAge: .zero)
        try self.group.send(ConfigureBucket(photos, .lifecycle([rule])))
        for _ in 1...2 { try self.pass(hours: 1) }
        try expectEqual(
            self.events().map(\.kind), [.put, .put, .expiryMarker, .expiry, .expiry, .expiry])
    }

    @Test func `an event is dropped after three days of uptime, which shows for a day`() throws {
        try self.group.send(put("a"))
        self.group.jump(.seconds(100 * 86_400))
        try self.pass(hours: 71)
        try expectEqual(self.queues().map { [$0.count, $0.dropped] }, [[1, 0]])
        try self.pass(hours: 2)
        try expectEqual(self.queues().map { [$0.count, $0.dropped] }, [[0, 1]])
        try self.pass(hours: 25)
        #expect(try self.queues().isEmpty)
    }

    @Test func `a deleted bucket's events last an hour, apart from its successor's`() throws {
        try self.group.send(put("old"))
        try self.group.send(DeleteObject(bucket: photos, key: key("old")))
        try self.group.send(DeleteBucket(photos))
        try self.group.send(create(photos, owner: bob))
        try self.group.send(put("unwatched", sealedFor: self.group.version(of: photos)))
        try self.group.send(Self.watch(photos))
        try self.group.send(put("new", sealedFor: self.group.version(of: photos)))
        try expectEqual(self.queues().map { "\($0.owner.text) \($0.count)" }, ["alice 2", "bob 1"])
        try self.pass(hours: 2)
        try expectEqual(self.events().map(\.key), [key("new")])
    }

    @Test(.long) func `a full queue counts what it drops, and refuses nothing`() throws {
        let name = String(repeating: "a", count: 1_024)
        for _ in 0..<EventQueue.maxBytes / 1_024 { try self.group.send(put(name)) }
        let outcome: DeleteObject.Outcome? = try self.group.send(
            DeleteObject(bucket: photos, key: key(name)))
        expectEqual(outcome, .objectDeleted(existed: true))
        let queue = try #require(try self.queues().first)
        #expect(queue.dropped > 0)
        expectEqual(queue.count + queue.dropped, EventQueue.maxBytes / 1_024 + 1)
    }
}
