import FileClient
import Formats
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

@Suite struct DriveListingTests {
    private static func path(_ key: String) -> RemotePath {
        var path = RemotePath(bucket: "ben", key: key)
        path.home = .sharedDrive
        return path
    }

    @Test(.full) func `a deep listing has a file that moves to an earlier name meanwhile`() throws {
        try APIClient.run { _, ben in
            try await ben.create((0...5_000).map { "m\($0)" }, in: "ben/d")
            let late = try await ben.create("ben/d/z")
            try await ben.withClient { client in
                var pages: [[String]] = []
                try await client.store(of: Self.path("d/")).list(Self.path("d/"), isDeep: true) {
                    (page) async throws(FileClientError) -> Bool in
                    pages.append(page.objects.map(\.key))
                    let moved = try? await ben.request("PATCH files/\(late)", ["name": "a"])
                    return moved != nil
                }
                expectEqual([pages.count, pages.joined().count], [2, 5_002])
            }
        }
    }

    @Test func `usage comes from the totals of folders`() throws {
        try APIClient.run { _, ben in
            try await ben.create(["a/1", "a/in/22", "b/333", "top"], in: "ben/d")
            try await ben.expect(201, "POST folders", ["path": "ben/d/empty"])
            try await ben.withClient { client in
                func lines(_ key: String, depth: Int) async throws -> [String] {
                    var lines: [String] = []
                    try await client.store(of: Self.path(key)).usage(
                        of: Self.path(key), depth: depth
                    ) {
                        lines.append("\($0.name) \($0.objects) \($0.sizeBytes)")
                        return true
                    }
                    return lines
                }
                expectEqual(
                    try await lines("d", depth: 2),
                    ["d/a/in/ 1 7", "d/a/ 2 10", "d/b/ 1 5", "d/empty/ 0 0", "d/ 4 18"])
                expectEqual(try await lines("", depth: 1), ["d/ 4 18", "ben 4 18"])
                expectEqual(try await lines("d/top", depth: 1), ["d/top 1 3"])
            }
        }
    }

    @Test(arguments: [0, 1], [30, 300])
    func `the usage of a folder without subfolders costs one request`(depth: Int, count: Int) {
        let world = EdgeWorld()
        for number in 0..<count { world.store.set("ada", "box/\(number)", [1]) }
        world.run(configure: { $0.credentials = .session(Redacted("token")) }) { client, _ in
            var path = RemotePath(bucket: "ada", key: "box")
            path.home = .sharedDrive
            try await client.store(of: path).usage(of: path, depth: depth) { $0.objects > 0 }
        }
        expectEqual(world.store.requests.count, 1)
    }
}
