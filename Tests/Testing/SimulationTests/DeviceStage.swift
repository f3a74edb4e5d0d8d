import SimulatedAPI
import Catalog
import CatalogNames
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import Synchronization
import Testing

/// A user's devices, which speak WebDAV with the edges of a cluster.
final class DeviceStage: Sendable {
    typealias RequestHeaders = [(name: String, value: String)]

    static let files = "/remote.php/dav/files/ada"
    private static let maxTries = 200

    let stage: Stage
    private let token: String
    private let random: Mutex<SeededGenerator>
    /// The devices whose work hasn't ended.
    private let working = Mutex(0)

    /// Tells a story on a new cluster in which `ada` has signed in.
    static func tell(
        seed: UInt64, _ story: @escaping @Sendable (DeviceStage) async throws -> Void
    ) throws {
        let user = try #require(UserName("ada"))
        var settings = SimulatedClusterSettings()
        settings.buckets.append(user.drive)
        try Stage(seed: seed, settings).tell(within: .seconds(900)) { stage in
            try await story(DeviceStage(stage, token: try await stage.signIn(user), seed: seed))
        }
    }

    private init(_ stage: Stage, token: String, seed: UInt64) {
        self.stage = stage
        self.token = token
        self.random = Mutex(SeededGenerator(seed: seed))
    }

    func pick<Choices: Collection>(_ choices: Choices) throws -> Choices.Element {
        let place = self.random.withLock { Int.random(in: 0..<max(choices.count, 1), using: &$0) }
        return try #require(choices.dropFirst(place).first)
    }

    func pause(_ span: Duration) async throws {
        try await self.stage.simulator.loop.sleep(for: span)
    }

    // MARK: Requests

    /// Sends a request once. Nil if its outcome is unknown: no answer came, or the edge failed.
    ///
    /// - Parameter machine: nil: any that runs.
    func send(
        _ method: String, _ target: String, _ headers: RequestHeaders = [], body: [UInt8] = [],
        at machine: SimulatedNode? = nil
    ) async throws -> APIResponse? {
        let answer = await self.stage.ask(
            Method(method), target, body, headers: headers, token: self.token,
            at: try machine ?? self.pick(self.stage.cluster.running))
        // Only a cluster that is busy or lacks a leader may fail.
        guard let answer, answer.status != .unavailable else { return nil }
        try #require(answer.status.rawValue < 500, "\(method) \(target): \(answer.text)")
        return answer
    }

    /// Repeats a request until its outcome is known.
    @discardableResult
    func insist(
        _ method: String, _ target: String, _ headers: RequestHeaders = [], body: [UInt8] = [],
        at machine: SimulatedNode? = nil
    ) async throws -> APIResponse {
        for _ in 0..<Self.maxTries {
            if let answer = try await self.send(method, target, headers, body: body, at: machine) {
                return answer
            }
            try await self.pause(.milliseconds(50))
        }
        throw Stage.Timeout(reason: "\(method) \(target)")
    }

    /// The tags of a folder and of the items in it, by their URLs. Nil if the folder is gone.
    func list(_ folder: String) async throws -> [String: String]? {
        let answer = try await self.insist("PROPFIND", folder, [("Depth", "1")])
        if answer.status == .notFound { return nil }
        try #require(answer.status == .multiStatus, "\(folder): \(answer.text)")
        var tags: [String: String] = [:]
        for response in try XMLElement.read(answer.body).all("response") {
            let tag = response.first("propstat")?.first("prop")?.first("getetag")
            tags[try #require(response.first("href")).text] = try #require(tag).text
        }
        return tags
    }

    // MARK: Failures

    /// Runs the work of several devices at once. Meanwhile machines crash in the middle of requests, and
    /// start again. Every other one is the leader of the drive.
    func whileMachinesCrash(
        devices: Int, _ work: @escaping @Sendable (_ device: Int) async throws -> Void
    ) async throws {
        self.working.withLock { $0 = devices }
        try await withThrowingTaskGroup(of: Void.self) { group in
            for device in 0..<devices {
                group.addTask {
                    defer { self.working.withLock { $0 -= 1 } }
                    try await work(device)
                }
            }
            var crashes = 0
            while self.working.withLock({ $0 }) > 0 {
                try await self.pause(.milliseconds(try self.pick(5...300)))
                let leader = crashes.isMultiple(of: 2) ? try await self.leader() : nil
                let machine = try leader ?? self.pick(self.stage.cluster.running)
                machine.crash()
                crashes += 1
                try await self.pause(.milliseconds(try self.pick(50...500)))
                try await self.restart(machine)
            }
            try await group.waitForAll()
            #expect(crashes >= 3, "the work is too short to meet failures")
        }
    }

    func restart(_ machine: SimulatedNode) async throws {
        self.stage.cluster.restart(machine)
        try await self.stage.wait("\(machine.name) joins") { stage in
            stage.cluster.running.contains { $0 === machine }
        }
    }

    private func leader() async throws -> SimulatedNode? {
        let slot = try #require(UserName("ada")).slot
        guard let group = await self.stage.cluster.groupTable()?.group(owning: slot) else {
            return nil
        }
        return await self.stage.cluster.leader(of: group)
    }
}
