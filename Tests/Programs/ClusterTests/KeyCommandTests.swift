import ChaosKit
import Foundation
import IORuntime
import Primitives
import TestSupport
import Testing

extension ClusterTests {
    @Test(.ci) func `an access key opens only its owner's buckets, until it is revoked`()
        async throws
    {
        try await withCluster { fixture in
            let made = try fixture.object(in: try await fixture.key(["create", "bob", "--json"]))
            let (id, secret) = (try made("key"), try made("secret"))
            let file = fixture.directory + "/secret"
            try Data(secret.utf8).write(to: URL(fileURLWithPath: file))
            let asBob = ["--key", id, "--secret-file", file]
            let note = fixture.directory + "/note"
            try Data("a note".utf8).write(to: URL(fileURLWithPath: note))

            _ = try await fixture.holdfast(["put", note, "bobs/"] + asBob)
            #expect(try await fixture.holdfast(["cat", "bobs/note"] + asBob) == "a note")
            await #expect(throws: TestError.self, "it is bob's") {
                _ = try await fixture.holdfast(["cat", "bobs/note"])
            }
            #expect(try await fixture.key(["list"]).contains("\(id)  access key of bob, active\n"))

            func opens(_ edge: String) async throws -> Bool {
                try await fixture.succeeds(["cat", "bobs/note", "--edges", edge] + asBob)
            }
            _ = try await fixture.key(["disable", id])
            for edge in fixture.edges { try await fixture.until { try await !opens(edge) } }
            _ = try await fixture.key(["enable", id])
            for edge in fixture.edges { try await fixture.until { try await opens(edge) } }
            _ = try await fixture.key(["revoke", id])
            for edge in fixture.edges { try await fixture.until { try await !opens(edge) } }
            #expect(!(try await fixture.key(["list"]).contains(id)))
            let add = ["user", "add", "bob", "--dir", fixture.cluster.plan.directory]
            // A new user would get bob's bucket.
            #expect(try await !fixture.succeeds(add, orFailsWith: "already used"))
            #expect(try await fixture.succeeds(add + ["--adopt"]))
        }
    }

    @Test(.ci) func `signed URLs can be shown and revoked, singly or with their signing key`()
        async throws
    {
        try await withCluster { fixture in
            let note = fixture.directory + "/note"
            try Data("a note".utf8).write(to: URL(fileURLWithPath: note))
            _ = try await fixture.holdfast(["put", note, "notes/"])
            let first = try await fixture.link(["notes/note", "--expires", "1h"])
            let other = try await fixture.link(["create", "notes/", "--prefix", "--current"])
            #expect(other == nil, "a folder has no version")
            let second = try await fixture.link(
                ["create", "notes/note", "--current", "--network", "127.0.0.0/8"])

            let shown = try await fixture.holdfast(["link", "show", try #require(first)])
            #expect(shown.hasPrefix("target   notes/note\nallows   read\nexpires  20"))
            #expect(shown.hasSuffix("valid    yes\n"))
            let old = try #require(first)
            let pinned = try #require(second)
            #expect(try await fixture.isValid(pinned))

            #expect(try await fixture.key(["rotate-links"]).hasPrefix("created URL signing key 2"))
            let recent = try #require(try await fixture.link(["notes/note"]))
            for edge in fixture.edges {
                #expect(try await fixture.isValid(recent, "--edges", edge), "\(edge)")
            }
            #expect(try await fixture.isValid(old))
            _ = try await fixture.holdfast(["link", "revoke", pinned])
            _ = try await fixture.key(["revoke", "1"])
            await #expect(throws: TestError.self, "no other key would sign URLs") {
                _ = try await fixture.key(["revoke", "2"])
            }
            try await fixture.until { try await !fixture.isValid(pinned) }
            try await fixture.until { try await !fixture.isValid(old) }
            #expect(try await fixture.isValid(recent))

            _ = try await fixture.holdfast(["link", "revoke", "--all", "notes"])
            try await fixture.until { try await !fixture.isValid(recent) }
        }
    }
}

extension ClusterFixture {
    fileprivate var edges: [String] {
        (self.cluster.variables.all["HOLDFAST_EDGES"] ?? "").split(separator: ",").map(String.init)
    }

    fileprivate func key(_ words: [String]) async throws -> String {
        try await self.holdfast(["key"] + words + ["--dir", self.cluster.plan.directory])
    }

    /// Creates a signed URL and returns it, or `nil` if the command fails.
    fileprivate func link(_ words: [String]) async throws -> String? {
        do {
            return try await self.holdfast(["link"] + words).split(separator: "\n").first.map(
                String.init)
        } catch is TestError { return nil }
    }

    /// Whether `holdfast link show` accepts the URL.
    fileprivate func isValid(_ url: String, _ words: String...) async throws -> Bool {
        try await self.succeeds(["link", "show", url] + words)
    }

    /// Runs `holdfast`, and returns `false` if it exits with "permission denied".
    fileprivate func succeeds(
        _ words: [String], orFailsWith message: String = "exit status 5"
    ) async throws -> Bool {
        do {
            _ = try await self.holdfast(words)
            return true
        } catch let error as TestError {
            guard error.description.contains(message) else { throw error }
            return false
        }
    }

    /// Polls a condition for up to a minute.
    fileprivate func until(_ condition: () async throws -> Bool) async throws {
        let end = self.environment.now + .seconds(60)
        while try await !condition() {
            guard self.environment.now < end else { throw TestError("timed out") }
            try await self.environment.loops[0].sleep(for: .milliseconds(100))
        }
    }

    fileprivate func object(in line: String) throws -> (String) throws -> String {
        let values = try JSONDecoder().decode([String: String].self, from: Data(line.utf8))
        return { name in try #require(values[name]) }
    }
}
