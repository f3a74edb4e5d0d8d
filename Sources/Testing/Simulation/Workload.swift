import Catalog
import IORuntime
import Linearizability
import ObjectAccess
import Primitives
import SimulatedRuntime
import Synchronization

/// Sequential clients that put, get and delete a few objects through random nodes, and record the
/// history.
package final class Workload: Sendable {
    fileprivate struct State {
        var violations: [String] = []
        /// The known ETag of each value, for conditional puts.
        var etags: [UInt64: ObjectETag] = [:]
        /// The last observed value of each object.
        var seen: [ObjectKey: UInt64] = [:]
        var tally = OperationTally()
        /// The acknowledged versions, if the bucket is versioned.
        var versions: [StoredVersion] = []
    }

    /// A version that must remain readable, and the number of its body.
    struct StoredVersion: Sendable {
        let key: ObjectKey
        let version: VersionID
        let value: UInt64
    }

    let client: SimulatedClient
    let keys: [ObjectKey]
    let history = ObjectHistory()
    private let cluster: SimulatedCluster
    private let bodies = ObjectBodies()
    private let state = Mutex(State())

    /// The maximum size of a body.
    static let maxBodyBytes = 700 << 10

    init(_ client: SimulatedClient, keyCount: Int) {
        self.client = client
        self.cluster = client.cluster
        self.keys = (0..<keyCount).compactMap { ObjectKey("object-\($0)") }
    }

    var violations: [String] { self.state.withLock { $0.violations } }
    var tally: OperationTally { self.state.withLock { $0.tally } }

    /// Runs one client until `end`.
    func run(until end: Instant, _ seed: SeededGenerator) async {
        var generator = seed
        let loop = self.cluster.simulator.loop
        while loop.now < end {
            let pause = generator.duration(in: .zero...(.milliseconds(400)))
            do { try await loop.sleep(for: pause) } catch { return }
            guard let machine = generator.pick(self.cluster.running),
                let key = generator.pick(self.keys)
            else { continue }
            switch generator.below(100) {
            case ..<20: _ = await self.get(key, through: machine)
            case ..<25: await self.getRange(key, through: machine, &generator)
            case ..<40: _ = await self.s3Get(key, through: machine)
            case ..<60: await self.put(key, .none, through: machine, &generator)
            case ..<71: await self.s3Put(key, through: machine, &generator)
            case ..<75: await self.upload(key, &generator)
            case ..<82: await self.put(key, .absent, through: machine, &generator)
            case ..<92:
                let seen = self.state.withLock { $0.seen[key] }
                guard let seen else { continue }
                await self.put(key, .matches(seen), through: machine, &generator)
            default: await self.delete(key, through: machine)
            }
        }
    }

    /// Puts an initial body for every object, so that there is data to lose.
    func fill(_ seed: SeededGenerator) async {
        var generator = seed
        for key in self.keys {
            guard let machine = generator.pick(self.cluster.running) else { continue }
            await self.put(key, .none, through: machine, &generator)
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
            self.state.withLock { state in
                state.etags[value] = stored.etag
                state.seen[key] = value
                state.recordVersion(key, stored.version, value)
            }
            self.note(key, action, .done, call: call)
        case .failure(.preconditionFailed), .failure(.noSuchKey):
            self.note(key, action, .refused, call: call)
        case .failure(let error): self.note(key, action, failed: error, call: call)
        case nil: self.note(key, action, .unknown, call: call)
        }
    }

    private func s3Put(
        _ key: ObjectKey, through machine: SimulatedNode, _ generator: inout SeededGenerator
    ) async {
        let (value, body) = self.bodies.make(sizeBytes: Self.size(&generator))
        let action = ObjectOperation.Action.put(value, .none)
        let call = self.history.mark()
        switch await self.client.s3Put(key, body, through: machine) {
        case .success: self.note(key, action, .done, call: call)
        case .failure(let error): self.note(key, action, failed: error, call: call)
        case nil: self.note(key, action, .unknown, call: call)
        }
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
            self.state.withLock { state in
                state.recordVersion(key, completed.version, value)
                state.etags[value] = etag
                state.seen[key] = value
                state.tally.uploads += 1
            }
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
        case .success(let object):
            self.read(key, object.body, object.head, call: call)
            return nil
        case .failure(.noSuchKey):
            self.note(key, .get, .read(nil), call: call)
            return nil
        case .failure(let error):
            self.note(key, .get, failed: error, call: call)
            return "\(error)"
        case nil:
            return "no response"
        }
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
            self.state.withLock { $0.tally.ranges += 1 }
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
        case .success(let body?):
            self.read(key, body, nil, call: call)
            return nil
        case .success(nil):
            self.note(key, .get, .read(nil), call: call)
            return nil
        case .failure(let error):
            self.note(key, .get, failed: error, call: call)
            return "\(error)"
        case nil:
            return "no response"
        }
    }

    /// An evenly spaced sample of the acknowledged versions.
    var sampledVersions: [StoredVersion] {
        let versions = self.state.withLock { $0.versions }
        return stride(from: 0, to: versions.count, by: Self.versionsPerCheck).map { versions[$0] }
    }

    private static let versionsPerCheck = 8

    /// Reads a version. Returns `nil` if it has the right body, or a description of the failure.
    func failure(
        reading stored: StoredVersion, through machine: SimulatedNode
    ) async -> String? {
        let name = VersionName(of: stored.version)
        let what = "\(stored.key), version \(name.text), through \(machine.name)"
        switch await self.client.get(stored.key, version: name, through: machine) {
        case .success(let object) where self.bodies.value(of: object.body) == stored.value:
            self.state.withLock { $0.tally.versions += 1 }
            return nil
        case .success: return "\(what): wrong content"
        case .failure(let error): return "\(what): \(error)"
        case nil: return "\(what): no response"
        }
    }

    /// Checks that a listing has exactly the readable objects. No write may be in flight.
    func checkListing(through machine: SimulatedNode) async {
        let expected = self.history.operations.compactMap { key, operations -> ObjectKey? in
            let last = operations.last { $0.action == .get }
            guard case .read(.some) = last?.outcome else { return nil }
            return key
        }
        switch await self.client.list(through: machine) {
        case .success(let keys) where keys == expected: break
        case .success(let keys):
            self.recordViolation("listing through \(machine.name): \(keys), expected \(expected)")
        case .failure(let error): self.recordViolation("listing through \(machine.name): \(error)")
        case nil: self.recordViolation("listing through \(machine.name): no response")
        }
    }

    /// Records a complete read, whose body must be one that was stored.
    private func read(_ key: ObjectKey, _ body: [UInt8], _ head: ObjectHead?, call: Int) {
        guard let value = self.bodies.value(of: body),
            head.map({ $0.size == UInt64(body.count) }) ?? true
        else {
            return self.recordViolation("\(key): read \(body.count) bytes that were never stored")
        }
        if let head {
            self.state.withLock { state in
                state.etags[value] = head.etag
                state.seen[key] = value
            }
        }
        self.note(key, .get, .read(value), call: call)
    }

    private func precondition(_ condition: ObjectOperation.Condition) -> ObjectPrecondition? {
        switch condition {
        case .none: ObjectPrecondition.none
        case .absent: .absent
        case .matches(let value): self.state.withLock { $0.etags[value] }.map { .matches($0) }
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

    private func note(
        _ key: ObjectKey, _ action: ObjectOperation.Action, _ outcome: ObjectOperation.Outcome,
        call: Int
    ) {
        self.history.note(key, action, outcome, call: call)
        self.state.withLock { $0.tally.add(action, outcome) }
    }

    private func note(
        _ key: ObjectKey, _ action: ObjectOperation.Action, failed error: AccessError, call: Int
    ) {
        switch error.classification {
        case .unknown: self.note(key, action, .unknown, call: call)
        // The operation had no effect, so it stays out of the history.
        case .notApplied: self.state.withLock { $0.tally.unavailable += 1 }
        // Copies may be unreachable during faults, but the final reads must succeed.
        case .unreadable: self.state.withLock { $0.tally.unreadable += 1 }
        case .unexpected: self.recordViolation("\(key): \(action) failed: \(error)")
        }
    }

    func recordViolation(_ violation: String) {
        self.cluster.simulator.note("violation", violation)
        self.state.withLock { $0.violations.append(violation) }
    }
}

extension Workload.State {
    fileprivate mutating func recordVersion(_ key: ObjectKey, _ version: VersionID, _ value: UInt64)
    {
        guard version.isNumbered else { return }
        self.versions.append(.init(key: key, version: version, value: value))
    }
}

/// The numbers of operations by kind and outcome.
package struct OperationTally: Sendable, Equatable {
    package internal(set) var puts = 0
    /// The puts that were multipart uploads.
    package internal(set) var uploads = 0
    package internal(set) var gets = 0
    /// The gets that returned a byte range.
    package internal(set) var ranges = 0
    package internal(set) var deletes = 0
    /// The versions that were read back at the end.
    package internal(set) var versions = 0
    package internal(set) var refused = 0
    package internal(set) var unknown = 0
    package internal(set) var unavailable = 0
    package internal(set) var unreadable = 0

    package var total: Int {
        self.puts + self.gets + self.deletes + self.refused + self.unknown + self.unavailable
            + self.unreadable
    }

    mutating func add(_ action: ObjectOperation.Action, _ outcome: ObjectOperation.Outcome) {
        switch outcome {
        case .refused: self.refused += 1
        case .unknown: self.unknown += 1
        case .done, .read:
            switch action {
            case .put: self.puts += 1
            case .get: self.gets += 1
            case .delete: self.deletes += 1
            }
        }
    }
}
