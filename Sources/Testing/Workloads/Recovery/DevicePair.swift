import APITesting
import FileClient
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import SyncAgent
import Telemetry

/// Two devices that sync one drive. Whatever a user saved and didn't overwrite must end up in both
/// folders, under any name. The local trash doesn't count.
final class DevicePair {
    static let owner = "ben"
    private static let folder = "/synced"

    let laptop: SimulatedNode
    let desktop: SimulatedNode
    private let user: APIClient
    private var agents: [SyncAgent] = []
    private var required: [[UInt8]] = []

    private var simulator: Simulator { self.user.cluster.simulator }

    init(_ cluster: SimulatedCluster) async throws {
        self.user = try await APIClient.create(Self.owner, in: cluster)
        self.laptop = cluster.simulator.makeNode("laptop", host: "10.0.2.1", loops: 1)
        self.desktop = cluster.simulator.makeNode("desktop", host: "10.0.2.2", loops: 1)
        let edges = cluster.machines.map { EdgeAddress(SimulatedClient.edge(of: $0)) }
        let session = FileClientOptions(edges: edges, .session(Redacted(self.user.token)))
        for device in [self.laptop, self.desktop] {
            try device.openFolder("/").createFolder(Array(Self.folder.utf8.dropFirst()))
            try device.openFolder(Self.folder).createFolder(Array(".holdfast".utf8))
            let (process, loop) = (device.environment, device.environment.loops[0])
            var options = SyncOptions(folder: Self.folder, remotePath: Self.owner)
            options.log = { cluster.simulator.note(device.name, "agent: \($0)") }
            let agent = SyncAgent(
                process, loop: loop, client: FileClient(process, loop: loop, options: session),
                stores: SimulatedStoreFactory(device), options: options)
            self.agents.append(agent)
            loop.spawn { await agent.run() }
        }
        try await self.save("notes", on: self.laptop)
        try await self.verify()
    }

    /// Saves a new file several times, and edits one that both devices have.
    func work(on device: SimulatedNode, creating name: String, saves: Int) async throws {
        for _ in 0..<saves { try await self.save(name, on: device) }
        try await self.save("notes", on: device)
    }

    /// Writes a file, and waits until the agent has uploaded it.
    private func save(_ name: String, on device: SimulatedNode) async throws {
        // All files have one size, so that the drive's totals reveal no difference.
        let text = "\(name) of the \(device.name) at \(self.simulator.now.nanoseconds)"
        let bytes = Array(text.utf8) + repeatElement(UInt8(ascii: " "), count: 40 - text.count)
        let old = try device.files(in: Self.folder)[name]
        self.required = self.required.filter { $0 != old } + [bytes]
        let file = try device.openFolder(Self.folder).open(Array(name.utf8), .openOrCreate)
        try file.truncate(to: 0)
        try file.write(bytes, at: 0)
        file.close()
        try await self.simulator.expect("the upload of \(name); \(self.states)") {
            // It may have become a conflict copy.
            if try device.files(in: Self.folder)[name] != bytes { return true }
            let (path, edge) = ("/v1/content/\(Self.owner)/\(name)", self.user.cluster.machines[0])
            return await self.user.send("GET", path, through: edge)?.body == bytes
        }
    }

    private var states: String { "the agents are \(self.agents.map { "\($0.status.state)" })" }

    /// Checks that the devices still sync, and have lost nothing.
    func verify() async throws {
        try await self.save("probe", on: self.desktop)
        var missing: [String] = []
        try await self.simulator.expect("equal folders with \(missing); \(self.states)") {
            let files = try self.laptop.files(in: Self.folder)
            missing = self.required.filter { !files.values.contains($0) }
                .map { String(decoding: $0, as: UTF8.self) }
            return try self.desktop.files(in: Self.folder) == files && missing.isEmpty
                && self.agents.allSatisfy { $0.status.state == .upToDate }
        }
    }
}

extension SimulatedNode {
    /// Returns the contents of the files directly in a folder, by name.
    func files(in path: String) throws -> [String: [UInt8]] {
        let folder = try self.openFolder(path)
        var files: [String: [UInt8]] = [:]
        for entry in try folder.list([]) where entry.status.kind == .file {
            let file = try folder.open(entry.name, .read)
            defer { file.close() }
            let name = String(decoding: entry.name, as: UTF8.self)
            files[name] = try file.read(Int(file.sizeBytes()), at: 0)
        }
        return files
    }
}
