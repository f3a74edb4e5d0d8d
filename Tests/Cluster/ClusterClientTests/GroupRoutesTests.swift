import Catalog
import ClusterClient
import Primitives
import Testing

@Suite struct GroupRoutesTests {
    private typealias Route = GroupRoutes.Route

    private static let group = GroupID(1)
    private static let nodes = [NodeID(1), NodeID(2), NodeID(3)]
    private static let (first, second, third) = (
        Route(NodeID(1)), Route(NodeID(2)), Route(NodeID(3))
    )
    private static let forwarded = Route(NodeID(2), via: NodeID(3))

    private var routes = GroupRoutes(metaNodes: Self.nodes, local: NodeID(1))
    private var next: Route { self.routes.route(to: Self.group) }

    private mutating func targets(_ count: Int) -> [UInt32] {
        (0..<count).map { _ in
            let route = self.next
            self.routes.failed(route, for: Self.group)
            return route.node.rawValue
        }
    }

    private mutating func follows(_ hint: UInt32, from route: Route) -> Bool {
        self.routes.refused(route, for: Self.group, hint: NodeID(hint))
    }

    @Test mutating func `without a leader, attempts start locally and go round robin`() {
        self.routes = GroupRoutes(metaNodes: Self.nodes, local: NodeID(2))
        #expect(self.targets(7) == [2, 1, 3, 2, 1, 3, 2])
        self.routes = GroupRoutes(metaNodes: Self.nodes, local: NodeID(9))
        #expect(self.targets(4) == [1, 2, 3, 1])
    }

    @Test mutating func `the leader is remembered per group`() {
        self.routes.answered(Self.third, for: Self.group)
        #expect(self.next == Self.third)
        #expect(self.routes.route(to: GroupID(2)) == Self.first)
    }

    @Test mutating func `a hint is followed unless it names its sender or a non-voter`() {
        #expect(self.follows(3, from: Self.first) == true)
        #expect(self.next == Self.third)
        #expect(self.follows(3, from: Self.third) == false)
        #expect(self.next == Self.second, "forgotten, and the turn goes on")
        #expect(self.follows(77, from: Self.second) == false)
        #expect(self.next == Self.third)
    }

    @Test mutating func `a leader that the group table no longer names is still called`() {
        self.routes.metaNodesChanged(to: Self.nodes, standbys: [NodeID(4)])
        #expect(self.follows(4, from: Self.first) == true)
        #expect(self.next == Route(NodeID(4)))
        self.routes.metaNodesChanged(to: Self.nodes, standbys: [])
        #expect(self.next == Self.first, "the node was removed")
    }

    @Test mutating func `only its own failure makes a leader forgotten`() {
        self.routes.answered(Self.third, for: Self.group)
        self.routes.failed(Self.second, for: Self.group)
        #expect(self.next == Self.third)
        self.routes.failed(Self.third, for: Self.group)
        self.routes.failed(Self.third, for: Self.group)
        #expect(self.next == Self.first)
    }

    @Test mutating func `a suspect is avoided in all groups, and pinged by one caller`() {
        self.routes.answered(Self.second, for: Self.group)
        let areNew = [2, 2, 1, 77].map { self.routes.suspect(NodeID($0)) }
        #expect(areNew == [true, false, false, false])
        #expect(self.targets(4) == [1, 3, 3, 1])
    }

    @Test mutating func `a suspected leader is called through the other voter that names it`() {
        _ = self.routes.suspect(NodeID(2))
        #expect(self.follows(2, from: Self.first) == false, "this node has the same links")
        #expect(self.follows(2, from: Self.third) == true)
        #expect(self.next == Self.forwarded)
        self.routes.answered(Self.forwarded, for: Self.group)
        self.routes.failed(Self.second, for: Self.group)
        #expect(self.next == Self.forwarded, "despite an earlier direct call that fails late")
    }

    @Test mutating func `calls are direct again once the leader responds`() {
        _ = self.routes.suspect(NodeID(2))
        _ = self.follows(2, from: Self.third)
        self.routes.responded(NodeID(2))
        #expect(self.next == Self.second)
        self.routes.answered(Self.forwarded, for: Self.group)
        #expect(self.next == Self.second, "despite a forwarded call that is answered late")
    }

    @Test mutating func `if all voters are suspects, one is still called`() {
        self.routes = GroupRoutes(metaNodes: Self.nodes, local: NodeID(9))
        for node in Self.nodes { _ = self.routes.suspect(node) }
        #expect(self.targets(3) == [1, 2, 3])
        self.routes.answered(Self.third, for: Self.group)
        #expect(Self.nodes.map(self.routes.isSuspect) == [true, true, false])
    }
}

@Suite struct CircuitBreakerTests {
    private static let groups = [GroupID(0), GroupID(1), GroupID(2)]

    private var breaker = CircuitBreaker()
    private var routes = GroupRoutes(metaNodes: [NodeID(1), NodeID(2)], local: NodeID(1))

    private static func time(_ milliseconds: Int) -> Instant {
        Instant(nanoseconds: 0) + .milliseconds(milliseconds)
    }

    private mutating func probes(at milliseconds: Int) -> [GroupID] {
        self.breaker.beginProbes(of: Self.groups, self.routes, at: Self.time(milliseconds))
    }

    private func isOpen(at milliseconds: Int) -> [Bool] {
        Self.groups.map { self.breaker.isOpen(for: $0, at: Self.time(milliseconds)) }
    }

    @Test mutating func `it opens for a group 4 s after the last contact, until the next`() {
        _ = self.probes(at: 0)
        self.breaker.reached(GroupID(1), at: Self.time(1_000))
        #expect(self.isOpen(at: 3_999) == [false, false, false])
        #expect(self.isOpen(at: 4_000) == [true, false, true])
        self.breaker.reached(GroupID(0), at: Self.time(9_000))
        #expect(self.isOpen(at: 9_000) == [false, true, true])
    }

    @Test mutating func `it never opens without probes`() {
        self.breaker.reached(GroupID(1), at: Self.time(0))
        #expect(self.isOpen(at: 60_000) == [false, false, false])
    }

    @Test mutating func `each leader gets one probe, and a group that it omits gets its own`() {
        for group in Self.groups { self.routes.answered(.init(NodeID(2)), for: group) }
        #expect(self.probes(at: 0) == [GroupID(0)])
        self.breaker.probeEnded(of: GroupID(0))
        for group in Self.groups.prefix(2) { self.breaker.reached(group, at: Self.time(1_000)) }
        #expect(self.probes(at: 2_000) == [GroupID(0), GroupID(2)])
    }

    @Test mutating func `a group has one probe at a time`() {
        #expect(self.probes(at: 0) == Self.groups)
        self.breaker.probeEnded(of: GroupID(1))
        #expect(self.probes(at: 1_000) == [GroupID(1)])
    }
}

@Suite struct CommandWindowTests {
    private static let stream = CommandStreamID(7)

    private func opened(_ first: UInt64 = 100) -> CommandWindow {
        var window = CommandWindow()
        #expect(window.begin(nonce: 0) == .mustOpen)
        window.opened(Self.stream, firstSequence: first)
        return window
    }

    private func begin(_ window: inout CommandWindow) throws -> CommandIdentity {
        guard case .command(let identity) = window.begin(nonce: 0) else {
            throw Full()
        }
        return identity
    }

    private struct Full: Error {}

    @Test func `one caller opens the command stream while the others wait`() throws {
        var window = CommandWindow()
        #expect(window.begin(nonce: 0) == .mustOpen)
        #expect(window.begin(nonce: 0) == .mustWait)
        window.openingFailed()
        #expect(window.begin(nonce: 0) == .mustOpen)
        window.opened(Self.stream, firstSequence: 5)
        window.openingFailed()
        #expect(try self.begin(&window).sequence == 5)
    }

    @Test func `the window holds as many as a command stream remembers`() throws {
        var window = self.opened()
        var identities: [CommandIdentity] = []
        for number in 0..<UInt64(CatalogLimits.streamWindow) {
            let identity = try self.begin(&window)
            #expect(identity.sequence == 100 + number)
            #expect(identity.firstUnacknowledged == 100)
            identities.append(identity)
        }
        #expect(window.begin(nonce: 0) == .mustWait)
        window.end(identities[1])
        #expect(window.begin(nonce: 0) == .mustWait, "the oldest is still open")
        window.end(identities[0])
        let next = try self.begin(&window)
        #expect(next.sequence == 100 + UInt64(CatalogLimits.streamWindow))
        #expect(next.firstUnacknowledged == 102)
        #expect(try self.begin(&window).firstUnacknowledged == 102)
        #expect(window.begin(nonce: 0) == .mustWait)
    }

    @Test func `commands may end in any order, and twice`() throws {
        var generator = SeededGenerator(seed: 3)
        var window = self.opened(1)
        var pending: [CommandIdentity] = []
        var next: UInt64 = 1
        for _ in 0..<5_000 {
            if Bool.random(using: &generator), let identity = try? self.begin(&window) {
                #expect(identity.sequence == next)
                next += 1
                #expect(
                    identity.firstUnacknowledged == pending.first?.sequence ?? identity.sequence)
                #expect(
                    identity.sequence - identity.firstUnacknowledged
                        < UInt64(CatalogLimits.streamWindow))
                pending.append(identity)
            } else if !pending.isEmpty {
                let ended = pending.remove(at: Int.random(in: 0..<pending.count, using: &generator))
                window.end(ended)
                window.end(ended)
            }
        }
    }

    @Test func `a duplicate opening does not reset a window in use`() throws {
        var window = self.opened()
        let first = try self.begin(&window)
        window.opened(Self.stream, firstSequence: 100)
        #expect(try self.begin(&window).sequence == first.sequence + 1)
    }

    @Test func `the loss of an old command stream does not close the next one`() throws {
        var window = self.opened()
        let (first, second) = (try self.begin(&window), try self.begin(&window))
        window.streamLost(with: first)
        #expect(window.begin(nonce: 0) == .mustOpen)
        window.opened(CommandStreamID(8), firstSequence: 101)
        let third = try self.begin(&window)
        window.streamLost(with: second)
        window.end(second)
        #expect(try self.begin(&window).firstUnacknowledged == third.sequence)
    }

    @Test func `a window from a memory snapshot repeats a number, then moves to a new stream`()
        throws
    {
        var original = self.opened()
        var restored = original
        guard case .command(let first) = original.begin(nonce: 1),
            case .command(let second) = restored.begin(nonce: 2)
        else { throw Full() }
        #expect(first.sequence == second.sequence && first != second)
        restored.streamLost(with: second)
        #expect(restored.begin(nonce: 3) == .mustOpen)
        restored.opened(CommandStreamID(8), firstSequence: 50)
        #expect(
            try self.begin(&restored)
                == CommandIdentity(
                    stream: CommandStreamID(8), sequence: 50, firstUnacknowledged: 50))
    }
}
