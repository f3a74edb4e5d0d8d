import FileClient
import Formats
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Telemetry
import TestSupport
import Testing

/// The client library's uploads into another user's drive.
@Suite(.short) struct SharedPutTests {
    /// Runs `put` as a user who has a role on ada's folder, and gives it a path in that folder.
    private static func run(
        as role: String, stores content: [UInt8]? = nil,
        _ put: @escaping @Sendable (FileClient, RemotePath, any Environment) async throws -> Void
    ) throws {
        try APIClient.run { ada, ben in
            let id = try await ada.expect(201, "POST folders", ["path": "ada/in"]).string("id")
            try await ada.grant(role, on: id, to: "ben")
            try await ben.eventually { try await ben.get("shares/with-me").list("shares") != [] }
            let (cluster, path) = (ben.testbed.cluster, try #require(RemotePath("\(id)/a")))
            let environment = cluster.clientMachine.environment
            let edge = EdgeAddress(SimulatedClient.edge(of: ben.testbed[0]))
            let finished: Void? = await cluster.run(on: cluster.clientMachine) {
                var options = FileClientOptions(edges: [edge], .session(Redacted(ben.token)))
                (options.partBytes, options.stateDirectory) = (1_000, "/state")
                let client = FileClient(environment, loop: environment.loops[0], options: options)
                defer { client.close() }
                do { try await put(client, path, environment) } catch { Issue.record(error) }
            }
            expectTrue(finished != nil, "the test timed out")
            if let content { expectEqual(try await ada.get("content/ada/in/a").body, content) }
        }
    }

    @Test(arguments: [2_000, 2_500])
    func `a stream of several parts is stored`(size: Int) throws {
        try Self.run(as: "editor", stores: bytes(size)) { client, path, _ in
            let rest = Mutex(bytes(size)[...])
            try await client.put(
                readingFrom: { (count) async throws(FileClientError) in
                    rest.withLock { rest in
                        defer { rest = rest.dropFirst(count) }
                        return Array(rest.prefix(count))
                    }
                }, as: path)
        }
    }

    @Test(arguments: ["uploader", "viewer"])
    func `an empty folder is skipped only for an uploader`(role: String) throws {
        try Self.run(as: role) { client, path, environment in
            try await environment.blocking(.disk) { try environment.files.makeDirectory("/in/b") }
            var options = TransferOptions()
            options.keepsFolders = true
            let skipped = Mutex(0)
            do throws(FileClientError) {
                try await client.put(["/in"], to: path, options: options, progress: .init()) {
                    if case .skipped = $0 { skipped.withLock { $0 += 1 } }
                }
            } catch { expectEqual(role, "viewer") }
            expectEqual(skipped.withLock { $0 }, role == "uploader" ? 1 : 0)
        }
    }
}
