import Catalog
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Testing

/// A user's devices, which send WebDAV requests to the edges of a cluster.
final class DeviceFixture: Sendable {
    typealias RequestHeaders = [(name: String, value: String)]

    static let files = "/remote.php/dav/files/ada"
    private static let maxAttempts = 200

    let testbed: Testbed
    private let token: String
    private let random: Mutex<SeededGenerator>
    /// The number of devices that are still working.
    private let working = Mutex(0)

    /// Runs a scenario on a new cluster in which `ada` is signed in.
    static func run(
        seed: UInt64, _ scenario: @escaping @Sendable (DeviceFixture) async throws -> Void
    ) throws {
        let user = try #require(UserName("ada"))
        var settings = SimulatedClusterSettings()
        settings.buckets.append(user.drive)
        try Testbed(seed: seed, settings).run(within: .seconds(900)) { testbed in
            try await scenario(
                DeviceFixture(testbed, token: try await testbed.signIn(user), seed: seed))
        }
    }

    private init(_ testbed: Testbed, token: String, seed: UInt64) {
        self.testbed = testbed
        self.token = token
        self.random = Mutex(SeededGenerator(seed: seed))
    }

    func pick<Choices: Collection>(_ choices: Choices) throws -> Choices.Element {
        let place = self.random.withLock { Int.random(in: 0..<max(choices.count, 1), using: &$0) }
        return try #require(choices.dropFirst(place).first)
    }

    func pause(_ span: Duration) async throws {
        try await self.testbed.simulator.loop.sleep(for: span)
    }

    // MARK: Requests

    /// Sends a request once. Returns `nil` if there is no response, or a 503.
    ///
    /// - Parameter machine: The edge's machine, or `nil` for a random running one.
    func send(
        _ method: String, _ target: String, _ headers: RequestHeaders = [], body: [UInt8] = [],
        at machine: SimulatedNode? = nil
    ) async throws -> APIResponse? {
        let response = await self.testbed.send(
            Method(method), target, body, headers: headers, token: self.token,
            at: try machine ?? self.pick(self.testbed.cluster.running))
        // The only acceptable server error is a 503, from a busy or leaderless cluster.
        guard let response, response.status != .unavailable else { return nil }
        try #require(response.status.rawValue < 500, "\(method) \(target): \(response.text)")
        return response
    }

    /// Retries a request until its outcome is known.
    @discardableResult
    func sendWithRetries(
        _ method: String, _ target: String, _ headers: RequestHeaders = [], body: [UInt8] = [],
        at machine: SimulatedNode? = nil
    ) async throws -> APIResponse {
        for _ in 0..<Self.maxAttempts {
            if let response = try await self.send(method, target, headers, body: body, at: machine)
            {
                return response
            }
            try await self.pause(.milliseconds(50))
        }
        throw Testbed.Timeout(reason: "\(method) \(target)")
    }

    /// Returns the ETags of a folder and its children by URL, or `nil` if the folder doesn't exist.
    func list(_ folder: String) async throws -> [String: String]? {
        let response = try await self.sendWithRetries("PROPFIND", folder, [("Depth", "1")])
        if response.status == .notFound { return nil }
        try #require(response.status == .multiStatus, "\(folder): \(response.text)")
        var etags: [String: String] = [:]
        for entry in try XMLElement.read(response.body).all("response") {
            let etag = entry.first("propstat")?.first("prop")?.first("getetag")
            etags[try #require(entry.first("href")).text] = try #require(etag).text
        }
        return etags
    }

    // MARK: Failures

    /// Runs the work of several devices concurrently, while machines crash and restart. Every
    /// second crash hits the drive's leader.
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
                let machine = try leader ?? self.pick(self.testbed.cluster.running)
                machine.crash()
                crashes += 1
                try await self.pause(.milliseconds(try self.pick(50...500)))
                try await self.restart(machine)
            }
            try await group.waitForAll()
            #expect(crashes >= 3, "the work finished before three crashes")
        }
    }

    func restart(_ machine: SimulatedNode) async throws {
        self.testbed.cluster.restart(machine)
        try await self.testbed.wait("\(machine.name) joins") { testbed in
            testbed.cluster.running.contains { $0 === machine }
        }
    }

    private func leader() async throws -> SimulatedNode? {
        let slot = try #require(UserName("ada")).slot
        guard let group = await self.testbed.cluster.groupTable()?.group(owning: slot) else {
            return nil
        }
        return await self.testbed.cluster.leader(of: group)
    }
}
