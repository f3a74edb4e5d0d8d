import SimulatedAPI
import TestSupport
import Testing

@Suite struct LockedFileTests {
    @Test func `S3 can read a file that WebDAV has locked, but not replace or delete it`() throws {
        try S3Client.run { s3, _ in
            // The first access key belongs to `root`.
            let dav = DAVClient(
                try await APIClient(s3.anonymous.testbed, "root"), root: "/dav/root/")
            try await dav.create("a", "b")
            let token = try await dav.lock("a")
            try await s3.expect(200, "GET /root/a")
            let refusal = try await s3.expect(409, "PUT /root/a", "new")
            expectTrue(refusal.text.contains("<Code>OperationAborted</Code>"))
            try await s3.expect(409, "PUT /root/a", headers: [("x-amz-copy-source", "root/b")])
            try await s3.expect(409, "DELETE /root/a")
            try await dav.unlock("a", token)
            try await s3.expect(204, "DELETE /root/a")
        }
    }
}
