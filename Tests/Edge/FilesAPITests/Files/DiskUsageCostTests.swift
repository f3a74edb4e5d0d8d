import FileClient
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import Synchronization
import TestSupport
import Testing

@Suite struct DiskUsageCostTests {
    @Test func `du reads no file, wherever the subfolders sort`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let files = (0..<150).map { "m\($0).bin" }
            try await ben.create(files.map { "a/\($0)" } + files + ["z/in/1.bin"], in: "ben/d")
            let rows = Mutex(0)
            try #require(try ben.testbed.node(0).meta).costs.observe { work, tenant, count in
                guard case .query = work, tenant.name == "ben" else { return }
                rows.withLock { $0 += count }
            }
            try await Self.expectUsage(["d/a/ 150", "d/z/in/ 1", "d/z/ 1", "d/ 301"], of: ben)
            let read = rows.withLock { $0 }
            expectTrue((1..<files.count).contains(read), "\(read) rows")
        }
    }

    private static func expectUsage(_ expected: [String], of user: APIClient) async throws {
        try await user.withClient { client in
            var path = RemotePath(bucket: "ben", key: "d")
            path.home = .sharedDrive
            var lines: [String] = []
            try await client.store(of: path).usage(of: path, depth: 2) {
                lines.append("\($0.name) \($0.objects)")
                return true
            }
            expectEqual(lines, expected)
        }
    }
}
