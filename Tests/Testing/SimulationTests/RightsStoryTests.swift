import SimulatedAPI
import Catalog
import CatalogNames
import ClusterClient
import Cryptography
import Formats
import DriveAccess
import HTTPSyntax
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation
import Synchronization
import Testing

/// Rights of users and teams while everything changes: who is in which team, what is shared, and where it is.
struct RightsStoryTests {
    @Test(arguments: [331, 332, 333, 334] as [UInt64])
    func `no edge shows what nobody may see, whoever joins, leaves, moves or dies meanwhile`(
        seed: UInt64
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.buckets += RightsStage.names.compactMap { BucketName($0) }
        try Stage(seed: seed, settings).tell(within: .seconds(1_800)) { stage in
            var random = SeededGenerator(seed: seed)
            let rights = try await RightsStage(stage)
            try await rights.build()
            rights.beginReading(seed)
            for step in 0..<60 {
                if step % 15 == 4 { try await rights.moveSlot(&random) }
                var dead: SimulatedNode?
                if step % 10 == 7, let leader = try await rights.leader(&random) {
                    leader.crash()
                    dead = leader
                }
                try await rights.change(&random)
                try await rights.expectAtEachEdge(&random)
                if let dead { stage.cluster.restart(dead) }
            }
            let (seen, hidden) = await rights.endReading()
            #expect(seen > 200 && hidden > 200, "\(seen) seen, \(hidden) hidden")
        }
    }

    @Test func `work that goes on for long follows its user within a second`() throws {
        let (bob, crew) = (try #require(UserName("bob")), try #require(UserName("crew")))
        var settings = SimulatedClusterSettings()
        settings.buckets.append(bob.drive)
        try Stage(seed: 335, settings).tell { stage in
            _ = try await stage.signIn(bob)
            let group = try #require(try stage.node(0).cluster.group(owning: bob.slot))
            let join = SetMembership(of: bob, in: crew, as: .editor)
            _ = try await stage.decide(AnyCommand(join), in: group)
            var subject = Subject(bob)
            subject.teams = [Membership(.editor, in: crew)]
            let began = subject
            let live = try await stage.succeed {
                await $0.ask(stage[1]) { access, _, _ throws(AccessError) in
                    LiveSubject(began, DriveAccess(access))
                }
            }
            /// The user's teams as the work knows them; nil: it must end.
            func teams() async throws -> [Membership]? {
                try await stage.succeed {
                    await $0.ask(stage[1]) { _, _, deadline throws(AccessError) in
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
            try await stage.simulator.loop.sleep(for: .seconds(1))
            #expect(try await teams() == subject.teams)
            let leave = SetMembership(of: bob, in: crew, as: nil)
            _ = try await stage.decide(AnyCommand(leave), in: group)
            try await stage.simulator.loop.sleep(for: .seconds(1))
            #expect(try await teams() == [])
            var changes = UserChanges()
            changes.isDisabled = true
            _ = try await stage.decide(AnyCommand(ChangeUser(bob, changes)), in: group)
            try await stage.simulator.loop.sleep(for: .seconds(1))
            #expect(try await teams() == nil)
        }
    }
}

/// Two drives, two teams and three users. All requests go through the doors of edges.
private final class RightsStage: Sendable {
    static let names = ["ada", "bob", "cat", "crew", "band"]
    private static let guests = ["bob", "cat"]
    private static let teams = ["crew", "band"]
    /// How long an edge remembers who is in which team.
    private static let memory: Duration = .seconds(1)

    /// What may have been true from one time to another. While a change is on its way, there are two.
    private struct Period: Sendable {
        var model: RightsModel
        let began: Instant
        var ended: Instant?
    }

    private struct State: Sendable {
        var periods: [Period] = []
        var seen = 0
        var hidden = 0
        var isFinished = false
    }

    private let stage: Stage
    private let state = Mutex(State())
    private let tasks = Mutex<[SpawnedTask]>([])
    private let tokens: [String: String]

    init(_ stage: Stage) async throws {
        self.stage = stage
        var tokens: [String: String] = [:]
        for name in ["ada"] + Self.guests {
            tokens[name] = try await stage.signIn(try #require(UserName(name)))
        }
        self.tokens = tokens
    }

    private var now: Instant { self.stage.simulator.now }

    private func pause(_ span: Duration) async throws {
        try await self.stage.simulator.loop.sleep(for: span)
    }

    // MARK: What the cluster has to bear

    private func group(of name: String) async throws -> GroupID? {
        let slot = try #require(BucketName(name)).slot
        return await self.stage.cluster.groupTable()?.group(owning: slot)
    }

    func leader(_ random: inout SeededGenerator) async throws -> SimulatedNode? {
        let name = try #require(Self.names.randomElement(using: &random))
        guard let group = try await self.group(of: name) else { return nil }
        return await self.stage.cluster.leader(of: group)
    }

    /// Has another group take over a drive, a user or a team. Nobody waits for the end.
    func moveSlot(_ random: inout SeededGenerator) async throws {
        let slot = try #require(BucketName(Self.names.randomElement(using: &random) ?? "")).slot
        guard let table = await self.stage.cluster.groupTable() else { return }
        let others = table.groups.map(\.id).filter {
            $0 != .system && $0 != table.group(owning: slot)
        }
        guard let group = others.randomElement(using: &random) else { return }
        _ = await self.stage.cluster.moveSlots(SlotRange(first: slot, last: slot), to: group)
    }

    // MARK: Requests

    /// Sends one request. Nil: nobody knows what became of it.
    private func ask(
        _ method: HTTPSyntax.Method, _ path: String, _ document: JSONValue? = nil,
        by user: String = "ada", at machine: SimulatedNode
    ) async -> APIResponse? {
        let answer = await self.stage.ask(
            method, "/v1/\(path)", document?.bytes ?? [], token: self.tokens[user] ?? "",
            at: machine)
        return answer.flatMap { $0.status.rawValue < 500 ? $0 : nil }
    }

    /// Has the owner change something, again if nobody knows whether it was done.
    ///
    /// - Parameter settled: what a repetition says of a change that was done before.
    private func carryOut(
        _ method: HTTPSyntax.Method, _ path: String, _ document: JSONValue? = nil,
        settled: [Status] = []
    ) async throws -> JSONValue? {
        for attempt in 0..<20 {
            let machines = self.stage.cluster.running
            let machine = machines[attempt % machines.count]
            if let answer = await self.ask(method, path, document, at: machine) {
                let isDone = answer.status.rawValue < 300
                try #require(
                    isDone || attempt > 0 && settled.contains(answer.status),
                    "\(method) \(path): \(answer.status) \(answer.document as Any)")
                return answer.document
            }
            // What is still on its way must not come after the next change.
            try await self.pause(.seconds(40))
        }
        throw Stage.Timeout(reason: "\(method) \(path)")
    }

    // MARK: Changes

    /// Makes teams, drives, folders and files.
    func build() async throws {
        var model = RightsModel()
        for team in Self.teams {
            _ = try await self.carryOut(
                .post, "teams", ["name": .text(team)], settled: [.conflict])
            model.teamDrives[team] = team
        }
        // The owner of the one drive manages the other.
        _ = try await self.carryOut(.put, "teams/crew/members/ada", ["role": "manager"])
        try await self.pause(Self.memory)
        for drive in ["ada", "crew"] {
            let root = "\(drive):\(ItemNumber.root)"
            model.nodes[root] = RightsModel.Node(folder: nil, drive: drive, isFolder: true)
            var folders = [root]
            for number in 0..<9 {
                let folder = folders[number % folders.count]
                let isFolder = number % 3 != 2
                let document: JSONValue = ["parent_id": .text(folder), "name": .text("n\(number)")]
                let made =
                    isFolder
                    ? try await self.carryOut(.post, "folders", document)
                    : try await self.carryOut(.put, "content/\(folder)/n\(number)", document)
                let id = try #require(made?["id"]?.text)
                model.nodes[id] = RightsModel.Node(folder: folder, drive: drive, isFolder: isFolder)
                if isFolder { folders.append(id) }
            }
        }
        let first = Period(model: model, began: self.now)
        self.state.withLock { $0.periods = [first] }
    }

    private var model: RightsModel {
        get throws {
            let last = self.state.withLock { $0.periods.last?.model }
            return try #require(last)
        }
    }

    /// Changes one thing, and the model with it.
    func change(_ random: inout SeededGenerator) async throws {
        var next = try self.model
        let call = try #require(Self.draw(&next, &random))
        let (model, began) = (next, self.now)
        self.state.withLock { $0.periods.append(Period(model: model, began: began)) }
        _ = try await self.carryOut(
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
        _ model: inout RightsModel, _ random: inout SeededGenerator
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
        _ model: inout RightsModel, _ random: inout SeededGenerator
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
        _ model: inout RightsModel, _ random: inout SeededGenerator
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
        model.grants[RightsModel.Grant(item: item, recipient: recipient)] = role
        return Call(
            method: .post, path: "files/\(item)/grants",
            document: ["username": .text(recipient), "role": .text("\(role)")])
    }

    private static func move(
        _ model: inout RightsModel, _ random: inout SeededGenerator
    ) -> Call? {
        let items = model.ids { $0.folder != nil }.filter(model.isPresent)
        guard let item = items.randomElement(using: &random), let node = model.nodes[item],
            let folder = model.ids(where: { $0.isFolder && $0.drive == node.drive })
                .filter({ model.isPresent($0) && !model.line(from: $0).contains(item) })
                .randomElement(using: &random), folder != node.folder
        else { return nil }
        model.nodes[item]?.folder = folder
        let name = item.replacing(":", with: "-")
        return Call(
            method: .patch, path: "files/\(item)",
            document: ["parent_id": .text(folder), "name": .text(name)])
    }

    private static func deleteOrRestore(
        _ model: inout RightsModel, _ random: inout SeededGenerator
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

    /// Has guests read all the time, until `endReading`.
    func beginReading(_ seed: UInt64) {
        for (number, guest) in (Self.guests + Self.guests).enumerated() {
            let task = self.stage.simulator.loop.spawn {
                var random = SeededGenerator(seed: seed << 8 + UInt64(number))
                do {
                    while !self.state.withLock({ $0.isFinished }) {
                        try await self.pause(
                            .milliseconds(Int.random(in: 20...500, using: &random)))
                        guard
                            let machine = self.stage.cluster.running.randomElement(using: &random)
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

    /// A second after a change every edge follows it.
    func expectAtEachEdge(_ random: inout SeededGenerator) async throws {
        try await self.pause(Self.memory)
        for machine in self.stage.cluster.running {
            for guest in Self.guests { try await self.read(as: guest, at: machine, &random) }
        }
    }

    /// Asks for a random item. The answer must fit what was true meanwhile, and who was in which team at most a
    /// second before.
    private func read(
        as guest: String, at machine: SimulatedNode, _ random: inout SeededGenerator
    ) async throws {
        let item = try #require(try self.model.ids { _ in true }.randomElement(using: &random))
        let began = self.now
        guard let answer = await self.ask(.get, "files/\(item)", by: guest, at: machine) else {
            return
        }
        let role = DriveRole.allCases.first { "\($0)" == answer.document?["role"]?.text }
        try #require(
            answer.status == (role == nil ? .notFound : .ok), "\(answer.status) for \(item)")
        let (trees, memberships) = self.state.withLock { state in
            if role == nil { state.hidden += 1 } else { state.seen += 1 }
            func models(since time: Instant) -> [RightsModel] {
                state.periods.filter { $0.ended.map { $0 >= time } ?? true }.map(\.model)
            }
            return (
                models(since: began),
                models(since: began - Self.memory).map { $0.teams[guest] ?? [:] }
            )
        }
        var possible = trees.flatMap { tree in
            memberships.map { tree.role(of: guest, in: $0, on: item) }
        }
        // What is in the trash may be hidden.
        if trees.contains(where: { !$0.isPresent(item) }) { possible.append(nil) }
        #expect(
            possible.contains(role),
            "\(guest) at \(machine.name): \(item) \(role as Any) at \(began), not \(possible)")
    }
}
