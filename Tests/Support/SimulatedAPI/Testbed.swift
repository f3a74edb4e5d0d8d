import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation
import Testing
import Wire

/// A simulated cluster (of five nodes by default) with a bucket and a client, on which a test runs
/// a scenario.
package struct Testbed: Sendable {
    package let simulator: Simulator
    package let cluster: SimulatedCluster
    package let client: SimulatedClient

    package init(
        seed: UInt64 = 1, _ settings: SimulatedClusterSettings = SimulatedClusterSettings()
    ) throws {
        self.init(of: try SimulatedCluster(Simulator(seed: seed), settings))
    }

    init(of cluster: SimulatedCluster) {
        guard let bucket = BucketName("photos") else { brokenInvariant("the name is valid") }
        self.simulator = cluster.simulator
        self.cluster = cluster
        self.client = SimulatedClient(cluster, bucket: bucket)
    }

    package subscript(_ index: Int) -> SimulatedNode { self.cluster.machines[index] }

    /// Starts the cluster, creates the bucket, runs the scenario, and discards the simulator.
    ///
    /// The test fails if the scenario throws, exceeds `span` of virtual time, blocks a loop, or
    /// gets a 401 or 403 that has no `Denial`.
    package func run(
        within span: Duration = .seconds(300), createsBucket: Bool = true,
        _ scenario: @escaping @Sendable (Testbed) async throws -> Void
    ) {
        self.cluster.start()
        self.simulator.spawn("scenario") {
            do {
                try await self.wait("all nodes join") { testbed in
                    testbed.cluster.running.count == testbed.cluster.machines.count
                }
                if createsBucket {
                    _ = try await self.retry { await $0.createBucket(through: self[0]) }
                }
                try await scenario(self)
            } catch { Issue.record(error) }
        }
        let outcome = self.simulator.run(for: span)
        #expect(outcome.ending == .finished, "unfinished: \(outcome.unfinished)")
        #expect(outcome.blockingCallsOnLoops == 0)
        let bare = self.simulator.trace.lines.filter {
            $0.containsBytes("refusal without a reason")
        }
        #expect(bare.isEmpty, "a 401 or 403 needs a Denial")
        self.simulator.discard()
    }

    package struct Timeout: Error {
        let reason: String

        package init(reason: String) { self.reason = reason }
    }

    /// Polls until a condition is true.
    ///
    /// - Throws: `Timeout` after a virtual minute.
    package func wait(_ what: String, until condition: (Testbed) -> Bool) async throws {
        let end = self.simulator.now + .seconds(60)
        while !condition(self) {
            guard self.simulator.now < end else { throw Timeout(reason: what) }
            try await self.simulator.loop.sleep(for: .milliseconds(5))
        }
    }

    /// Retries an idempotent request until it succeeds.
    ///
    /// - Throws: `Timeout` after a virtual minute.
    @discardableResult
    package func retry<Value>(
        _ request: (SimulatedClient) async -> SimulatedClient.Reply<Value>
    ) async throws -> Value {
        let end = self.simulator.now + .seconds(60)
        while true {
            let reply = await request(self.client)
            if case .success(let value) = reply { return value }
            guard self.simulator.now < end else { throw Timeout(reason: "\(reply as Any)") }
            try await self.simulator.loop.sleep(for: .milliseconds(5))
        }
    }

    /// Checks that every running edge returns these objects.
    package func expect(_ objects: [ObjectKey: [UInt8]]) async throws {
        for (key, body) in objects.sorted(by: { $0.key < $1.key }) {
            for machine in self.cluster.running
            where self.cluster.node(on: machine)?.identity.configuration.roles.contains(.edge)
                ?? true
            {
                let found = try await self.retry { await $0.get(key, through: machine) }
                #expect(found.body == body, "\(key) through \(machine.name)")
            }
        }
    }

    /// Creates a user with a drive. Returns the group that owns both.
    package func add(
        _ user: UserName, isAdministrator: Bool = false, password: PasswordRecord? = nil,
        quotaBytes: UInt64? = nil
    ) async throws -> GroupID {
        let (key, group) = try await self.retry {
            await $0.withAccess(on: self[0]) { access, _, deadline in
                let cluster = access.metadata.cluster
                return (
                    try await cluster.generateBucketKey(for: user.drive, deadline: deadline),
                    try await cluster.owner(of: user.slot, deadline: deadline)
                )
            }
        }
        let create = CreateUser(
            name: user, isAdministrator: isAdministrator, password: password,
            wrappedKey: key.bytes, quotaBytes: quotaBytes)
        let created = try await self.submit(AnyCommand(create), in: group)
        #expect(created == CommandResult(CreateUser.Outcome.userCreated))
        try await SimulatedClient(self.cluster, bucket: user.drive)
            .list(user, isAdministrator: isAdministrator, through: self[0])
        return group
    }

    /// Submits a command to the leader of a group, once it has one, and returns its result.
    package func submit(_ operation: AnyCommand, in group: GroupID) async throws -> CommandResult {
        var leader: SimulatedNode?
        await self.simulator.poll(every: .milliseconds(5), within: .seconds(60)) {
            leader = await self.cluster.leader(of: group)
            return leader != nil
        }
        let machine = try #require(leader)
        let meta = try #require(self.cluster.node(on: machine)?.meta)
        let command = CatalogCommand(operation: operation).encoded
        let reply = await self.cluster.run(on: machine) {
            await meta.propose(ProposeRequest(group: group, encoded: [command]))
        }
        guard let result = (reply ?? nil)?.results?.first else {
            throw Timeout(reason: "\(operation) was not applied")
        }
        return result
    }

    package func node(_ index: Int) throws -> Node {
        try #require(self.cluster.node(on: self[index]))
    }

    /// Returns the machine that leads the bucket's group.
    package func leader() async throws -> SimulatedNode {
        let group = try #require(
            try self.node(0).cluster.group(owning: self.client.bucket.slot))
        return try #require(await self.cluster.leader(of: group))
    }

    /// Returns all other machines.
    package func others(than machine: SimulatedNode) -> [SimulatedNode] {
        self.cluster.machines.filter { $0 !== machine }
    }
}

package func key(_ text: String) throws -> ObjectKey { try #require(ObjectKey(text)) }

/// Returns pseudorandom bytes that depend on the seed.
package func bytes(_ count: Int, _ seed: UInt64 = 1) -> [UInt8] {
    var generator = SeededGenerator(seed: seed)
    return generator.bytes(count)
}
