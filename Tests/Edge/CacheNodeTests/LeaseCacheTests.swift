import CacheNode
import Gateway
import HTTPSyntax
import Primitives
import Signing
import Testing

private func reuseKey(_ number: Int) throws -> ReuseKey {
    var parser = RequestParser()
    let text = "GET /f/\(number) HTTP/1.1\r\nHost: cache\r\n\r\n"
    guard case .head(let head, _) = Array(text.utf8).withUnsafeBytes({ parser.parse($0) }) else {
        throw CancellationError()
    }
    return ReuseKey(head, query: nil)
}

private let group = GroupID(1)

private func time(_ seconds: Int) -> Instant { Instant(nanoseconds: 0) + .seconds(100 + seconds) }

extension LeaseCache<UInt64> {
    /// Inserts a lease for the key with the same number.
    fileprivate mutating func add(
        _ id: UInt64, epoch: UInt64 = 1, sequence: UInt64 = 0, network: String? = nil,
        of tenant: String = "ada"
    ) throws {
        let options = ContentLease.Reuse(
            lifetime: .seconds(60), network: network.flatMap { IPNetwork($0) }, groups: [group],
            position: FeedPosition(epoch: epoch, sequence: sequence))
        self.insert(
            id, id: LeaseID(rawValue: id), options, for: try reuseKey(Int(id)), of: tenant,
            requested: time(0),
            sizeBytes: 1)
    }

    /// Applies a response that continues the feed, or begins another epoch.
    fileprivate mutating func poll(
        epoch: UInt64 = 1, dropping ids: [UInt64] = [], at second: Int = 0, number: UInt64 = 0
    ) {
        let sequence = self.position.sequence + UInt64(ids.count)
        var response = FeedResponse(position: FeedPosition(epoch: epoch, sequence: sequence))
        response.number = number
        response.hasGap = epoch != self.position.epoch
        response.dropped = ids.map { LeaseID(rawValue: $0) }
        response.confirmations = [.init(group: group, offset: .zero)]
        self.apply(response, after: self.position, sent: time(second))
    }

    fileprivate mutating func served(at second: Int = 0, to client: String = "10.0.0.1") throws
        -> [UInt64]
    {
        try (1...4).compactMap {
            self.find(
                try reuseKey($0), client: client, at: time(second), maxStaleness: .seconds(5))?
                .value
        }
    }
}

@Suite struct LeaseCacheTests {
    @Test func `a lease serves while it is confirmed, within its lifetime and its network`() throws
    {
        var cache = LeaseCache<UInt64>(capacityBytes: 10)
        try cache.add(1)
        try cache.add(2, network: "10.0.0.0/8")
        #expect(try cache.served() == [])
        cache.poll()
        #expect(try cache.served(at: 4) == [1, 2])
        #expect(try cache.served(to: "192.0.2.1") == [1])
        #expect(try cache.served(at: 5) == [])
        cache.poll(at: 59)
        #expect(try cache.served(at: 59) == [1, 2])
        #expect(try cache.served(at: 60) == [])
    }

    @Test func `a drop that overtakes its lease counts, even if it has been forgotten`() throws {
        var cache = LeaseCache<UInt64>(capacityBytes: 10, maxTombstones: 1)
        cache.poll()
        cache.poll(dropping: [1])
        try cache.add(1)
        try cache.add(2)
        cache.poll(dropping: [3])
        try cache.add(1)
        try cache.add(4, sequence: 2)
        #expect(try cache.served() == [2, 4])
    }

    @Test func `a new epoch keeps only its own leases that have missed no drop`() throws {
        var cache = LeaseCache<UInt64>(capacityBytes: 10)
        cache.poll()
        cache.poll(dropping: [9])
        try cache.add(1, sequence: 1)
        try cache.add(2, epoch: 2, sequence: 0)
        try cache.add(3, epoch: 2, sequence: 1)
        #expect(try cache.served() == [1])
        cache.poll(epoch: 2)
        #expect(try cache.served() == [3])
    }

    @Test func `an evicted lease leaves nothing behind`() throws {
        var cache = LeaseCache<UInt64>(capacityBytes: 2)
        cache.poll()
        for id in UInt64(1)...4 { try cache.add(id) }
        #expect(cache.count == 2)
        #expect(try cache.served() == [3, 4])
    }

    @Test func `a tenant with ever new keys evicts only its own leases`() throws {
        var cache = LeaseCache<UInt64>(capacityBytes: 8)
        cache.poll()
        for id in UInt64(1)...3 { try cache.add(id) }
        for id in UInt64(4)...100 { try cache.add(id, of: "ben") }
        #expect(cache.count == 8)
        #expect(try cache.served() == [1, 2, 3])
    }

    @Test func `no dropped lease is served as confirmed, under loss, reordering and restarts`()
        throws
    {
        let keys = try (0..<4).map(reuseKey)
        var hits = 0
        for seed in UInt64(1)...40 {
            var world = FeedWorld(seed: seed)
            for _ in 0..<300 {
                world.step(keys)
                for key in keys {
                    guard
                        let found = world.cache.find(
                            key, client: "", at: world.now, maxStaleness: .seconds(5))
                    else { continue }
                    hits += 1
                    try #require(world.now - found.confirmed < .seconds(5), "seed \(seed)")
                    guard let ended = world.ended[found.value] else { continue }
                    try #require(ended > found.confirmed, "seed \(seed), lease \(found.value)")
                }
            }
        }
        #expect(hits > 3_000)
    }

    @Test func `all leases go when the edge resumes from a memory snapshot`() throws {
        var cache = LeaseCache<UInt64>(capacityBytes: 10)
        cache.poll(number: 1)
        try cache.add(1)
        cache.poll(number: 5)
        #expect(try cache.served() == [1])
        cache.poll(number: 2)
        try cache.add(2)
        cache.poll(number: 3)
        #expect(try cache.served() == [2])
    }
}

/// A cache, an edge that issues and drops leases, and a network that delays and loses messages.
private struct FeedWorld {
    private enum Message {
        case lease(UInt64, ReuseKey, FeedPosition, requested: Instant)
        case poll(FeedPosition, sent: Instant)
        case response(FeedResponse, after: FeedPosition, sent: Instant)
    }

    var cache = LeaseCache<UInt64>(capacityBytes: 3, maxTombstones: 2)
    private(set) var now = time(0)
    /// When the edge dropped or forgot each lease.
    private(set) var ended: [UInt64: Instant] = [:]
    private var random: SeededGenerator
    private var epoch: UInt64 = 1
    private var drops: [LeaseID] = []
    private var live: [UInt64] = []
    private var issued: UInt64 = 0
    private var inFlight: [Message] = []

    /// How many drops the edge retains.
    private static let maxPending = 4

    init(seed: UInt64) { self.random = SeededGenerator(seed: seed) }

    private var position: FeedPosition {
        FeedPosition(epoch: self.epoch, sequence: UInt64(self.drops.count))
    }

    private mutating func choose(_ count: Int) -> Int { Int.random(in: 0..<count, using: &random) }

    mutating func step(_ keys: [ReuseKey]) {
        self.now = self.now + .milliseconds(50)
        switch self.choose(100) {
        case 0:
            for id in self.live { self.ended[id] = self.now }
            (self.epoch, self.drops, self.live) = (self.epoch + 1, [], [])
        case 1..<15:
            self.issued += 1
            self.live.append(self.issued)
            let key = keys[self.choose(keys.count)]
            self.inFlight.append(.lease(self.issued, key, self.position, requested: self.now))
        case 15..<28 where !self.live.isEmpty:
            let id = self.live.remove(at: self.choose(self.live.count))
            self.ended[id] = self.now
            self.drops.append(LeaseID(rawValue: id))
        case 28..<46: self.inFlight.append(.poll(self.cache.position, sent: self.now))
        default:
            guard !self.inFlight.isEmpty else { return }
            let message = self.inFlight.remove(at: self.choose(self.inFlight.count))
            if self.choose(10) > 0 { self.deliver(message) }
        }
    }

    private mutating func deliver(_ message: Message) {
        switch message {
        case .lease(let id, let key, let position, let requested):
            let options = ContentLease.Reuse(
                lifetime: .seconds(60), network: nil, groups: [group], position: position)
            self.cache.insert(
                id, id: LeaseID(rawValue: id), options, for: key, of: "ada", requested: requested,
                sizeBytes: 1
            )
        case .poll(let known, let sent):
            var response = FeedResponse(position: self.position)
            let missing = self.drops.count - Int(known.sequence)
            response.hasGap = known.epoch != self.epoch || missing > Self.maxPending
            if !response.hasGap { response.dropped = self.drops.suffix(missing) }
            response.confirmations = [.init(group: group, offset: .zero)]
            self.inFlight.append(.response(response, after: known, sent: sent))
        case .response(let response, let known, let sent):
            self.cache.apply(response, after: known, sent: sent)
        }
    }
}
