import Catalog
import ClusterClient
import Cryptography
import FileClient
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation
import SyncAgent
import Telemetry

/// The result of a `SyncRun`.
package struct SyncReport: Sendable {
    /// The failed checks; empty if the run passed.
    package let violations: [String]
    package let editCount: Int
    /// A summary that begins with the seed and ends with the hash of the trace.
    package let line: String
}

/// One randomized run: users edit files while faults are injected, and then everything is healed.
/// The run checks that:
///
/// 1. All agents become up to date, all copies are then equal, and verifying them changes nothing.
/// 2. Every edit that nobody knowingly overwrote, deleted or moved back is in a file (P12).
/// 3. No file ever has content that nobody wrote.
/// 4. If only one user writes, their agent never changes their folder.
/// 5. No agent writes to an empty mount point, blocks its loop, or escapes the simulator.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class SyncRun: @unchecked Sendable {
    package static let defaultSpan: Duration = .seconds(30)
    static let sharedFolder = "shared"

    private static let (owner, guest) = ("ada", "ben")
    private static let password = "correct horse"
    /// How long the devices may take to converge after the last fault.
    private static let recoveryTimeout: Duration = .seconds(400)

    private struct SetupError: Error { let step: String }

    private let simulator: Simulator
    private let cluster: SimulatedCluster
    private let scenario: SyncScenario
    private let span: Duration
    private let model = EditModel()
    private var devices: [SimulatedDevice] = []

    /// Prepares a run in which users edit for `span` of virtual time.
    package init(seed: UInt64, span: Duration = SyncRun.defaultSpan) throws {
        var random = SeededGenerator(seed: StableHash.mix(seed))
        self.scenario = SyncScenario(span: span, &random)
        self.span = span
        self.simulator = Simulator(seed: seed)
        // A node exits when its disk is full.
        self.simulator.allowsTermination = true
        var settings = SimulatedClusterSettings()
        settings.nodeCount = self.scenario.nodeCount
        settings.buckets = [Self.owner, Self.guest].compactMap { BucketName($0) }
        settings.logLevel = .error
        self.cluster = try SimulatedCluster(self.simulator, settings)
    }

    /// Calls `line` with each line of the trace as it is written.
    package func follow(_ line: @escaping (String) -> Void) { self.simulator.trace.echo = line }

    /// Runs the simulation and its checks, and discards the simulator.
    package func run() -> SyncReport {
        self.cluster.start()
        self.simulator.spawn(
            "scenario", on: self.cluster.clientMachine.environment.simulatedLoops[0]
        ) {
            do { try await self.drive() } catch { self.model.fail("the run was aborted: \(error)") }
        }
        let seconds = Int(self.span.wholeNanoseconds / 1_000_000_000)
        let outcome = self.simulator.run(
            for: self.span + Self.recoveryTimeout * 3, steps: 5_000_000 + seconds * 100_000)
        if outcome.ending != .finished { self.model.fail("the run ended early: \(outcome.ending)") }
        if outcome.blockingCallsOnLoops > 0 {
            self.model.fail("\(outcome.blockingCallsOnLoops) calls blocked a loop")
        }
        let report = SyncReport(
            violations: self.model.violations, editCount: self.model.editCount,
            line: "seed \(self.simulator.seed): \(self.model.violations.isEmpty ? "ok" : "FAILED")"
                + " devices=\(self.devices.count) nodes=\(self.scenario.nodeCount)"
                + " edits=\(self.model.editCount)"
                + " conflicts=\(self.devices.reduce(0) { $0 + $1.conflictCount })"
                + " faults=\(self.scenario.faults.events.count)"
                + " virtual_ms=\(outcome.time.nanoseconds / 1_000_000) steps=\(outcome.stepCount)"
                + " trace=\(String(outcome.traceHash, radix: 16))")
        self.simulator.discard()
        return report
    }

    private func drive() async throws {
        let writer = try await self.setUp()
        let injector = FaultInjector(
            self.simulator, self.devices.map(\.machine) + self.cluster.machines
        ) { machine in
            if let device = self.devices.first(where: { $0.machine === machine }) {
                device.start()
            } else {
                self.cluster.start(machine)
            }
        }
        injector.prepare(self.scenario.rates)
        let end = self.simulator.now + self.span
        try await withThrowingTaskGroup(of: Void.self) { group in
            for device in self.devices { group.addTask { try await device.work(until: end) } }
            if self.scenario.hasDriveWriter { group.addTask { try await writer.work(until: end) } }
            group.addTask { try await injector.run(self.scenario.faults) }
            try await group.waitForAll()
        }
        self.simulator.network.conditions = .local
        for machine in self.cluster.machines { machine.correctWallClock() }
        // Let the last interruptions pass.
        try await self.simulator.loop.sleep(for: .seconds(1))
        for device in self.devices { await device.recover() }

        guard let items = try await self.converge(writer) else { return }
        for device in self.devices { device.agent?.verify() }
        try await self.simulator.loop.sleep(for: .seconds(5))
        guard let verified = try await self.converge(writer) else { return }
        if verified != items {
            self.model.fail(
                "verifying changed the drive: \(Item.difference(verified, from: items))")
        }
        self.model.check(verified)
    }

    /// Waits until all agents are up to date and their folders equal the drive's. Returns all items
    /// of the drive, or `nil` after a timeout.
    private func converge(_ writer: DriveWriter) async throws -> [Item]? {
        let end = self.simulator.now + Self.recoveryTimeout
        let prefix = self.scenario.isShared ? Self.sharedFolder + "/" : ""
        while true {
            try await self.simulator.loop.sleep(for: .seconds(1))
            for device in self.devices {
                device.user.tidy()
                device.attend()
            }
            let isLate = self.simulator.now >= end
            guard isLate || self.devices.allSatisfy({ $0.agent?.status.state == .upToDate }) else {
                continue
            }
            let items = try await writer.list().map(\.item)
            let expected = items.filter { $0.path.hasBytePrefix(prefix) }.map {
                Item(path: String($0.path.dropFirst(prefix.count)), kind: $0.kind, edit: $0.edit)
            }
            let behind = self.devices.filter {
                $0.agent?.status.state != .upToDate || $0.user.items() != expected
            }
            if behind.isEmpty { return items }
            guard isLate else { continue }
            for device in behind {
                self.model.fail(
                    "\(device.machine.name) didn't converge: \(device.statusText); "
                        + Item.difference(device.user.items(), from: expected))
            }
            return nil
        }
    }
}

// MARK: - Setup

extension SyncRun {
    /// Creates the users and the devices, and waits until each agent has set up its folder.
    private func setUp() async throws -> DriveWriter {
        guard await self.cluster.awaitJoin(self.cluster.machines, within: Self.recoveryTimeout)
        else { throw SetupError(step: "starting the cluster") }
        let process = self.cluster.clientMachine.environment
        let owner = try await self.signUp(Self.owner)
        let client = FileClient(process, loop: process.loops[0], options: owner)
        let drive = try await RemoteFolder.open(Self.owner, createsMissing: false, client: client)
        var (path, guest) = (Self.owner, owner)
        if self.scenario.isShared, let drives = client.drives {
            _ = try await drive.apply([
                .createFolder(RemotePlace(parent: drive.number, name: Self.sharedFolder))
            ])
            let folder = try await drives.existing("\(Self.owner)/\(Self.sharedFolder)")
            guest = try await self.signUp(Self.guest)
            try await drives.share(folder, with: Self.guest, as: .editor)
            path = folder.id
        }
        for index in self.scenario.devices.indices {
            let device = try SimulatedDevice(
                index, self.cluster, self.scenario, self.model, client: index == 1 ? guest : owner,
                remotePath: path)
            self.devices.append(device)
            device.start()
        }
        let end = self.simulator.now + Self.recoveryTimeout
        while !self.devices.allSatisfy({
            [.upToDate, .incomplete].contains($0.agent?.status.state)
        }) {
            guard self.simulator.now < end else {
                throw SetupError(step: "the first sync: \(self.devices.map(\.statusText))")
            }
            try await self.simulator.loop.sleep(for: .milliseconds(100))
        }
        return DriveWriter(drive, in: self.simulator, self.scenario, self.model)
    }

    /// Creates a user, and returns the options of a client that is signed in as them.
    private func signUp(_ name: String) async throws -> FileClientOptions {
        let cost = Scrypt.Cost(costBits: 1, blockSize: 8, parallelism: 1)
        guard let user = UserName(name),
            let key = Scrypt.derive(password: Array(Self.password.utf8), salt: [1], cost: cost)
        else { brokenInvariant("the name and the cost are valid") }
        let reply = await SimulatedClient(self.cluster, bucket: user.drive).withAccess(
            on: self.cluster.machines[0]
        ) { access, _, deadline throws(AccessError) in
            let cluster = access.metadata.cluster
            return try await access.metadata.mappingErrors { () throws(ClusterError) in
                let key = try await cluster.generateBucketKey(for: user.drive, deadline: deadline)
                let group = try await cluster.owner(of: user.slot, deadline: deadline)
                return (key.bytes, group)
            }
        }
        guard let (wrappedKey, group) = try reply?.get() else { throw SetupError(step: "the key") }
        let command = CreateUser(
            name: user, isAdministrator: false,
            password: PasswordRecord(salt: [1], costBits: 1, sha256: SHA256.hash(key)),
            wrappedKey: wrappedKey)
        guard await self.cluster.submit(command, to: group) == .userCreated else {
            throw SetupError(step: "creating \(name)")
        }
        let edges = self.cluster.machines.map { EdgeAddress(SimulatedClient.edge(of: $0)) }
        let process = self.cluster.clientMachine.environment
        let (token, _) = try await SignIn.session(
            for: name, password: Self.password, label: "simulation", at: edges, process,
            loop: process.loops[0], security: nil)
        return FileClientOptions(edges: edges, .session(Redacted(token)))
    }
}
