import Catalog
import IORuntime
import Linearizability
import ObjectAccess
import Primitives
import SimulatedRuntime

/// Sequential clients that put, get and delete a few objects through random nodes, and record the
/// history. It must be linearizable (P1, P2), and every read must return one stored body (P3).
///
/// P1 to P3 are promises in ops/reference/promises.md.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
package final class ObjectWorkload: SimulatedWorkload, @unchecked Sendable {
    /// A version that must remain readable, and the number of its body.
    struct StoredVersion: Sendable {
        let key: ObjectKey
        let version: VersionID
        let value: UInt64
    }

    package static let name = "objects"
    package static let buckets = ["simulated"]
    /// The maximum size of a body.
    static let maxBodyBytes = 700 << 10
    private static let clientCount = 6
    private static let keyCount = 8
    private static let maxHoldTime: Duration = .seconds(16)
    static let setupTimeout: Duration = .seconds(120)

    let client: SimulatedClient
    /// The objects. The last one is only for probes.
    let keys = (0...ObjectWorkload.keyCount).compactMap { ObjectKey("object-\($0)") }
    let history = ObjectHistory()
    private let cluster: SimulatedCluster
    private let bodies = ObjectBodies()
    private var random: SeededGenerator
    /// The known ETag of each value, for conditional puts.
    private var etags: [UInt64: ObjectETag] = [:]
    /// The last observed value of each object.
    private var seen: [ObjectKey: UInt64] = [:]
    /// The acknowledged versions, if the bucket is versioned.
    private(set) var versions: [StoredVersion] = []
    package private(set) var violations: [String] = []
    package private(set) var checkedOperations = 0

    package init(_ cluster: SimulatedCluster, span: Duration, random: SeededGenerator) {
        guard let bucket = BucketName(Self.buckets[0]) else {
            brokenInvariant("the bucket name is valid")
        }
        self.client = SimulatedClient(cluster, bucket: bucket)
        self.cluster = cluster
        self.random = random
    }

    private func makeGenerator() -> SeededGenerator { SeededGenerator(seed: self.random.next()) }

    /// Creates the bucket, and a body for every object, so that there is data to lose.
    package func setUp() async throws {
        guard await self.client.ensureBucket(within: Self.setupTimeout) else {
            return self.recordViolation("the bucket could not be created")
        }
        var generator = self.makeGenerator()
        if generator.chance(0.25) {
            let result = await self.client.enableVersioning(through: self.cluster.machines[0])
            guard case .success = result else {
                return self.recordViolation("versioning could not be enabled")
            }
        }
        for key in self.keys {
            guard let machine = generator.pick(self.cluster.running) else { continue }
            await self.put(key, .none, through: machine, &generator)
        }
    }

    package func run(until end: Instant) async {
        await withTaskGroup(of: Void.self) { group in
            for _ in 0..<Self.clientCount {
                let seed = self.makeGenerator()
                group.addTask { await self.runClient(until: end, seed) }
            }
            // Such a cluster's nodes are drained and removed meanwhile.
            if self.cluster.settings.hasSpareVoters {
                let seed = self.makeGenerator()
                group.addTask { await self.runSlowClient(until: end, seed) }
            }
        }
    }

    /// Uses a body that needs the stores.
    package func probe(through machine: SimulatedNode) async -> Bool {
        let key = self.keys[Self.keyCount]
        guard await self.s3Put(key, sizeBytes: 20 << 10, through: machine) else { return false }
        return await self.s3Get(key, through: machine) == nil
    }

    private func runClient(until end: Instant, _ seed: SeededGenerator) async {
        var generator = seed
        let loop = self.cluster.simulator.loop
        while loop.now < end {
            let pause = generator.duration(in: .zero...(.milliseconds(400)))
            do { try await loop.sleep(for: pause) } catch { return }
            guard let machine = generator.pick(self.cluster.running),
                let key = generator.pick(Array(self.keys.dropLast()))
            else { continue }
            switch generator.below(100) {
            case ..<4:
                _ = self.intermediateResult(
                    key, await self.client.shareChunks(of: key, through: machine))
            case ..<20: _ = await self.get(key, through: machine)
            case ..<25: await self.getRange(key, through: machine, &generator)
            case ..<40: _ = await self.s3Get(key, through: machine)
            case ..<60: await self.put(key, .none, through: machine, &generator)
            case ..<71:
                _ = await self.s3Put(key, sizeBytes: Self.size(&generator), through: machine)
            case ..<75: await self.upload(key, &generator)
            case ..<82: await self.put(key, .absent, through: machine, &generator)
            case ..<92:
                guard let seen = self.seen[key] else { continue }
                await self.put(key, .matches(seen), through: machine, &generator)
            default: await self.delete(key, through: machine)
            }
        }
    }

    /// Puts bodies whose last bytes arrive many seconds after the others.
    private func runSlowClient(until end: Instant, _ seed: SeededGenerator) async {
        var (generator, client) = (seed, self.client)
        client.requestTimeout += Self.maxHoldTime
        let simulator = self.cluster.simulator
        while simulator.now < end {
            do { try await simulator.loop.sleep(for: .seconds(1)) } catch { return }
            guard let machine = generator.pick(self.cluster.running),
                let key = generator.pick(Array(self.keys.dropLast()))
            else { continue }
            let due = min(end, simulator.now + generator.duration(in: .zero...Self.maxHoldTime))
            let (value, body) = self.bodies.make(sizeBytes: Self.maxBodyBytes - 1)
            let action = ObjectOperation.Action.put(value, .none)
            let call = self.history.mark()
            let reply = await client.put(key, through: machine) { loop in
                HeldBody(body, on: loop) { simulator.now >= due }
            }
            switch reply {
            case .success(let stored):
                self.stored(value, at: key, stored.etag, stored.version)
                self.note(key, action, .done, call: call)
            case .failure(let error): self.note(key, action, failed: error, call: call)
            case nil: self.note(key, action, .unknown, call: call)
            }
        }
    }

    private func put(
        _ key: ObjectKey, _ condition: ObjectOperation.Condition,
        through machine: SimulatedNode, _ generator: inout SeededGenerator
    ) async {
        guard let precondition = self.precondition(condition) else { return }
        let (value, body) = self.bodies.make(sizeBytes: Self.size(&generator))
        let action = ObjectOperation.Action.put(value, condition)
        let call = self.history.mark()
        switch await self.client.put(key, body, precondition, through: machine) {
        case .success(let stored):
            self.stored(value, at: key, stored.etag, stored.version)
            self.note(key, action, .done, call: call)
        case .failure(.preconditionFailed), .failure(.noSuchKey):
            self.note(key, action, .refused, call: call)
        case .failure(let error): self.note(key, action, failed: error, call: call)
        case nil: self.note(key, action, .unknown, call: call)
        }
    }

    private func s3Put(
        _ key: ObjectKey, sizeBytes: Int, through machine: SimulatedNode
    ) async -> Bool {
        let (value, body) = self.bodies.make(sizeBytes: sizeBytes)
        let action = ObjectOperation.Action.put(value, .none)
        let call = self.history.mark()
        switch await self.client.s3Put(key, body, through: machine) {
        case .success:
            self.note(key, action, .done, call: call)
            return true
        case .failure(let error): self.note(key, action, failed: error, call: call)
        case nil: self.note(key, action, .unknown, call: call)
        }
        return false
    }

    /// Uploads a body in parts, each through a random node. After a failure, the upload is
    /// abandoned for the cluster to clean up.
    private func upload(_ key: ObjectKey, _ generator: inout SeededGenerator) async {
        let (value, body) = self.bodies.make(sizeBytes: generator.below(Self.maxBodyBytes))
        let etag = ObjectBodies.uploadETag(of: value)
        guard let first = generator.pick(self.cluster.running),
            let upload = self.intermediateResult(
                key, await self.client.openUpload(of: key, through: first))
        else { return }
        let partBytes = max(1, body.count / (1 + generator.below(3)))
        var rest = body[...]
        var number: PartNumber? = .min
        while !rest.isEmpty, let part = number {
            guard let machine = generator.pick(self.cluster.running),
                self.intermediateResult(
                    key,
                    await self.client.putPart(
                        part, of: upload, of: key, Array(rest.prefix(partBytes)),
                        through: machine)) != nil
            else { return }
            rest = rest.dropFirst(partBytes)
            number = part.next
        }
        guard let last = generator.pick(self.cluster.running) else { return }
        let action = ObjectOperation.Action.put(value, .none)
        let call = self.history.mark()
        switch await self.client.completeUpload(upload, of: key, etag: etag, through: last) {
        case .success(let completed):
            self.stored(value, at: key, etag, completed.version)
            self.note(key, action, .done, call: call)
        // The upload expired, or was completed by an earlier attempt whose reply was lost.
        case .failure(.noSuchUpload): self.note(key, action, .unknown, call: call)
        case .failure(let error): self.note(key, action, failed: error, call: call)
        case nil: self.note(key, action, .unknown, call: call)
        }
    }

    /// Returns the result of an upload's request that doesn't change the object, or `nil` if it
    /// failed.
    private func intermediateResult<Value>(
        _ key: ObjectKey, _ result: SimulatedClient.Reply<Value>
    ) -> Value? {
        switch result {
        case .success(let value): return value
        // A leader whose clock is far ahead expires every upload.
        case .failure(.noSuchUpload): return nil
        case .failure(let error):
            if error.classification == .unexpected {
                self.recordViolation("\(key): upload failed: \(error)")
            }
            return nil
        case nil: return nil
        }
    }

    private func delete(_ key: ObjectKey, through machine: SimulatedNode) async {
        let call = self.history.mark()
        switch await self.client.delete(key, through: machine) {
        case .success: self.note(key, .delete, .done, call: call)
        case .failure(let error): self.note(key, .delete, failed: error, call: call)
        case nil: self.note(key, .delete, .unknown, call: call)
        }
    }

    /// Reads an object. Returns `nil` on success, or a description of the failure.
    func get(_ key: ObjectKey, through machine: SimulatedNode) async -> String? {
        let call = self.history.mark()
        switch await self.client.get(key, through: machine) {
        case .success(let object): self.read(key, object.body, object.head, call: call)
        case .failure(.noSuchKey): self.note(key, .get, .read(nil), call: call)
        case .failure(let error):
            self.note(key, .get, failed: error, call: call)
            return "\(error)"
        case nil: return "no response"
        }
        return nil
    }

    /// Reads a random byte range, which may extend past the object's end.
    private func getRange(
        _ key: ObjectKey, through machine: SimulatedNode, _ generator: inout SeededGenerator
    ) async {
        let start = generator.below(Self.maxBodyBytes)
        let range = start..<start + 1 + generator.below(Self.maxBodyBytes)
        let call = self.history.mark()
        let wanted = UInt64(range.lowerBound)..<UInt64(range.upperBound)
        switch await self.client.get(key, range: wanted, through: machine) {
        case .success(let object):
            guard
                let value = self.bodies.value(
                    ofBodyWith: object.head, having: object.body, in: range)
            else {
                return self.recordViolation("\(key): \(range) matches no stored body")
            }
            self.note(key, .get, .read(value), call: call)
        case .failure(.noSuchKey): self.note(key, .get, .read(nil), call: call)
        case .failure(let error): self.note(key, .get, failed: error, call: call)
        case nil: break
        }
    }

    /// Reads an object like `get`, but with an S3 request.
    func s3Get(_ key: ObjectKey, through machine: SimulatedNode) async -> String? {
        let call = self.history.mark()
        switch await self.client.s3Get(key, through: machine) {
        case .success(let body?): self.read(key, body, nil, call: call)
        case .success(nil): self.note(key, .get, .read(nil), call: call)
        case .failure(let error):
            self.note(key, .get, failed: error, call: call)
            return "\(error)"
        case nil: return "no response"
        }
        return nil
    }

    /// Reads a version and checks its body. Returns why it couldn't be read, or `nil`.
    func failure(
        reading stored: StoredVersion, through machine: SimulatedNode
    ) async -> String? {
        let name = VersionName(of: stored.version)
        let what = "\(stored.key), version \(name.text), through \(machine.name)"
        switch await self.client.get(stored.key, version: name, through: machine) {
        case .success(let object) where self.bodies.value(of: object.body) == stored.value:
            self.checkedOperations += 1
            return nil
        case .success:
            self.recordViolation("\(what): wrong content")
            return nil
        case .failure(let error): return "\(what): \(error)"
        case nil: return "\(what): no response"
        }
    }

    /// Records a complete read, whose body must be one that was stored.
    private func read(_ key: ObjectKey, _ body: [UInt8], _ head: ObjectHead?, call: Int) {
        guard let value = self.bodies.value(of: body),
            head.map({ $0.size == UInt64(body.count) }) ?? true
        else {
            return self.recordViolation("\(key): read \(body.count) bytes that were never stored")
        }
        if let head { (self.etags[value], self.seen[key]) = (head.etag, value) }
        self.note(key, .get, .read(value), call: call)
    }

    private func precondition(_ condition: ObjectOperation.Condition) -> ObjectPrecondition? {
        switch condition {
        case .none: ObjectPrecondition.none
        case .absent: .absent
        case .matches(let value): self.etags[value].map { .matches($0) }
        }
    }

    /// Returns a random body size. Half of the bodies are inline, and some have several chunks.
    private static func size(_ generator: inout SeededGenerator) -> Int {
        switch generator.below(10) {
        case ..<5: generator.below(4 << 10)
        case ..<8: generator.below(200 << 10)
        default: generator.below(Self.maxBodyBytes)
        }
    }

    // MARK: Recording

    private func stored(
        _ value: UInt64, at key: ObjectKey, _ etag: ObjectETag, _ version: VersionID
    ) {
        (self.etags[value], self.seen[key]) = (etag, value)
        guard version.isNumbered else { return }
        self.versions.append(StoredVersion(key: key, version: version, value: value))
    }

    private func note(
        _ key: ObjectKey, _ action: ObjectOperation.Action, _ outcome: ObjectOperation.Outcome,
        call: Int
    ) {
        self.history.note(key, action, outcome, call: call)
        if outcome != .unknown { self.checkedOperations += 1 }
    }

    private func note(
        _ key: ObjectKey, _ action: ObjectOperation.Action, failed error: AccessError, call: Int
    ) {
        switch error.classification {
        case .unknown: self.note(key, action, .unknown, call: call)
        // The operation had no effect, so it stays out of the history.
        case .notApplied: break
        // Copies may be unreachable during faults, but the final reads must succeed.
        case .unreadable: break
        case .unexpected: self.recordViolation("\(key): \(action) failed: \(error)")
        }
    }

    func recordViolation(_ violation: String) {
        self.cluster.simulator.note("violation", violation)
        self.violations.append(violation)
    }
}
