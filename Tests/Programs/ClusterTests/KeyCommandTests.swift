import ChaosKit
import Foundation
import IORuntime
import Primitives
import Testing

extension ClusterTests {
    @Test func `an owner's key opens that owner's buckets alone, until it is taken away`()
        async throws
    {
        try await withCluster { fixture in
            let made = try fixture.object(in: try await fixture.key(["create", "bob", "--json"]))
            let (id, secret) = (try made("key"), try made("secret"))
            let file = fixture.directory + "/secret"
            try Data(secret.utf8).write(to: URL(fileURLWithPath: file))
            let asBob = ["--key", id, "--secret-file", file]
            let letter = fixture.directory + "/letter"
            try Data("a letter".utf8).write(to: URL(fileURLWithPath: letter))

            _ = try await fixture.holdfast(["put", letter, "bobs/"] + asBob)
            #expect(try await fixture.holdfast(["cat", "bobs/letter"] + asBob) == "a letter")
            await #expect(throws: TestError.self, "it is bob's") {
                _ = try await fixture.holdfast(["cat", "bobs/letter"])
            }
            #expect(try await fixture.key(["list"]).contains("\(id)  access key of bob, active\n"))

            func opens(_ edge: String) async throws -> Bool {
                try await fixture.succeeds(["cat", "bobs/letter", "--edges", edge] + asBob)
            }
            _ = try await fixture.key(["disable", id])
            for edge in fixture.edges { try await fixture.until { try await !opens(edge) } }
            _ = try await fixture.key(["enable", id])
            for edge in fixture.edges { try await fixture.until { try await opens(edge) } }
            _ = try await fixture.key(["revoke", id])
            for edge in fixture.edges { try await fixture.until { try await !opens(edge) } }
            #expect(!(try await fixture.key(["list"]).contains(id)))
        }
    }

    @Test func `links are shown, revoked one by one, and end with the key that signed them`()
        async throws
    {
        try await withCluster { fixture in
            let letter = fixture.directory + "/letter"
            try Data("a letter".utf8).write(to: URL(fileURLWithPath: letter))
            _ = try await fixture.holdfast(["put", letter, "letters/"])
            let first = try await fixture.link(["letters/letter", "--expires", "1h"])
            let other = try await fixture.link(["create", "letters/", "--prefix", "--current"])
            #expect(other == nil, "a folder has no version")
            let second = try await fixture.link(
                ["create", "letters/letter", "--current", "--network", "127.0.0.0/8"])

            let shown = try await fixture.holdfast(["link", "show", try #require(first)])
            #expect(shown.hasPrefix("opens    letters/letter\nallows   read\nuntil    20"))
            #expect(shown.hasSuffix("holds    yes\n"))
            let old = try #require(first)
            let pinned = try #require(second)
            #expect(try await fixture.holds(pinned))

            #expect(try await fixture.key(["rotate-links"]).hasPrefix("key 2 signs links"))
            let young = try #require(try await fixture.link(["letters/letter"]))
            for edge in fixture.edges {
                #expect(try await fixture.holds(young, "--edges", edge), "\(edge)")
            }
            #expect(try await fixture.holds(old))
            _ = try await fixture.holdfast(["link", "revoke", pinned])
            _ = try await fixture.key(["revoke", "1"])
            await #expect(throws: TestError.self, "no other key would sign links") {
                _ = try await fixture.key(["revoke", "2"])
            }
            try await fixture.until { try await !fixture.holds(pinned) }
            try await fixture.until { try await !fixture.holds(old) }
            #expect(try await fixture.holds(young))

            _ = try await fixture.holdfast(["link", "revoke", "--all", "letters"])
            try await fixture.until { try await !fixture.holds(young) }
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

    /// Nil where no link is made.
    fileprivate func link(_ words: [String]) async throws -> String? {
        do {
            return try await self.holdfast(["link"] + words).split(separator: "\n").first.map(
                String.init)
        } catch is TestError { return nil }
    }

    /// By the status of `holdfast link show`, which says that somebody has no right to something.
    fileprivate func holds(_ url: String, _ words: String...) async throws -> Bool {
        try await self.succeeds(["link", "show", url] + words)
    }

    /// False where the program ends with the status of a lack of rights.
    fileprivate func succeeds(_ words: [String]) async throws -> Bool {
        do {
            _ = try await self.holdfast(words)
            return true
        } catch let error as TestError {
            guard error.description.contains("exited(5)") else { throw error }
            return false
        }
    }

    /// Waits for what comes about soon, for a minute at most.
    fileprivate func until(_ isSo: () async throws -> Bool) async throws {
        let end = self.environment.now + .seconds(60)
        while try await !isSo() {
            guard self.environment.now < end else { throw TestError("it never came about") }
            try await self.environment.loops[0].sleep(for: .milliseconds(100))
        }
    }

    fileprivate func object(in line: String) throws -> (String) throws -> String {
        let values = try JSONDecoder().decode([String: String].self, from: Data(line.utf8))
        return { name in try #require(values[name]) }
    }
}
