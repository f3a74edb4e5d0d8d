import Catalog
import IORuntime
import Primitives
import SimulatedRuntime
import Synchronization
import Testing
import WebDAV

/// Edges that receive each other's messages at once, or never while the network is down.
private final class Edges: Sendable {
    let isNetworkDown = Mutex(false)
    let replyCount = Mutex(0)
    private let all = Mutex<[Locks]>([])
    private let environment: any Environment

    init(count: Int, in environment: any Environment) {
        self.environment = environment
        let edges = (0..<count).map { self.make($0) }
        self.all.withLock { $0 = edges }
    }

    subscript(_ place: Int) -> Locks { self.all.withLock { $0[place] } }

    func restart(_ place: Int, on loop: any EventLoop) {
        let edge = self.make(place)
        self.all.withLock { $0[place] = edge }
        edge.begin(on: loop)
    }

    /// Starts all edges, and waits until they compare their tables at the slowest rate.
    func begin(on loop: any EventLoop) async throws {
        for edge in self.all.withLock({ $0 }) { edge.begin(on: loop) }
        try await loop.sleep(for: .seconds(60))
    }

    func withoutNetwork(_ act: () -> Void) {
        self.isNetworkDown.withLock { $0 = true }
        act()
        self.isNetworkDown.withLock { $0 = false }
    }

    private func make(_ place: Int) -> Locks {
        Locks(self.environment) { [unowned self] message in
            guard !self.isNetworkDown.withLock({ $0 }) else { return }
            for (other, edge) in self.all.withLock({ $0 }).enumerated() where other != place {
                edge.receive(message) { reply in
                    self.replyCount.withLock { $0 += 1 }
                    self[place].receive(reply) { _ in Issue.record("a reply needs no reply") }
                }
            }
        }
    }
}

@Suite struct LocksTests {
    private static let ancestors = [1, 2, 3].map(ItemNumber.init(rawValue:))

    private func run(
        edges count: Int,
        _ work: @escaping @Sendable (Edges, any EventLoop) async throws -> Void
    ) {
        let simulator = Simulator(seed: 1)
        let environment = simulator.makeNode("edge", host: "10.0.0.1").environment
        let loop = environment.simulatedLoops[0]
        let edges = Edges(count: count, in: environment)
        simulator.spawn("work", on: loop) {
            do { try await work(edges, loop) } catch { Issue.record(error) }
        }
        withExtendedLifetime(edges) {
            #expect(simulator.run(for: .seconds(900)).ending == .finished)
        }
        simulator.discard()
    }

    /// An exclusive lock on the folder `2`.
    private static func lock(of user: String, at locks: Locks) throws -> DAVLock {
        let environment = locks.environment
        let user = try #require(UserName(user))
        let token = LockToken(
            environment.randomBytes(16), of: user, on: Self.ancestors[1],
            at: environment.wallClock, isDeep: true, isShared: false)
        return DAVLock(
            token: token.text, user: user,
            drive: try #require(BucketName("ada")), ancestors: Array(Self.ancestors[..<2]),
            isDeep: true, isShared: false, owner: "",
            expires: environment.now + .seconds(600))
    }

    private static func known(to locks: Locks) -> [String] {
        locks.with { (table, now) in table.all(at: now).map(\.token) }
    }

    @Test func `an edge that starts learns the locks of the others`() {
        self.run(edges: 3) { edges, loop in
            let lock = try Self.lock(of: "ada", at: edges[0])
            #expect(edges[0].insert(lock))
            #expect(Self.known(to: edges[2]) == [lock.token])
            edges.restart(0, on: loop)
            try await loop.sleep(for: .seconds(1))
            #expect(Self.known(to: edges[0]) == [lock.token])
        }
    }

    @Test func `an edge that was cut off learns which locks were taken and released`() {
        self.run(edges: 3) { edges, loop in
            try await edges.begin(on: loop)
            let old = try Self.lock(of: "ada", at: edges[0])
            let new = try Self.lock(of: "carl", at: edges[0])
            #expect(edges[0].insert(old))
            edges.withoutNetwork {
                edges[0].remove(old.token)
                #expect(edges[0].insert(new))
            }
            #expect(Self.known(to: edges[2]) == [old.token])
            try await loop.sleep(for: .seconds(5))
            for edge in 0..<3 { #expect(Self.known(to: edges[edge]) == [new.token]) }
        }
    }

    @Test(arguments: [0, 1])
    func `an edge that was cut off undoes neither a renewal nor a move`(active: Int) {
        self.run(edges: 2) { edges, loop in
            try await edges.begin(on: loop)
            let lock = try Self.lock(of: "ada", at: edges[0])
            #expect(edges[0].insert(lock))
            edges.withoutNetwork {
                _ = edges[active].renew(lock.token, of: lock.user, seconds: 900)
                edges[active].place(lock, at: Self.ancestors)
            }
            let latest = edges[active].with { $0.all(at: $1) }
            #expect(
                latest.allSatisfy { $0.expires > lock.expires }
                    && latest.map(\.ancestors) == [Self.ancestors]
            )
            try await loop.sleep(for: .seconds(5))
            for edge in 0..<2 { #expect(edges[edge].with { $0.all(at: $1) } == latest) }
        }
    }

    @Test func `edges that agree send no locks`() {
        self.run(edges: 3) { edges, loop in
            let old = try Self.lock(of: "ada", at: edges[0])
            #expect(edges[0].insert(old))
            edges[1].remove(old.token)
            #expect(edges[2].insert(try Self.lock(of: "carl", at: edges[2])))
            try await edges.begin(on: loop)
            let replyCount = edges.replyCount.withLock { $0 }
            #expect(replyCount == 0)
        }
    }

    @Test func `an expired lock stays expired while edges restart one after the other`() {
        self.run(edges: 2) { edges, loop in
            try await edges.begin(on: loop)
            let lock = try Self.lock(of: "ada", at: edges[0])
            #expect(edges[0].insert(lock))
            try await loop.sleep(for: .seconds(601))
            for edge in 0..<2 {
                edges.restart(edge, on: loop)
                try await loop.sleep(for: .seconds(5))
                edges[edge].recover(lock.token, of: lock.user, on: Self.ancestors, in: lock.drive)
                #expect(Self.known(to: edges[edge]).isEmpty)
            }
        }
    }

    @Test func `a lock outlives the restart of the only edge`() {
        self.run(edges: 1) { edges, loop in
            let lock = try Self.lock(of: "ada", at: edges[0])
            #expect(edges[0].insert(lock))
            try await loop.sleep(for: .seconds(5))
            edges.restart(0, on: loop)
            #expect(Self.known(to: edges[0]).isEmpty)
            // Others can read tokens, too.
            let carl = try #require(UserName("carl"))
            edges[0].recover(lock.token, of: carl, on: Self.ancestors, in: lock.drive)
            #expect(Self.known(to: edges[0]).isEmpty)
            // The lock covers everything in the folder.
            edges[0].recover(lock.token, of: lock.user, on: Self.ancestors, in: lock.drive)
            #expect(Self.known(to: edges[0]) == [lock.token])
            #expect(!edges[0].insert(try Self.lock(of: "carl", at: edges[0])))
            // A released lock isn't recovered.
            edges[0].remove(lock.token)
            edges[0].recover(lock.token, of: lock.user, on: Self.ancestors, in: lock.drive)
            #expect(Self.known(to: edges[0]).isEmpty)
        }
    }

    @Test func `a lock is not recovered if another user has locked the item since`() {
        self.run(edges: 1) { edges, loop in
            let old = try Self.lock(of: "ada", at: edges[0])
            #expect(edges[0].insert(old))
            try await loop.sleep(for: .seconds(5))
            edges.restart(0, on: loop)
            let new = try Self.lock(of: "carl", at: edges[0])
            #expect(edges[0].insert(new))
            edges[0].recover(old.token, of: old.user, on: Self.ancestors, in: old.drive)
            #expect(Self.known(to: edges[0]) == [new.token])
        }
    }
}
