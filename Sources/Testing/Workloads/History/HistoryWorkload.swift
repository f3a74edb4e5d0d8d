import APITesting
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// An owner and the editor of one shared folder take folders through `HistoryRound`s. The workload
/// judges no response: its checks are those of `ContentModel`.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class HistoryWorkload: SimulatedWorkload, @unchecked Sendable {
    static let name = "history"
    static let buckets = ["history-owner", "history-editor"]

    private static let maxPause: Duration = .seconds(4)
    /// How long it continues after the faults, which may leave time for only one whole round.
    private static let calmSpan: Duration = .seconds(6)

    private let clients: FileClients
    private var accounts: HistoryRound.Accounts?

    init(_ cluster: SimulatedCluster, span: Duration, random: SeededGenerator) {
        self.clients = FileClients(Self.buckets, cluster, random: random)
    }

    var violations: [String] { self.clients.violations }
    var checkedOperations: Int { self.clients.checker.checkCount }

    func setUp() async throws {
        try await self.clients.signUp()
        let (clients, owner) = (self.clients, self.clients.owner)
        let path: JSONValue = ["path": .text("\(owner.name)/shared")]
        let shared = try await clients.call(owner, "POST", "/v1/folders", path).id
        try await clients.share(shared, of: owner, with: clients.users[1])
        let session = try await clients.call(owner, "POST", "/v1/me/file-sessions", [:])
        self.accounts = HistoryRound.Accounts(
            shared: shared,
            device: APIClient(
                of: clients.cluster, name: "device", token: session["token"]?.text ?? ""))
    }

    func run(until end: Instant) async throws {
        while let accounts, self.clients.now < end {
            var round = HistoryRound(self.clients, accounts)
            // After a failed step, nobody knows where the folder is. The next round has a new one.
            do { try await round.play() } catch is APIClient.StepError {}
            try await self.clients.sleep(upTo: Self.maxPause)
        }
    }

    func probe(through machine: SimulatedNode) async -> Bool {
        await self.clients.probe(through: machine)
    }

    func verify(through machines: [SimulatedNode]) async throws {
        try await self.run(until: self.clients.now + Self.calmSpan)
    }
}
