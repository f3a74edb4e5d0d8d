import APITesting
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// What the clients of `FilesWorkload` share: two users who may edit each other's drives, the
/// source of their choices, and the failed checks.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class FileClients: @unchecked Sendable {
    static let names = ["files-owner", "files-editor"]

    let cluster: SimulatedCluster
    var random: SeededGenerator
    private(set) var users: [APIClient] = []
    private(set) var violations: [String] = []
    private var serial = 0

    init(_ cluster: SimulatedCluster, random: SeededGenerator) {
        self.cluster = cluster
        self.random = random
    }

    var owner: APIClient { self.users[0] }
    var now: Instant { self.cluster.simulator.now }
    /// The wall clocks of the running nodes.
    var clocks: [Timestamp] {
        self.cluster.machines.filter(\.isRunning).map(\.environment.wallClock)
    }

    func signUp() async throws {
        for name in Self.names {
            self.users.append(try await APIClient.create(name, in: self.cluster))
        }
        let edge = self.cluster.machines[0]
        for (user, other) in zip(self.users, self.users.reversed()) {
            let root = await user.send("GET", "/v1/files?path=\(user.name)", through: edge)
            let response = await user.send(
                "POST", "/v1/files/\(root?.document?["id"]?.text ?? "")/grants",
                json: ["username": .text(other.name), "role": "editor"], through: edge)
            guard response?.isSuccess == true else {
                throw APIClient.StepError(step: "sharing \(user.name): \(response?.text ?? "")")
            }
        }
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
        self.violations.append(violation)
    }
}
