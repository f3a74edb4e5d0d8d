import Catalog
import IORuntime
import Node
import Primitives
import Settings
import SimulatedRuntime
import Synchronization
import TestSupport
import Testing

@Suite struct NodeSetupTests {
    /// A machine named files1, on which `holdfast server --data /data` runs.
    private final class Machine {
        private let simulator = Simulator(seed: 1)
        let node: SimulatedNode

        init() { self.node = self.simulator.makeNode("node", host: "10.0.0.1") }
        deinit { self.simulator.discard() }

        var files: any FileSystem { self.node.environment.files }

        /// Runs the setup as a start does, and returns `nil` if the process died.
        func start(_ arguments: String = "") throws -> (NodeIdentity, password: String?)? {
            let environment = self.node.environment
            let setup = NodeSetup(
                try NodeSetupTests.options(arguments), machine: "files1", in: environment)
            let result = Outcome()
            environment.loops[0].spawn {
                do {
                    let identity = try await setup.identity(joining: nil)
                    let password = try await setup.started(with: identity.configuration)
                    result.value.withLock { $0 = .success((identity, password)) }
                } catch { result.value.withLock { $0 = .failure(error) } }
            }
            _ = self.simulator.run { !environment.isAlive || result.value.withLock { $0 != nil } }
            return environment.isAlive ? try result.value.withLock { $0 }?.get() : nil
        }
    }

    private final class Outcome: Sendable {
        let value = Mutex<Result<(NodeIdentity, password: String?), any Error>?>(nil)
    }

    private static func options(_ arguments: String) throws -> NodeOptions {
        let parser = OptionParser(values: NodeSetting.all.map(\.name))
        var options = NodeOptions(identityDirectory: "/data/identity", dataDirectory: "/data")
        try options.read(
            SettingSources(
                options: try parser.parse(arguments.splitBytes(separator: " ").map { String($0) })))
        return options
    }

    @Test func `the first start creates a cluster, and a setting lasts only while it is given`()
        throws
    {
        let machine = Machine()
        let (first, password) = try #require(
            try machine.start("--http-listen 0.0.0.0:80 --admin-listen 7"))
        #expect(password != nil && first.bootstrap?.nodes.map(\.address) == ["files1:9201"])
        #expect(
            try OperatorIdentity.adminAddresses(in: "/data/identity", machine.files)
                == [SocketAddress(host: "127.0.0.1", port: 7)])
        machine.node.powerCut()
        machine.node.restart()
        let (second, repeated) = try #require(try machine.start())
        #expect(repeated == nil && second.configuration.cluster == first.configuration.cluster)
        #expect(second.configuration.edge == AddressSettings.defaultHTTP)
    }

    @Test(arguments: [
        "/data/node", "/data/chunks/segments", "/data/identity/master.keys", "/data/identity/begun",
    ])
    func `no cluster is created over data or beside an identity`(path: String) throws {
        let machine = Machine()
        for directory in ["/data/chunks", "/data/identity"] {
            try machine.files.makeDirectoryDurably(directory)
        }
        try machine.files.replace(path, with: [1])
        #expect(throws: NodeError.self) { try machine.start() }
        #expect(try machine.files.status("/data/identity/incomplete") == nil)
    }

    @Test(.long) func `a power cut at any step of the first start is harmless`() throws {
        for step in 1...200 {
            let machine = Machine()
            machine.node.die(.powerCut, afterDiskOperations: step)
            guard try machine.start() == nil else { return #expect(step > 20) }
            machine.node.restart()
            let (identity, _) = try #require(try machine.start(), "step \(step)")
            let root = try machine.files.contents(of: "/data/identity/authority/ca.pem")
            #expect(root == Array(identity.authority.utf8), "step \(step)")
            #expect(try machine.files.status("/data/identity/incomplete") == nil)
        }
        Issue.record("the first start never ended")
    }

    @Test(arguments: [
        ("", "files1:9201", "0.0.0.0:9201"),
        ("--peer-listen 7000", "files1:7000", "0.0.0.0:7000"),
        ("--peer-listen 10.0.0.7:7000", "10.0.0.7:7000", "10.0.0.7:7000"),
        ("--host Files.Example.com", "files.example.com:9201", "0.0.0.0:9201"),
        ("--host gateway:17000 --peer-listen [::]:7000", "gateway:17000", "[::]:7000"),
        ("--host fd00::7", "[fd00::7]:9201", "0.0.0.0:9201"),
    ])
    func `what peers dial follows from the settings`(
        arguments: String, dialed: String, bound: String
    ) throws {
        let stored = NodeConfiguration(
            cluster: try #require(ClusterID(bytes: [UInt8](repeating: 1, count: 16))),
            node: NodeID(1), zone: "a", roles: .all, peers: [:], voters: [NodeID(1)],
            groups: [.system])
        let applied = try Self.options(arguments).addresses.applied(to: stored, machine: "files1")
        #expect([applied.address.description, applied.peer.description] == [dialed, bound])
    }

    @Test(arguments: [
        "--host 0.0.0.0", "--host a_b", "--host a:0", "--host https://a", "--https-listen 0",
        "--https-listen files1:443", "--https-listen 65536", "--https-listen 10.0.0.1",
    ])
    func `a malformed address is refused`(arguments: String) {
        #expect(throws: SettingsError.self) { try Self.options(arguments) }
    }
}
