import Catalog
import CatalogNames
import ClusterClient
import Cryptography
import DriveAccess
import Formats
import HTTPSyntax
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Testing

/// Tests permissions while team memberships, grants and item locations change.
struct PermissionScenarioTests {
    @Test(arguments: [331, 332, 333, 334] as [UInt64])
    func `every edge enforces permissions while teams change, slots move and leaders crash`(
        seed: UInt64
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.buckets += PermissionFixture.names.compactMap { BucketName($0) }
        try Testbed(seed: seed, settings).run(within: .seconds(1_800)) { testbed in
            var random = SeededGenerator(seed: seed)
            let fixture = try await PermissionFixture(testbed)
            try await fixture.build()
            fixture.beginReading(seed)
            for step in 0..<60 {
                if step % 15 == 4 { try await fixture.moveSlot(&random) }
                var dead: SimulatedNode?
                if step % 10 == 7, let leader = try await fixture.leader(&random) {
                    leader.crash()
                    dead = leader
                }
                try await fixture.change(&random)
                try await fixture.expectAtEachEdge(&random)
                if let dead { testbed.cluster.restart(dead) }
            }
            let (seen, hidden) = await fixture.endReading()
            #expect(seen > 200 && hidden > 200, "\(seen) seen, \(hidden) hidden")
        }
    }

    @Test func `a long-running job sees changes to its user within a second`() throws {
        let (bob, crew) = (try #require(UserName("bob")), try #require(UserName("crew")))
        var settings = SimulatedClusterSettings()
        settings.buckets.append(bob.drive)
        try Testbed(seed: 335, settings).run { testbed in
            _ = try await testbed.signIn(bob)
            let group = try #require(try testbed.node(0).cluster.group(owning: bob.slot))
            let join = SetMembership(of: bob, in: crew, as: .editor)
            _ = try await testbed.submit(AnyCommand(join), in: group)
            var subject = Subject(bob)
            subject.teams = [Membership(.editor, in: crew)]
            let began = subject
            let live = try await testbed.retry {
                await $0.withAccess(on: testbed[1]) { access, _, _ throws(AccessError) in
                    LiveSubject(began, DriveAccess(access))
                }
            }
            /// Returns the user's teams as the job sees them, or `nil` if the job must stop.
            func teams() async throws -> [Membership]? {
                try await testbed.retry {
                    await $0.withAccess(on: testbed[1]) { _, _, deadline throws(AccessError) in
                        do throws(DriveError) {
                            return try await live.current(deadline: deadline).teams
                        } catch {
                            guard error == .refused(.forbidden) else {
                                throw .unavailable("\(error)")
                            }
                            return nil
                        }
                    }
                }
            }
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            #expect(try await teams() == subject.teams)
            let leave = SetMembership(of: bob, in: crew, as: nil)
            _ = try await testbed.submit(AnyCommand(leave), in: group)
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            #expect(try await teams() == [])
            var changes = UserChanges()
            changes.isDisabled = true
            _ = try await testbed.submit(AnyCommand(ChangeUser(bob, changes)), in: group)
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            #expect(try await teams() == nil)
        }
    }
}

/// Two drives, two teams and three users. All requests go through the files API.
private final class PermissionFixture: Sendable {
    static let names = ["ada", "bob", "cat", "crew", "band"]
    private static let guests = ["bob", "cat"]
    private static let teams = ["crew", "band"]
    /// How long an edge caches team memberships.
    private static let cacheLifetime: Duration = .seconds(1)

    /// A state that may have been current during a period. Two periods overlap while a change is in
    /// flight.
    private struct Period: Sendable {
        var model: PermissionModel
        let began: Instant
        var ended: Instant?
    }

    private struct State: Sendable {
        var periods: [Period] = []
        var seen = 0
        var hidden = 0
        var isFinished = false
    }

    private let testbed: Testbed
    private let state = Mutex(State())
    private let tasks = Mutex<[SpawnedTask]>([])
    private let tokens: [String: String]

    init(_ testbed: Testbed) async throws {
        self.testbed = testbed
        var tokens: [String: String] = [:]
        for name in ["ada"] + Self.guests {
            tokens[name] = try await testbed.signIn(try #require(UserName(name)))
        }
        self.tokens = tokens
    }

    private var now: Instant { self.testbed.simulator.now }

    private func pause(_ span: Duration) async throws {
        try await self.testbed.simulator.loop.sleep(for: span)
    }

    // MARK: Faults

    private func group(of name: String) async throws -> GroupID? {
        let slot = try #require(BucketName(name)).slot
        return await self.testbed.cluster.groupTable()?.group(owning: slot)
    }

    func leader(_ random: inout SeededGenerator) async throws -> SimulatedNode? {
        let name = try #require(Self.names.randomElement(using: &random))
        guard let group = try await self.group(of: name) else { return nil }
        return await self.testbed.cluster.leader(of: group)
    }

    /// Starts moving the slot of a user or team to another group, without waiting for it.
    func moveSlot(_ random: inout SeededGenerator) async throws {
        let slot = try #require(BucketName(Self.names.randomElement(using: &random) ?? "")).slot
        guard let table = await self.testbed.cluster.groupTable() else { return }
        let others = table.groups.map(\.id).filter {
            $0 != .system && $0 != table.group(owning: slot)
        }
        guard let group = others.randomElement(using: &random) else { return }
        _ = await self.testbed.cluster.moveSlots(SlotRange(first: slot, last: slot), to: group)
    }

    // MARK: Requests

    /// Sends one request. Returns `nil` if its outcome is unknown.
    private func send(
        _ method: HTTPSyntax.Method, _ path: String, _ document: JSONValue? = nil,
        by user: String = "ada", at machine: SimulatedNode
    ) async -> APIResponse? {
        let response = await self.testbed.send(
            method, "/v1/\(path)", document?.bytes ?? [], token: self.tokens[user] ?? "",
            at: machine)
        return response.flatMap { $0.status.rawValue < 500 ? $0 : nil }
    }

    /// Makes a change as the owner, and retries while its outcome is unknown.
    ///
    /// - Parameter settled: The statuses with which a retry reports that the change was already
    ///   made.
    private func perform(
        _ method: HTTPSyntax.Method, _ path: String, _ document: JSONValue? = nil,
        settled: [Status] = []
    ) async throws -> JSONValue? {
        for attempt in 0..<20 {
            let machines = self.testbed.cluster.running
            let machine = machines[attempt % machines.count]
            if let response = await self.send(method, path, document, at: machine) {
                let isDone = response.status.rawValue < 300
                try #require(
                    isDone || attempt > 0 && settled.contains(response.status),
                    "\(method) \(path): \(response.status) \(response.document as Any)")
                return response.document
            }
            // A request still in flight must not take effect after the next change.
            try await self.pause(.seconds(40))
        }
        throw Testbed.Timeout(reason: "\(method) \(path)")
    }

    // MARK: Changes

    /// Creates the teams, drives, folders and files.
    func build() async throws {
        var model = PermissionModel()
        for team in Self.teams {
            _ = try await self.perform(
                .post, "teams", ["name": .text(team)], settled: [.conflict])
            model.teamDrives[team] = team
        }
        // Ada owns one drive and manages the other.
        _ = try await self.perform(.put, "teams/crew/members/ada", ["role": "manager"])
        try await self.pause(Self.cacheLifetime)
        for drive in ["ada", "crew"] {
            let root = "\(drive):\(ItemNumber.root)"
            model.nodes[root] = PermissionModel.Node(folder: nil, drive: drive, isFolder: true)
            var folders = [root]
            for number in 0..<9 {
                let folder = folders[number % folders.count]
                let isFolder = number % 3 != 2
                let document: JSONValue = ["parent_id": .text(folder), "name": .text("n\(number)")]
                let made =
                    isFolder
                    ? try await self.perform(.post, "folders", document)
                    : try await self.perform(.put, "content/\(folder)/n\(number)", document)
                let id = try #require(made?["id"]?.text)
                model.nodes[id] = PermissionModel.Node(
                    folder: folder, drive: drive, isFolder: isFolder)
                if isFolder { folders.append(id) }
            }
        }
        let first = Period(model: model, began: self.now)
        self.state.withLock { $0.periods = [first] }
    }

    private var model: PermissionModel {
        get throws {
            let last = self.state.withLock { $0.periods.last?.model }
            return try #require(last)
        }
    }

    /// Makes one random change, in both the cluster and the model.
    func change(_ random: inout SeededGenerator) async throws {
        var next = try self.model
        let call = try #require(Self.draw(&next, &random))
        let (model, began) = (next, self.now)
        self.state.withLock { $0.periods.append(Period(model: model, began: began)) }
        _ = try await self.perform(
            call.method, call.path, call.document, settled: [.notFound, .conflict])
        let ended = self.now
        self.state.withLock { state in
            state.periods[state.periods.count - 2].ended = ended
            state.periods.removeAll { $0.ended.map { $0 < ended - .seconds(100) } ?? false }
        }
    }

    private struct Call {
        let method: HTTPSyntax.Method
        let path: String
        var document: JSONValue?
    }

    private static func draw(
        _ model: inout PermissionModel, _ random: inout SeededGenerator
    ) -> Call? {
        while true {
            let call =
                switch Int.random(in: 0..<12, using: &random) {
                case ..<4: self.changeTeam(&model, &random)
                case ..<8: self.changeGrant(&model, &random)
                case ..<10: self.move(&model, &random)
                default: self.deleteOrRestore(&model, &random)
                }
            if let call { return call }
        }
    }

    private static func changeTeam(
        _ model: inout PermissionModel, _ random: inout SeededGenerator
    ) -> Call? {
        guard let guest = self.guests.randomElement(using: &random),
            let team = self.teams.randomElement(using: &random)
        else { return nil }
        let path = "teams/\(team)/members/\(guest)"
        if model.teams[guest]?[team] != nil {
            model.teams[guest]?[team] = nil
            return Call(method: .delete, path: path)
        }
        let role: DriveRole = Bool.random(using: &random) ? .viewer : .editor
        model.teams[guest, default: [:]][team] = role
        return Call(method: .put, path: path, document: ["role": .text("\(role)")])
    }

    private static func changeGrant(
        _ model: inout PermissionModel, _ random: inout SeededGenerator
    ) -> Call? {
        let known = model.grants.keys.sorted { ($0.item, $0.recipient) < ($1.item, $1.recipient) }
        if known.count > 5 || Bool.random(using: &random),
            let grant = known.randomElement(using: &random)
        {
            model.grants[grant] = nil
            return Call(method: .delete, path: "files/\(grant.item)/grants/\(grant.recipient)")
        }
        let items = model.ids { _ in true }.filter(model.isPresent)
        guard let item = items.randomElement(using: &random),
            let recipient = (self.guests + self.teams).randomElement(using: &random),
            let drive = model.nodes[item]?.drive, model.teamDrives[drive] != recipient,
            let role = DriveRole.allCases.randomElement(using: &random)
        else { return nil }
        model.grants[PermissionModel.Grant(item: item, recipient: recipient)] = role
        return Call(
            method: .post, path: "files/\(item)/grants",
            document: ["username": .text(recipient), "role": .text("\(role)")])
    }

    private static func move(
        _ model: inout PermissionModel, _ random: inout SeededGenerator
    ) -> Call? {
        let items = model.ids { $0.folder != nil }.filter(model.isPresent)
        guard let item = items.randomElement(using: &random), let node = model.nodes[item],
            let folder = model.ids(where: { $0.isFolder && $0.drive == node.drive })
                .filter({ model.isPresent($0) && !model.ancestors(from: $0).contains(item) })
                .randomElement(using: &random), folder != node.folder
        else { return nil }
        model.nodes[item]?.folder = folder
        let name = item.replacing(":", with: "-")
        return Call(
            method: .patch, path: "files/\(item)",
            document: ["parent_id": .text(folder), "name": .text(name)])
    }

    private static func deleteOrRestore(
        _ model: inout PermissionModel, _ random: inout SeededGenerator
    ) -> Call? {
        let deleted = model.ids { node in
            node.isDeleted && node.folder.map { model.isPresent($0) } ?? false
        }
        if let item = deleted.randomElement(using: &random) {
            model.nodes[item]?.isDeleted = false
            return Call(method: .post, path: "trash/\(item)/restore")
        }
        let items = model.ids { $0.folder != nil }.filter(model.isPresent)
        guard let item = items.randomElement(using: &random) else { return nil }
        model.delete(item, known: self.guests + self.teams)
        return Call(method: .delete, path: "files/\(item)")
    }

    // MARK: Reads

    /// Starts guests that read continuously until `endReading`.
    func beginReading(_ seed: UInt64) {
        for (number, guest) in (Self.guests + Self.guests).enumerated() {
            let task = self.testbed.simulator.loop.spawn {
                var random = SeededGenerator(seed: seed << 8 + UInt64(number))
                do {
                    while !self.state.withLock({ $0.isFinished }) {
                        try await self.pause(
                            .milliseconds(Int.random(in: 20...500, using: &random)))
                        guard
                            let machine = self.testbed.cluster.running.randomElement(using: &random)
                        else { continue }
                        try await self.read(as: guest, at: machine, &random)
                    }
                } catch { Issue.record(error) }
            }
            self.tasks.withLock { $0.append(task) }
        }
    }

    func endReading() async -> (seen: Int, hidden: Int) {
        self.state.withLock { $0.isFinished = true }
        for task in self.tasks.withLock({ $0 }) { await task.finished() }
        return self.state.withLock { ($0.seen, $0.hidden) }
    }

    /// Checks that every edge reflects a change after one second.
    func expectAtEachEdge(_ random: inout SeededGenerator) async throws {
        try await self.pause(Self.cacheLifetime)
        for machine in self.testbed.cluster.running {
            for guest in Self.guests { try await self.read(as: guest, at: machine, &random) }
        }
    }

    /// Reads a random item. The response must match a state that was current during the request,
    /// with team memberships at most a second older.
    private func read(
        as guest: String, at machine: SimulatedNode, _ random: inout SeededGenerator
    ) async throws {
        let item = try #require(try self.model.ids { _ in true }.randomElement(using: &random))
        let began = self.now
        guard let response = await self.send(.get, "files/\(item)", by: guest, at: machine) else {
            return
        }
        let role = DriveRole.allCases.first { "\($0)" == response.document?["role"]?.text }
        try #require(
            response.status == (role == nil ? .notFound : .ok), "\(response.status) for \(item)")
        let (trees, memberships) = self.state.withLock { state in
            if role == nil { state.hidden += 1 } else { state.seen += 1 }
            func models(since time: Instant) -> [PermissionModel] {
                state.periods.filter { $0.ended.map { $0 >= time } ?? true }.map(\.model)
            }
            return (
                models(since: began),
                models(since: began - Self.cacheLifetime).map { $0.teams[guest] ?? [:] }
            )
        }
        var possible = trees.flatMap { tree in
            memberships.map { tree.role(of: guest, in: $0, on: item) }
        }
        // Items in the trash may be hidden.
        if trees.contains(where: { !$0.isPresent(item) }) { possible.append(nil) }
        #expect(
            possible.contains(role),
            "\(guest) at \(machine.name): \(item) \(role as Any) at \(began), not \(possible)")
    }
}
