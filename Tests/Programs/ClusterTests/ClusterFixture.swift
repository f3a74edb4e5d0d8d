import ChaosKit
import FileClient
import Foundation
import IORuntime
import Primitives
import TestSupport
import Testing

/// A cluster of real processes for one test.
struct ClusterFixture: Sendable {
    let cluster: ProcessCluster
    let environment: RealEnvironment
    /// A scratch directory that is deleted after the test.
    let directory: String

    var client: FileClient { self.cluster.client() }

    /// Runs `holdfast` with the cluster's variables, and returns its standard output.
    func holdfast(_ arguments: [String]) async throws -> String {
        // `holdfast status` exits with 1 while the cluster is degraded, and its output says why.
        try await self.run(
            self.cluster.plan.program, arguments, mayExitWithOne: arguments.first == "status")
    }

    /// Runs a program and returns its standard output. Throws with all its output if it fails.
    func run(
        _ program: String, _ arguments: [String], mayExitWithOne: Bool = false
    ) async throws -> String {
        var variables = ProgramEnvironment.variables
        variables.merge(self.cluster.variables.all) { $1 }
        let process = try await self.environment.start(
            ChildCommand(
                program: program, arguments: arguments, environment: variables,
                output: .captured(limitBytes: 1 << 20), errors: .captured(limitBytes: 1 << 20)))
        guard let status = await process.exitStatus(by: self.environment.now + .seconds(240)) else {
            process.send(.kill)
            throw TestError("\(program) \(arguments) timed out")
        }
        let errors = String(decoding: await process.capturedErrors(), as: UTF8.self)
        let output = String(decoding: await process.capturedOutput(), as: UTF8.self)
        guard status == .exited(0) || (mayExitWithOne && status == .exited(1)) else {
            throw TestError("\(program) \(arguments): \(status): \(errors)\n\(output)")
        }
        return output
    }
}

struct TestError: Error, CustomStringConvertible {
    let description: String
    init(_ description: String) { self.description = description }
}

/// Starts a five-node cluster, runs `body` on an event loop, and always kills the nodes afterwards.
/// If `body` throws, the end of each node's log is recorded.
///
/// - Parameters:
///   - arguments: Extra arguments for every node.
///   - startsNodes: Whether the nodes are running when `body` is called.
func withCluster(
    arguments: [String] = [], startsNodes: Bool = true,
    _ body: @escaping @Sendable (ClusterFixture) async throws -> Void
) async throws {
    let program = try #require(HoldfastProgram.path)
    try #require(
        FileManager.default.isExecutableFile(atPath: program),
        "\(program) is not built: run the tests by ops/check, or build the product holdfast first")
    let environment = RealEnvironment(loopCount: 1)
    defer { environment.stop() }
    let base = ProgramEnvironment.variable("TMPDIR") ?? "/tmp"
    let directory = "\(base)/holdfast-test-\(Hex.encode(environment.randomBytes(8)))"
    try environment.files.makeDirectory(directory)
    defer { try? FileManager.default.removeItem(atPath: directory) }
    var plan = ProcessCluster.Plan(program: program, directory: directory + "/cluster")
    plan.nodeArguments = arguments
    let checked = plan
    try await on(environment.loops[0]) {
        let cluster = try await ProcessCluster.create(checked, in: environment)
        do {
            if startsNodes { try await cluster.startAll() }
            try environment.files.makeDirectory(directory + "/work")
            try await body(
                ClusterFixture(
                    cluster: cluster, environment: environment, directory: directory + "/work"))
        } catch {
            for node in cluster.nodes {
                Issue.record("the log of node \(node) ends: \(await cluster.logTail(of: node))")
            }
            await cluster.killAll()
            throw error
        }
        await cluster.killAll()
    }
}
