import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Telemetry
import TestSupport
import Testing

/// Tests moving a busy bucket's slot between groups while clients put, get, delete, list and upload
/// in parts.
@Suite(.full) struct SlotScenarioTests {
    @Test(arguments: [1] as [UInt64])
    func `no request fails while its slot moves`(seed: UInt64) throws {
        try Testbed.withShortGracePeriods(seed: 200 + seed).run { testbed in
            let clients = BucketClients(testbed, count: 6, mayFail: false, seed: seed)
            for _ in 0..<3 { try await testbed.moveBucket() }
            try await clients.finish()
            #expect(clients.requests > 60)
            expectEqual(testbed.total { $0.meta?.dutyReports.slotMoves.moves.value ?? 0 }, 3)
            expectEqual(
                testbed.total { $0.meta?.dutyReports.slotMoves.attemptsFailed.value ?? 0 }, 0)
            expectEqual(testbed.total { $0.cluster.counters.outcomesUnknown.value }, 0)
            try await clients.expectAll()
        }
    }

    @Test(arguments: 1...2 as ClosedRange<UInt64>)
    func `a leader crash during a move loses nothing and applies nothing twice`(
        seed: UInt64
    ) throws {
        try Testbed.withShortGracePeriods(seed: 210 + seed).run(within: .seconds(900)) { testbed in
            var random = SeededGenerator(seed: seed)
            let clients = BucketClients(testbed, count: 4, mayFail: true, seed: seed)
            for round in 0..<3 {
                let (from, to) = try await testbed.beginMove()
                let pause = Duration.milliseconds(Int.random(in: 0...2_500, using: &random))
                try await testbed.simulator.loop.sleep(for: pause)
                let victim = round.isMultiple(of: 2) ? from : to
                if let leader = await testbed.cluster.leader(of: victim) {
                    leader.crash()
                    try await testbed.simulator.loop.sleep(for: .seconds(1))
                    testbed.cluster.restart(leader)
                }
                try await testbed.wait("all are back") { $0.cluster.running.count == 5 }
                let didFinish = await testbed.cluster.awaitSlotMoves(within: .seconds(60))
                #expect(didFinish, "the move did not finish")
            }
            try await clients.finish()
            expectEqual(testbed.total { $0.meta?.dutyReports.recount.lost.value ?? 0 }, 0)
            try await clients.expectAll()
        }
    }
}

extension Testbed {
    /// Starts moving the bucket's slot to the next group, and returns the source and the target.
    @discardableResult
    func beginMove() async throws -> (from: GroupID, to: GroupID) {
        let slot = self.client.bucket.slot
        let end = self.simulator.now + .seconds(60)
        while self.simulator.now < end {
            if let table = await self.cluster.groupTable(), table.moves.isEmpty,
                let from = table.group(owning: slot),
                let to = table.groups.map(\.id).first(where: {
                    $0.rawValue == from.rawValue % UInt32(table.groups.count - 1) + 1
                }),
                case .slotMoves(let moves) = await self.cluster.moveSlots(
                    SlotRange(first: slot, last: slot), to: to),
                moves.count == 1
            {
                return (from, to)
            }
            try await self.simulator.loop.sleep(for: .milliseconds(50))
        }
        throw Timeout(reason: "no move was started")
    }

    func moveBucket() async throws {
        try await self.beginMove()
        guard await self.cluster.awaitSlotMoves(within: .seconds(60)) else {
            throw Timeout(reason: "the move did not finish")
        }
    }
}

/// Clients of one bucket with disjoint keys, so that each knows what its reads must return.
final class BucketClients: Sendable {
    private struct State {
        var isFinished = false
        var requests = 0
        /// Each object's content, or `nil` if it is unknown after a failed request.
        var bodies: [ObjectKey: [UInt8]?] = [:]
        /// The keys that have had a multipart upload.
        var uploaded: Set<ObjectKey> = []
    }

    private let testbed: Testbed
    private let mayFail: Bool
    private let state = Mutex(State())
    private let tasks = Mutex<[SpawnedTask]>([])

    init(_ testbed: Testbed, count: Int, mayFail: Bool, seed: UInt64) {
        self.testbed = testbed
        self.mayFail = mayFail
        for number in 0..<count {
            let task = testbed.simulator.loop.spawn {
                var random = SeededGenerator(seed: seed << 8 + UInt64(number))
                do {
                    try await self.work(number, &random)
                } catch { Issue.record(error) }
            }
            self.tasks.withLock { $0.append(task) }
        }
    }

    var requests: Int { self.state.withLock { $0.requests } }

    func finish() async throws {
        self.state.withLock { $0.isFinished = true }
        for task in self.tasks.withLock({ $0 }) { await task.finished() }
    }

    /// Checks the final contents, the listing, and that the stores hold only live chunks.
    func expectAll() async throws {
        let bodies = self.state.withLock { $0.bodies }
        let known = bodies.compactMapValues { $0 }.filter { !$0.value.isEmpty }
        #expect(!known.isEmpty)
        try await self.testbed.expect(known)
        let listed = try await self.testbed.retry { await $0.list(through: self.testbed[3]) }
        for (key, body) in bodies.sorted(by: { $0.key < $1.key }) {
            guard let body else { continue }
            expectEqual(listed.contains(key), !body.isEmpty, "\(key)")
        }
        // Deleting a multipart object must release its parts and their chunks.
        for key in self.state.withLock({ $0.uploaded }).sorted() {
            try await self.testbed.retry { await $0.delete(key, through: self.testbed[1]) }
        }
        try await self.testbed.expectOnlyLiveChunks(of: bodies.keys.sorted())
    }

    private func work(_ number: Int, _ random: inout SeededGenerator) async throws {
        var round = 0
        while !self.state.withLock({ $0.isFinished }) {
            round += 1
            let pause = Duration.milliseconds(Int.random(in: 0...400, using: &random))
            try await self.testbed.simulator.loop.sleep(for: pause)
            guard let machine = self.testbed.cluster.running.randomElement(using: &random) else {
                continue
            }
            let name = try key("\(number)/\(Int.random(in: 0..<5, using: &random))")
            let size = Int.random(
                in: 1...(round.isMultiple(of: 4) ? 200_000 : 4_000), using: &random)
            switch Int.random(in: 0..<12, using: &random) {
            case ..<4: await self.put(name, bytes(size, UInt64(number * 10_000 + round)), machine)
            case ..<8: await self.get(name, machine)
            case 8: await self.delete(name, machine)
            case 9: await self.list(number, machine)
            case 10:
                // The key is unique, so the put is refused only if it is applied twice.
                let once = try key("\(number)/once-\(round)")
                await self.putOnce(once, bytes(500, UInt64(number * 10_000 + round)), machine)
            default:
                await self.upload(name, bytes(size, UInt64(number * 10_000 + round)), machine)
            }
        }
    }

    private func known(_ key: ObjectKey) -> [UInt8]?? { self.state.withLock { $0.bodies[key] } }

    /// - Parameter body: The content; empty if the object is deleted, and `nil` if it is unknown.
    private func set(_ key: ObjectKey, _ body: [UInt8]?) {
        self.state.withLock {
            $0.bodies[key] = .some(body)
            $0.requests += 1
        }
    }

    /// Handles a failed request, which is acceptable only in tests that crash leaders.
    private func failed(_ what: String, _ error: AccessError?) {
        if self.mayFail, error?.classification != .unexpected { return }
        Issue.record("\(what): \(error.map { "\($0)" } ?? "no response")")
    }

    private func put(_ key: ObjectKey, _ body: [UInt8], _ machine: SimulatedNode) async {
        switch await self.testbed.client.put(key, body, through: machine) {
        case .success: self.set(key, body)
        case .failure(let error):
            self.failed("put \(key)", error)
            if error.classification != .notApplied { self.set(key, nil) }
        case nil:
            self.failed("put \(key)", nil)
            self.set(key, nil)
        }
    }

    private func putOnce(_ key: ObjectKey, _ body: [UInt8], _ machine: SimulatedNode) async {
        switch await self.testbed.client.put(key, body, .absent, through: machine) {
        case .success: self.set(key, body)
        case .failure(.preconditionFailed):
            Issue.record("\(key) conflicted with its own retry")
        case .failure(let error):
            self.failed("put \(key) once", error)
            if error.classification != .notApplied { self.set(key, nil) }
        case nil:
            self.failed("put \(key) once", nil)
            self.set(key, nil)
        }
    }

    private func get(_ key: ObjectKey, _ machine: SimulatedNode) async {
        let expected = self.known(key)
        let result = await self.testbed.client.get(key, through: machine)
        self.state.withLock { $0.requests += 1 }
        switch (result, expected) {
        case (.success(let object), .some(.some(let body))):
            let isSame = object.body == body
            #expect(isSame, "\(key) has the wrong content")
        case (.failure(.noSuchKey), .some(.some(let body))):
            #expect(body.isEmpty, "\(key) is missing")
        case (.success, .none): Issue.record("\(key) was never stored")
        case (.failure(.noSuchKey), _), (.success, _): break
        case (.failure(let error), _): self.failed("get \(key)", error)
        case (nil, _): self.failed("get \(key)", nil)
        }
    }

    private func delete(_ key: ObjectKey, _ machine: SimulatedNode) async {
        switch await self.testbed.client.delete(key, through: machine) {
        case .success: self.set(key, [])
        case .failure(let error):
            self.failed("delete \(key)", error)
            if error.classification != .notApplied { self.set(key, nil) }
        case nil:
            self.failed("delete \(key)", nil)
            self.set(key, nil)
        }
    }

    private func list(_ number: Int, _ machine: SimulatedNode) async {
        let before = self.state.withLock { $0.bodies }
        switch await self.testbed.client.list(through: machine) {
        case .success(let keys):
            let listed = Set(keys)
            for (key, body) in before where key.utf8.starts(with: "\(number)/".utf8) {
                guard let body else { continue }
                expectEqual(listed.contains(key), !body.isEmpty, "\(key) in a listing")
            }
        case .failure(let error): self.failed("list", error)
        case nil: self.failed("list", nil)
        }
    }

    private func upload(_ key: ObjectKey, _ body: [UInt8], _ machine: SimulatedNode) async {
        let client = self.testbed.client
        self.state.withLock { _ = $0.uploaded.insert(key) }
        guard case .success(let upload) = await client.openUpload(of: key, through: machine) else {
            return self.failed("open an upload of \(key)", .unavailable(""))
        }
        let half = body.count / 2
        for (place, part) in [body[..<half], body[half...]].enumerated() {
            guard let number = PartNumber(place + 1),
                case .success = await client.putPart(
                    number, of: upload, of: key, Array(part), through: machine)
            else { return self.failed("put a part of \(key)", .unavailable("")) }
        }
        let etag = ObjectETag("tag-2")
        guard let etag else { return }
        switch await client.completeUpload(upload, of: key, etag: etag, through: machine) {
        case .success: self.set(key, body)
        // An earlier attempt completed the upload, but its reply was lost.
        case .failure(.noSuchUpload) where self.mayFail: self.set(key, nil)
        case .failure(let error):
            self.failed("complete \(key)", error)
            self.set(key, nil)
        case nil:
            self.failed("complete \(key)", nil)
            self.set(key, nil)
        }
    }
}
