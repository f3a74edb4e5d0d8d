import APITesting
import Catalog
import FileClient
import Formats
import IORuntime
import MetaNode
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation
import StoreNode
import SyncAgent
import SyncPlan
import Telemetry
import Testing
import Workloads

/// A laptop that syncs a drive while a test changes the drive through the API.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class SyncStory: @unchecked Sendable {
    let laptop: SimulatedNode
    var options = SyncOptions(folder: "/synced", remotePath: "ada")
    let ada: APIClient
    /// Who is signed in on the laptop, if it isn't Ada.
    var user: APIClient?
    /// The questions that the last pass has shown.
    var questions: [SyncStatus.Question] = []

    static func run(
        allowsSlowUploads: Bool = false,
        _ body: @escaping @Sendable (SyncStory) async throws -> Void
    ) throws {
        let simulator = Simulator(seed: 1)
        defer { simulator.discard() }
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 1
        if allowsSlowUploads {
            // The simulator's defaults expire an upload within seconds.
            (settings.access, settings.sweep, settings.maintenance) = (.init(), .init(), .init())
        }
        settings.buckets = try ["ada", "ben"].map { try #require(BucketName($0)) }
        let cluster = try SimulatedCluster(simulator, settings)
        cluster.start()
        simulator.spawn("story", on: cluster.clientMachine.environment.simulatedLoops[0]) {
            do {
                try #require(await cluster.awaitJoin(cluster.machines, within: .seconds(60)))
                try await body(SyncStory(APIClient.create("ada", in: cluster)))
            } catch { Issue.record(error) }
        }
        #expect(simulator.run(for: .seconds(3_600), steps: 5_000_000).ending == .finished)
    }

    /// Returns a second laptop, which boots from an image of this one's disk.
    func clone() throws -> SyncStory {
        let clone = try SyncStory(self.ada, name: "clone", host: "10.0.2.2")
        clone.options = self.options
        clone.laptop.restoreDisk(self.laptop.snapshotDisk())
        clone.laptop.restart()
        return clone
    }

    private init(_ ada: APIClient, name: String = "laptop", host: String = "10.0.2.1") throws {
        self.ada = ada
        self.laptop = ada.cluster.simulator.makeNode(name, host: host, loops: 1)
        let root = try self.laptop.openFolder("/")
        for path in ["synced", "synced/.holdfast"] { try root.createFolder(Array(path.utf8)) }
    }

    var simulator: Simulator { self.ada.cluster.simulator }
    var tree: SimulatedFolderTree { get throws { try self.laptop.openFolder("/synced") } }
    var trash: LocalTrash { get throws { try LocalTrash(self.tree, self.laptop.environment) } }

    /// The trash as `PATH: TEXT`, oldest first.
    var trashed: [String] {
        get throws {
            try self.trash.oldestFirst.map {
                "\($0.record.path): \(try self.read(".holdfast/trash/\($0.id)"))"
            }
        }
    }

    /// Makes a pass in a new agent. Returns its problems as `PATH: CODE`, or `nil` if it failed.
    ///
    /// - Parameters:
    ///   - confirms: Whether to confirm the last pass's questions, except about uploads.
    ///   - restores: Whether to undo the deletions that it has asked about.
    @discardableResult
    func sync(
        confirms: Bool = false, restores: Bool = false, uploads path: String? = nil,
        comparesContents: Bool = false
    ) async -> [String]? {
        let status = await self.ada.cluster.run(on: self.laptop, timeout: .seconds(20)) {
            let (agent, client) = self.makeAgent()
            defer { client.close() }
            for question in self.questions where question.kind != .upload {
                if confirms { agent.answer(question.id, .confirm) }
                if restores, question.kind == .deletions { agent.answer(question.id, .restore) }
            }
            if let path { agent.confirmUpload(path) }
            if comparesContents { agent.verify(contents: true) }
            return await agent.runOnce()
        }
        guard let status, [.upToDate, .incomplete].contains(status.state) else { return nil }
        self.questions = status.questions
        let hidden = status.notices.filter { $0.code.hasBytePrefix("hidden-") }
        return (status.problems + hidden).map { "\($0.path): \($0.code)" }
    }

    /// Starts an agent that runs until the story ends.
    func startAgent() -> SyncAgent {
        let (agent, _) = self.makeAgent()
        self.laptop.environment.loops[0].spawn { await agent.run() }
        return agent
    }

    private func makeAgent() -> (SyncAgent, FileClient) {
        let edge = EdgeAddress(SimulatedClient.edge(of: self.ada.cluster.machines[0]))
        let token = (self.user ?? self.ada).token
        let login = FileClientOptions(edges: [edge], .session(Redacted(token)))
        let process = self.laptop.environment
        let client = FileClient(process, loop: process.loops[0], options: login)
        let agent = SyncAgent(
            process, loop: process.loops[0], client: client,
            stores: SimulatedStoreFactory(self.laptop), options: self.options)
        return (agent, client)
    }

    func pause(_ span: Duration) async throws {
        try await self.ada.cluster.clientMachine.environment.loops[0].sleep(for: span)
    }

    func wait(
        at location: SourceLocation = #_sourceLocation, until isDone: () async throws -> Bool
    ) async throws {
        let end = self.simulator.now + .seconds(30)
        while try await !isDone() {
            try #require(self.simulator.now < end, sourceLocation: location)
            try await self.pause(.milliseconds(100))
        }
    }

    func addEditor(of path: String) async throws -> APIClient {
        let ben = try await APIClient.create("ben", in: self.ada.cluster)
        let grant = #"{"username": "ben", "role": "editor"}"#
        try await self.send("POST", self.file(path) + "/grants", grant)
        return ben
    }

    func remoteText(_ path: String) async -> String? {
        let edge = self.ada.cluster.machines[0]
        return await self.ada.send("GET", "/v1/content/ada/\(path)", through: edge)?.text
    }

    func put(_ path: String, _ text: String) async throws {
        try await self.send("PUT", "content/ada/\(path)?parents=true", text)
    }

    /// Returns the API's path of an item.
    func file(_ path: String) async throws -> String {
        "files/"
            + (try #require(await self.send("GET", "files?path=ada/\(path)").document?["id"]?.text))
    }

    func move(_ from: String, to: String) async throws {
        try await self.send("PATCH", self.file(from), #"{"path": "ada/\#(to)", "parents": true}"#)
    }

    @discardableResult
    func send(_ method: String, _ path: String, _ body: String = "", as user: APIClient? = nil)
        async throws
        -> APIResponse
    {
        let sent = await (user ?? self.ada).send(
            method, "/v1/\(path)", headers: [("Content-Type", "application/json")],
            body: Array(body.utf8), through: self.ada.cluster.machines[0])
        let response = try #require(sent)
        try #require(response.isSuccess, "\(response.text)")
        return response
    }

    func write(_ path: String, _ text: String) throws {
        let file = try self.tree.open(Array(path.utf8), .openOrCreate)
        defer { file.close() }
        try file.write(Array(text.utf8), at: 0)
        try self.tree.sync([Array(path.utf8)])
    }

    func rename(_ from: String, to: String) throws {
        try self.tree.rename(Array(from.utf8), to: Array(to.utf8))
    }

    func remove(_ path: String) throws { try self.tree.remove(Array(path.utf8)) }

    func read(_ path: String) throws -> String {
        let file = try self.tree.open(Array(path.utf8), .read)
        defer { file.close() }
        return String(decoding: try file.read(Int(file.sizeBytes()), at: 0), as: UTF8.self)
    }
}

extension SyncAgent {
    /// Answers the questions that the status shows, or only those of one share.
    func answerAll(_ answer: Question.Answer, in share: String? = nil) {
        for question in self.status.questions where question.path == share ?? question.path {
            self.answer(question.id, answer)
        }
    }
}
