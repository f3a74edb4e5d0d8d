import Catalog
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime

/// Runs a `CrashScenario` on a cluster, and compares the final state with what was acknowledged.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class CrashDriver: @unchecked Sendable {
    private(set) var violations: [String] = []
    /// The step counter, or `nil` if the scenario failed during its setup.
    private(set) var watch: StepWatch?
    private let cluster: SimulatedCluster
    private let client: SimulatedClient
    private let scenario: CrashScenario
    private let point: CrashPoint?
    private let bodies = ObjectBodies()
    private var objects = AcknowledgedObjects()

    /// How long a crashed machine stays down.
    private static let downtime: Duration = .milliseconds(700)
    /// How long steps are still counted after the last action, to cover its background work.
    private static let coolDown: Duration = .milliseconds(150)
    /// How long an action is retried. It must allow crashed machines to rejoin.
    private static let timeout: Duration = .seconds(60)
    private static let pause: Duration = .milliseconds(50)

    init(_ cluster: SimulatedCluster, _ scenario: CrashScenario, _ point: CrashPoint?) {
        guard let bucket = BucketName("simulated") else {
            brokenInvariant("the bucket name is valid")
        }
        self.cluster = cluster
        self.client = SimulatedClient(cluster, bucket: bucket)
        self.scenario = scenario
        self.point = point
    }

    private var loop: any EventLoop { self.cluster.simulator.loop }

    func run() async {
        do {
            guard await self.cluster.awaitJoin(self.cluster.machines, within: Self.timeout),
                await self.client.ensureBucket(within: Self.timeout)
            else { return self.recordViolation("the cluster did not start") }
            for action in self.scenario.setup { try await self.perform(action) }
            try await self.runUntilCrash()
            guard await self.cluster.awaitJoin(self.cluster.machines, within: Self.timeout) else {
                let missing = self.cluster.missing.map(\.name).joined(separator: " ")
                return self.recordViolation("nodes did not rejoin: \(missing)")
            }
            try await self.readBack()
            try await self.checkStores()
            for leftover in await self.cluster.leftoverStateDirectories(within: Self.timeout) {
                self.recordViolation("\(leftover) was not removed")
            }
        } catch {
            self.recordViolation("the scenario was aborted: \(error)")
        }
    }

    private func runUntilCrash() async throws {
        let watch = self.cluster.simulator.watchSteps(
            of: self.point?.victims(in: self.cluster) ?? self.cluster.machines,
            until: self.point?.crash)
        self.watch = watch
        let supervisor = self.loop.spawn { await self.superviseRestarts() }
        for action in self.scenario.actions { try await self.perform(action) }
        try await self.loop.sleep(for: Self.coolDown)
        watch.end()
        supervisor.cancel()
        await supervisor.finished()
        for machine in self.cluster.machines where !machine.isRunning {
            self.cluster.restart(machine)
        }
    }

    /// Restarts crashed machines after `downtime`, until cancelled.
    private func superviseRestarts() async {
        while true {
            do { try await self.loop.sleep(for: Self.pause) } catch { return }
            let dead = self.cluster.machines.filter { !$0.isRunning }
            guard !dead.isEmpty else { continue }
            do { try await self.loop.sleep(for: Self.downtime) } catch { return }
            for machine in dead where !machine.isRunning { self.cluster.restart(machine) }
        }
    }

    // MARK: Actions

    private func perform(_ action: ScenarioAction) async throws {
        switch action {
        case .put(let text, let sizeBytes):
            let (key, body) = (Self.key(text), self.bodies.make(sizeBytes: sizeBytes))
            try await self.write(body.value, to: key, action) { machine in
                await self.client.put(key, body.body, through: machine)
            }
        case .delete(let text):
            let key = Self.key(text)
            try await self.write(nil, to: key, action) { machine in
                await self.client.delete(key, through: machine)
            }
        case .copy(let source, let target):
            let (source, target) = (Self.key(source), Self.key(target))
            try await self.write(self.objects.possible(source)[0], to: target, action) { machine in
                await self.client.copy(source, to: target, through: machine)
            }
        case .upload(let text, let partBytes):
            try await self.upload(action, Self.key(text), partBytes)
        case .awaitReclaim: try await self.checkStores()
        case .leave: self.cluster.machines.last?.crash()
        case .rejoin: try await self.rejoin()
        case .convert(let toFragments):
            try await toFragments ? self.cluster.codeEverything() : self.cluster.setCoding(nil)
            try await self.checkStores()
        }
    }

    private func rejoin() async throws {
        guard let machine = self.cluster.machines.last else { return }
        self.cluster.restart(machine)
        guard await self.cluster.replicasConverge(within: Self.timeout) else {
            return self.recordViolation("\(machine.name) did not catch up")
        }
        let count = self.cluster.installedSnapshotCount(on: machine)
        // Only a run without a crash has a known count: a crash may interrupt the installation.
        if self.point == nil, count != 1 {
            self.recordViolation("\(machine.name) installed \(count) snapshots, expected 1")
        }
    }

    private static func key(_ text: String) -> ObjectKey {
        guard let key = ObjectKey(text) else { brokenInvariant("a scenario's keys are valid") }
        return key
    }

    /// Retries each request whose outcome is unknown, as S3 clients do. All of them are idempotent.
    private func upload(_ action: ScenarioAction, _ key: ObjectKey, _ partBytes: [Int]) async throws
    {
        let (value, body) = self.bodies.make(sizeBytes: partBytes.reduce(0, +))
        let opened = try await self.sendUntilSuccess(action) { machine in
            await self.client.openUpload(of: key, through: machine)
        }
        guard let opened else { return }
        var parts: [(PartNumber, [UInt8])] = []
        var rest = body[...]
        for (position, sizeBytes) in partBytes.enumerated() {
            guard let number = PartNumber(position + 1) else { return }
            parts.append((number, Array(rest.prefix(sizeBytes))))
            rest = rest.dropFirst(sizeBytes)
        }
        // The last part is sent twice, so that the scenario also covers replacing a part.
        for (number, bytes) in parts + parts.suffix(1) {
            let stored = try await self.sendUntilSuccess(action) { machine in
                await self.client.putPart(number, of: opened, of: key, bytes, through: machine)
            }
            guard stored != nil else { return }
        }
        self.objects.unknownOutcome(key, value)
        let etag = ObjectBodies.uploadETag(of: value)
        let completed = try await self.sendUntilSuccess(action) { machine in
            await self.client.completeUpload(opened, of: key, etag: etag, through: machine)
        }
        if completed != nil { self.objects.acknowledged(key, value) }
    }

    /// Sends a write and records it. It is retried only while it has certainly not been applied.
    private func write<Value: Sendable>(
        _ content: UInt64?, to key: ObjectKey, _ action: ScenarioAction,
        _ request: (SimulatedNode) async -> SimulatedClient.Reply<Value>
    ) async throws {
        let end = self.loop.now + Self.timeout
        while true {
            if let machine = self.cluster.running.first {
                switch await request(machine) {
                case .success: return self.objects.acknowledged(key, content)
                case nil: return self.objects.unknownOutcome(key, content)
                case .failure(let error):
                    switch error.classification {
                    case .notApplied, .unreadable: break
                    case .unknown: return self.objects.unknownOutcome(key, content)
                    case .unexpected: return self.recordViolation("\(action) failed: \(error)")
                    }
                }
            }
            guard self.loop.now < end else { return self.recordViolation("\(action) timed out") }
            try await self.loop.sleep(for: Self.pause)
        }
    }

    /// Retries a request on each node in turn until it succeeds. Returns `nil` after a violation.
    private func sendUntilSuccess<Value: Sendable>(
        _ action: ScenarioAction, _ request: (SimulatedNode) async -> SimulatedClient.Reply<Value>
    ) async throws -> Value? {
        let end = self.loop.now + Self.timeout
        for attempt in 0... {
            let running = self.cluster.running
            if !running.isEmpty {
                switch await request(running[attempt % running.count]) {
                case .success(let value): return value
                case .failure(let error) where error.classification == .unexpected:
                    self.recordViolation("\(action) failed: \(error)")
                    return nil
                case .failure, nil: break
                }
            }
            guard self.loop.now < end else { break }
            try await self.loop.sleep(for: Self.pause)
        }
        self.recordViolation("\(action) timed out")
        return nil
    }

    // MARK: Final checks

    /// Reads every object through every node, both through `ObjectAccess` and over HTTP.
    private func readBack() async throws {
        for key in self.objects.keys {
            for machine in self.cluster.machines {
                try await self.check(key, through: machine) {
                    switch await self.client.get(key, through: machine) {
                    case .success(let object): .success(object.body)
                    case .failure(.noSuchKey): .success(nil)
                    case .failure(let error): .failure(error)
                    case nil: nil
                    }
                }
                try await self.check(key, through: machine) {
                    await self.client.s3Get(
                        key, through: machine, limitBytes: CrashScenario.maxBytes)
                }
            }
        }
    }

    private func check(
        _ key: ObjectKey, through machine: SimulatedNode,
        _ read: () async -> SimulatedClient.Reply<[UInt8]?>
    ) async throws {
        let end = self.loop.now + Self.timeout
        while true {
            let result = await read()
            if case .success(let body) = result {
                return self.compare(key, body, readThrough: machine)
            }
            guard self.loop.now < end else {
                var reason = "no response"
                if case .failure(let error) = result { reason = "\(error)" }
                return self.recordViolation("\(key) through \(machine.name): \(reason)")
            }
            try await self.loop.sleep(for: Self.pause)
        }
    }

    private func compare(_ key: ObjectKey, _ body: [UInt8]?, readThrough machine: SimulatedNode) {
        let content = body.map { self.bodies.value(of: $0) }
        if case .some(nil) = content {
            return self.recordViolation(
                "\(key) through \(machine.name): read bytes that were never stored")
        }
        let found = content ?? nil
        let possible = self.objects.possible(key)
        if self.objects.settled(key, found) { return }
        let name = { (content: UInt64?) in content.map { "body \($0)" } ?? "nothing" }
        let acknowledged = possible.map(name).joined(separator: " or ")
        self.recordViolation(
            "\(key) through \(machine.name): read \(name(found)), expected \(acknowledged)")
    }

    /// Waits until the stores hold exactly the referenced chunks, and reports any difference.
    private func checkStores() async throws {
        let checker = StoreChecker(cluster: self.cluster)
        let findings = try await checker.settle(self.cluster.machines, within: Self.timeout)
        for finding in findings.violations + findings.leftover { self.recordViolation(finding) }
    }

    private func recordViolation(_ violation: String) {
        self.cluster.simulator.note("violation", violation)
        self.violations.append(violation)
    }
}
