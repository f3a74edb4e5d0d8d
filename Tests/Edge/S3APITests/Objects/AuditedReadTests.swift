import EdgeNode
import Formats
import Node
import ObjectAccess
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite(.short) struct AuditedReadTests {
    @Test func `downloads and copies out of a drive are in its audit log`() throws {
        try S3Client.run { s3, _ in
            // The first access key belongs to `root`.
            let root = try await APIClient(s3.anonymous.testbed, "root")
            for name in ["a", "b", "c"] { try await root.put("root/\(name)", "text") }
            try await s3.expect(200, "GET /root/a")
            try await s3.expect(200, "PUT /photos/b", headers: [("x-amz-copy-source", "root/b")])
            try await s3.expect(200, "HEAD /root/c")
            try await root.wait(.seconds(11))
            let log = try await root.get("audit").rows("entries", "action", "username", "name")
            expectEqual(
                log.filter { $0.hasPrefix("read") }.sorted(), ["read root a", "read root b"])
        }
    }

    @Test func `a drive's small file comes from memory once it has been downloaded twice`() throws {
        try S3Client.run { s3, _ in
            let (testbed, content) = (s3.anonymous.testbed, bytes(20_000))
            _ = try await APIClient(testbed, "root")
            try await s3.expect(200, "PUT /root/a.bin", body: content)
            let slices = try #require(testbed.cluster.node(on: testbed[0])).access.slices
            for hits: UInt64 in [0, 0, 1] {
                try await s3.expectObject("/root/a.bin", body: content)
                expectEqual(slices.status.memory.hits, hits)
            }
        }
    }

    @Test func `a wrong signature is logged, and only a right one names its user`() throws {
        var settings = SimulatedClusterSettings()
        settings.edge.logsAccess = true
        try S3Client.run(settings) { s3, _ in
            let url = s3.presign("GET /photos/a")
            try await s3.anonymous.expect(404, "GET \(url)")
            try await s3.anonymous.expect(403, "DELETE \(url)")
            // Probes try no secret.
            try await s3.anonymous.expect(501, "GET /photos", headers: ["Authorization": "AWS a:b"])
            try await s3.anonymous.expect(400, "GET /photos", headers: ["Authorization": "NTLM a"])
            let lines = s3.anonymous.testbed.simulator.trace.lines
            expectEqual(lines.count { $0.contains("invalid S3 key or signature") }, 1)
            let access = lines.filter { $0.contains("component=access") }
                .filter { $0.contains("path=/photos/a ") }
            expectEqual(access.map { $0.contains("user=root") }, [true, false])
            expectEqual(lines.filter { $0.contains("X-Amz-") }, [])
        }
    }
}
