import FileClient
import IORuntime
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

extension APIClient {
    /// Runs a test on the client's machine, with the client library's view of a folder. The folder
    /// is created if it is missing.
    package func withFolder(
        _ path: String, _ test: @escaping @Sendable (RemoteFolder) async throws -> Void
    ) async throws {
        try await self.withClient {
            try await test(RemoteFolder.open(path, createsMissing: true, client: $0))
        }
    }

    /// Runs a test with the command line's client, signed in as this user.
    package func withClient(_ test: @escaping @Sendable (FileClient) async throws -> Void)
        async throws
    {
        let machine = self.testbed.cluster.clientMachine
        let environment = machine.environment
        let edges = self.testbed.cluster.machines.map { EdgeAddress(SimulatedClient.edge(of: $0)) }
        let options = FileClientOptions(edges: edges, .session(Redacted(self.token)))
        let finished: Void? = await self.testbed.cluster.run(on: machine, timeout: .seconds(600)) {
            let client = FileClient(environment, loop: environment.loops[0], options: options)
            defer { client.close() }
            do { try await test(client) } catch { Issue.record(error) }
        }
        expectTrue(finished != nil, "the test timed out")
    }
}
