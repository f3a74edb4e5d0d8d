import Catalog
import ClusterClient
import Formats
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite(.short) struct ClaimReviewTests {
    @Test func `claims end with a membership, even if the edge fails before it revokes them`()
        throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ada, "manager"), (ben, "editor"))
            for user in [ada, ben] {
                let path = "crew/\(user.name)"
                try await user.create(path)
                try await user.expect(201, "POST uploads", ["path": "\(path).new", "size": 3])
                try await user.expect(
                    200, "LOCK /dav/\(path)", text: DAVClient.lockInfo,
                    headers: ["Timeout": "Second-3600"])
            }
            let leave = SetMembership(
                of: try #require(UserName("ben")), in: try #require(UserName("crew")), as: nil)
            let cluster = try ada.testbed.node(0).cluster
            let group = try #require(leave.slot.flatMap(cluster.group(owning:)))
            _ = try await ada.testbed.submit(AnyCommand(leave), in: group)
            try await ada.wait(.seconds(12))
            expectEqual(
                try await ada.get("uploads?drive=crew").rows("uploads", "name"), ["ada.new"])
            for (name, count) in [("ada", 1), ("ben", 0)] {
                let file = try await ada.id("crew/\(name)")
                expectEqual(try await ada.get("files/\(file)/locks").list("locks").count, count)
            }
        }
    }

    @Test func `an upload ends when its folder is moved to where its user can't write`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.create(["a/lost/x", "a/moved/x", "a/kept/x", "b/x"], in: "ada")
            let other = try await ada.id("ada/b")
            for folder in [try await ada.id("ada/a"), other] {
                try await ada.grant("editor", on: folder, to: "ben")
            }
            for (name, parent) in [("lost", "ada:1"), ("moved", other), ("kept", nil)] {
                let folder = try await ada.id("ada/a/\(name)")
                try await ben.expect(201, "POST uploads", ["path": "\(folder)/\(name)", "size": 3])
                guard let parent else { continue }
                try await ada.expect(200, "PATCH files/\(folder)", ["parent_id": "\(parent)"])
            }
            try await ada.wait(.seconds(12))
            let names = try await ada.get("uploads?drive=ada").rows("uploads", "name")
            expectEqual(names.sorted(), ["kept", "moved"])
        }
    }
}
