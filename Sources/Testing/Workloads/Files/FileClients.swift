import APITesting
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// What the clients of a workload share: two users, the source of their choices, and the failed
/// checks.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class FileClients: @unchecked Sendable {
    let cluster: SimulatedCluster
    let checker: ContentChecker
    var random: SeededGenerator
    private(set) var users: [APIClient] = []
    private let names: [String]
    private var failures: [String] = []
    private var serial = 0

    init(_ names: [String], _ cluster: SimulatedCluster, random: SeededGenerator) {
        self.names = names
        self.checker = ContentChecker(drives: names, users: names, in: cluster.simulator)
        self.cluster = cluster
        self.random = random
    }

    var violations: [String] { self.failures + self.checker.violations }
    var owner: APIClient { self.users[0] }
    var now: Instant { self.cluster.simulator.now }
    /// The wall clocks of the running nodes.
    var clocks: [Timestamp] {
        self.cluster.machines.filter(\.isRunning).map(\.environment.wallClock)
    }

    func signUp() async throws {
        for name in self.names {
            self.users.append(try await APIClient.create(name, in: self.cluster))
        }
    }

    func share(_ folder: String, of user: APIClient, with editor: APIClient) async throws {
        let grant: JSONValue = ["username": .text(editor.name), "role": "editor"]
        try await self.call(user, "POST", "/v1/files/\(folder)/grants", grant)
    }

    /// Sends a request to any edge, and throws `APIClient.StepError` unless it succeeds.
    @discardableResult
    func call(
        _ user: APIClient, _ method: String, _ target: String, _ json: JSONValue? = nil,
        body: [UInt8] = [], headers: APIClient.HeaderList = []
    ) async throws -> JSONValue {
        let type: APIClient.HeaderList = json == nil ? [] : [("Content-Type", "application/json")]
        let response = await user.send(
            method, target, headers: type + headers, body: json?.bytes ?? body, through: self.edge()
        )
        let step = "\(user.name) \(method) \(target): \(response?.statusCode ?? 0)"
        self.note(step)
        guard let response, response.isSuccess else { throw APIClient.StepError(step: step) }
        return response.document ?? .null
    }

    /// Writes and reads a new file.
    func probe(through machine: SimulatedNode) async -> Bool {
        let (user, bytes) = (self.owner, self.content(sizeBytes: 5000))
        let target = "/v1/content/\(user.name)/\(self.name("probe"))"
        guard await user.send("PUT", target, body: bytes, through: machine)?.isSuccess == true,
            let read = await user.send("GET", target, through: machine), read.statusCode < 500
        else { return false }
        if read.body != bytes { self.fail("\(target) isn't what was just written") }
        return true
    }

    /// Chooses a running node, as a load balancer would. It may be cut off or paused.
    func edge() -> SimulatedNode {
        self.random.pick(self.cluster.running) ?? self.cluster.machines[0]
    }

    /// Returns a name that was never used.
    func name(_ prefix: String) -> String {
        self.serial += 1
        return "\(prefix)\(self.serial)"
    }

    /// Returns bytes that were never written: inline, one chunk, or rarely two.
    func content(sizeBytes: Int? = nil) -> [UInt8] {
        let sizes = [16, 16, 100, 100, 3000, 5000, 5000, 20_000]
        let size = sizeBytes ?? (self.random.chance(0.02) ? 300_000 : self.random.pick(sizes) ?? 0)
        // A prime period, so that a misplaced frame or chunk differs.
        let pattern = self.random.bytes(min(size, 1021))
        var bytes: [UInt8] = []
        while bytes.count < size { bytes += pattern }
        bytes.removeLast(bytes.count - size)
        return bytes
    }

    /// Creates a folder with a new name in a user's drive. Returns `nil` unless that succeeded.
    func createFolder(_ prefix: String, of user: APIClient) async -> (id: String, path: String)? {
        let path = "\(user.name)/\(self.name(prefix))"
        let response = await user.send(
            "POST", "/v1/folders", json: ["path": .text(path)], through: self.edge())
        guard response?.isSuccess == true, let id = response?.document?["id"]?.text else {
            return nil
        }
        return (id, path)
    }

    func sleep(upTo limit: Duration) async throws {
        try await self.cluster.simulator.loop.sleep(for: self.random.duration(in: .zero...limit))
    }

    func note(_ text: String) { self.cluster.simulator.note("files", text) }

    func fail(_ violation: String) {
        self.note("violation: \(violation)")
        self.failures.append(violation)
    }
}
