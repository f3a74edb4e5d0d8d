import Catalog
import ClusterClient
import FileClient
import Formats
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// The requests that visit several of a user's drives and shares.
@Suite(.short) struct CrossDriveTests {
    /// Creates a folder, shares it with `recipient`, and returns its ID.
    private static func share(
        _ path: String, by owner: APIClient, with recipient: String
    ) async throws -> String {
        let id = try await owner.expect(201, "POST folders", ["path": .text(path)]).string("id")
        try await owner.grant("editor", on: id, to: recipient)
        return id
    }

    @Test func `a drive that is shared as a whole opens at once, and is listed once accepted`()
        throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.create("ada/a", "text")
            try await ada.grant("editor", on: "ada:1", to: "ben")
            try await ben.wait(.seconds(1))
            let line = "GET content/\(Array("text".utf8).sha256)"
            expectEqual(try await ben.drives(), ["ben manager"])
            try await ben.expect(404, line)
            try await ben.get("mounts").has(["mounts": [], "hidden": []])
            expectEqual(try await ben.content("ada/a"), "text")
            // The client creates a missing folder only if it takes `ada` for a drive.
            try await ben.withFolder("ada/new") { _ in }
            try await ben.accept("ada:1")
            expectEqual(try await ben.drives(), ["ben manager", "ada editor"])
            try await ben.expect(200, line)
        }
    }

    @Test func `a team's share counts only for the members who have accepted it`() throws {
        try APIClient.run(nodeCount: 1, withSlotsFor: ["cleo"]) { ada, ben in
            let cleo = try await ada.addUser("cleo")
            try await ada.createTeam((ben, "viewer"), (cleo, "viewer"))
            try await ada.grant("viewer", on: "ada:1", to: "crew")
            try await cleo.accept("ada:1")
            expectEqual(try await cleo.drives(), ["cleo manager", "crew viewer", "ada viewer"])
            expectEqual(try await ben.drives(), ["ben manager", "crew viewer"])
            try await ben.get("mounts").has(["hidden": []])
        }
    }

    @Test(arguments: [1, 2, 1_000])
    func `pages of received shares have each once, with the user's answer`(limit: Int) throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "viewer"))
            let both = try await Self.share("ada/both", by: ada, with: "ben")
            try await ben.accept(both)
            try await ada.grant("viewer", on: both, to: "crew")
            for (name, recipient) in [("a", "ben"), ("b", "ben"), ("c", "crew")] {
                _ = try await Self.share("ada/\(name)", by: ada, with: recipient)
            }
            try await ben.wait(.seconds(1))
            let pages = try await ben.pages("shares/with-me?limit=\(limit)").map {
                $0.list("shares")
            }
            expectTrue(pages.allSatisfy { $0.count <= limit })
            let shares: [String] = pages.joined().map { share in
                let (name, state) = (share["file"]?["name"]?.text, share["state"]?.text)
                return "\(name ?? "") \(state ?? "")"
            }
            expectEqual(
                shares.sorted(),
                ["a pending", "b pending", "both accepted", "both accepted", "c pending"])
        }
    }

    @Test(arguments: ["revoke", "add", "answer"])
    func `a change between pages doesn't skip or repeat other shares`(change: String) throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            var ids: [String] = []
            for name in ["a", "b", "c", "d"] {
                ids.append(try await Self.share("ada/\(name)", by: ada, with: "ben"))
                try await ben.wait(.seconds(1))
            }
            let target = "shares/with-me?limit=2"
            var pages = [try await ben.get(target)]
            switch change {
            case "revoke": try await ada.expect(204, "DELETE files/\(ids[3])/grants/ben")
            case "add": _ = try await Self.share("ada/new", by: ada, with: "ben")
            default: try await ben.accept(ids[0])
            }
            try await ben.wait(.seconds(1))
            while let cursor = pages.last?.value("next_cursor").text {
                pages.append(try await ben.get("\(target)&cursor=\(cursor)"))
            }
            let shares = pages.flatMap { $0.list("shares") }
            let names: [String] = shares.compactMap { $0["file"]?["name"]?.text }
            expectEqual(names.filter { $0 != "a" && $0 != "new" }.sorted(), ["b", "c", "d"])
        }
    }

    @Test func `pages of drives, uploads and given shares have each entry once`() throws {
        try APIClient.run(nodeCount: 1, withSlotsFor: ["archive"]) { ada, ben in
            try await ada.createTeam((ben, "manager"))
            try await ada.expect(201, "POST teams/crew/drives", ["name": "archive"])
            try await ben.eventually { try await ben.drives().count == 3 }
            for path in ["ben/a", "ben/b", "crew/c", "archive/d"] {
                _ = try await ben.link(Self.share(path, by: ben, with: "ada"))
                try await ben.expect(201, "POST uploads", ["path": "\(path)/new", "size": 1])
            }
            for (target, lists, count) in [
                ("drives", ["drives"], 3), ("uploads", ["uploads"], 4),
                ("shares/by-me", ["grants", "links"], 6),
            ] {
                let whole = try await ben.get(target)
                let pages = try await ben.pages("\(target)?limit=1")
                expectEqual(pages.count, count)
                for list in lists { expectEqual(pages.flatMap { $0.list(list) }, whole.list(list)) }
                try await ben.expect(400, "GET \(target)?cursor=!")
            }
        }
    }

    @Test func `an unanswered share that has vanished isn't taken for revoked with another`() throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let lost = try await Self.share("ada/lost", by: ada, with: "ben")
            let kept = try await Self.share("ada/kept", by: ada, with: "ben")
            try await ben.accept(lost)
            try await ada.expect(204, "DELETE files/\(lost)/grants/ben")
            try await ben.wait(.seconds(1))
            // Released clients name no folder.
            try await ben.get("mounts").has(["hidden": ["\(kept)"], "revoked": ["\(lost)"]])
        }
    }

    @Test func `sync learns that an unanswered share was revoked`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let id = try await Self.share("ada/plans", by: ada, with: "ben")
            try await ben.wait(.seconds(1))
            try await ben.withFolder("\(id)/sub") { folder in
                try await ada.expect(204, "DELETE files/\(id)/grants/ben")
                try await ben.wait(.seconds(1))
                try await ben.get("mounts").has(["revoked": []])
                expectTrue(try await folder.isRevoked())
            }
        }
    }
}
