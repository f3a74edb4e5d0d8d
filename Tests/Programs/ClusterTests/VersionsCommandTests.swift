import FileClient
import TestSupport
import Testing

extension ClusterTests {
    @Test(.ci) func `the command line lists, restores and deletes old versions`()
        async throws
    {
        try await withCluster { fixture in
            let note = RemotePath(bucket: "kept", key: "notes/a")
            try await fixture.client.objects.ensureBucket("kept")
            _ = try await fixture.holdfast(["versions", "enable", "kept", "--days", "30"])
            for text in ["first", "second"] {
                try await fixture.client.objects.put(bytes: Array(text.utf8), as: note)
            }
            _ = try await fixture.holdfast(["rm", "kept/notes/a"])
            #expect(try await fixture.holdfast(["ls", "kept"]) == "")

            _ = try await fixture.holdfast(["versions", "restore", "kept/notes/a"])
            #expect(try await fixture.holdfast(["cat", "kept/notes/a"]) == "second")
            let lines = try await fixture.holdfast(["versions", "list", "kept"])
                .split(separator: "\n")
            #expect(lines.count == 4, "\(lines)")
            let first = try #require(lines.last?.split(separator: " ").dropLast().last)
            #expect(
                try await fixture.holdfast(["cat", "kept/notes/a", "--version", String(first)])
                    == "first")

            try await fixture.client.objects.put(
                bytes: [1], as: RemotePath(bucket: "kept", key: "b"))
            _ = try await fixture.holdfast(["rm", "--recursive", "--versions", "kept/notes"])
            let left = try await fixture.holdfast(["versions", "list", "kept"])
            #expect(left.split(separator: "\n").count == 1 && left.hasSuffix(" b\n"), "\(left)")
            // This also deletes the bucket once it is empty.
            _ = try await fixture.holdfast(["rm", "--recursive", "--versions", "kept"])
            await #expect(throws: TestError.self) { try await fixture.holdfast(["ls", "kept"]) }
        }
    }
}
