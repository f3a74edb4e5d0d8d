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

@Suite(.short) struct ReceivedShareTests {
    @Test func `an upload-only folder is listed while the revocation of another share of it lags`()
        throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.createTeam((ben, "viewer"))
            try await ada.grant("uploader", on: "ada:1", to: "crew")
            let sender = try #require(UserName("ada"))
            let stale = ShareNotice(
                item: DriveItem(.root, in: sender.drive), recipient: try #require(UserName("ben")),
                role: .viewer, name: "ada", isFolder: true, sharedBy: sender,
                change: VersionID(rawValue: 1))
            let group = try #require(
                try ada.testbed.node(0).cluster.group(owning: stale.recipient.slot))
            _ = try await ada.testbed.submit(AnyCommand(RecordShare(stale)), in: group)
            try await ben.wait(.seconds(1))
            try await ben.accept("ada:1")
            let listing = try await ben.expect(207, "PROPFIND /dav/", headers: ["Depth": "1"])
            expectTrue(listing.text.contains("/dav/ada/"))
        }
    }

    @Test(arguments: [("viewer", "ada/a/b"), ("uploader", "ada/a")])
    func `a share can't be accepted while its folder is in the trash`(role: String, deleted: String)
        throws
    {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.create("ada/a/b/x")
            let folder = try await ada.id("ada/a/b")
            let trashed = try await ada.id(deleted)
            try await ada.grant(role, on: folder, to: "ben")
            try await ben.eventually { try await ben.get("me/notifications").value("unread") == 1 }
            try await ada.expect(200, "DELETE files/\(trashed)")
            expectEqual(try await ben.get("me/notifications").list("notifications"), [])
            try await ben.expect(404, "PATCH shares/with-me/\(folder)", ["state": "accepted"])
            try await ada.expect(200, "POST trash/\(trashed)/restore")
            try await ben.expect(204, "PATCH shares/with-me/\(folder)", ["state": "accepted"])
        }
    }

    @Test(.ci) func `a sender's oldest unanswered share is listed and accepted`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let oldest = try await ada.create("ada/oldest")
            try await ada.grant("viewer", on: oldest, to: "ben")
            try await ada.wait(.seconds(1))
            try await ada.create((0..<110).map { "\($0)" }, in: "ada/d")
            for index in 0..<110 {
                try await ada.grant("viewer", on: ada.id("ada/d/\(index)"), to: "ben")
            }
            try await ada.wait(.seconds(2))
            expectEqual(
                try await ben.pages("shares/with-me?").map { $0.list("shares").count }, [100, 11])
            try await ben.expect(204, "PATCH shares/with-me/\(oldest)", ["state": "accepted"])
            try await ben.expect(404, "PATCH shares/with-me/ben:1", ["state": "accepted"])
        }
    }

    @Test(.full) func `WebDAV lists an upload-only folder behind pages of newer shares`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ada.grant("uploader", on: "ada:1", to: "ben")
            try await ada.wait(.seconds(1))
            let sender = try #require(UserName("ada"))
            let recipient = try #require(UserName("ben"))
            let group = try #require(try ada.testbed.node(0).cluster.group(owning: recipient.slot))
            for number in 2..<1_200 as Range<UInt64> {
                let notice = ShareNotice(
                    item: DriveItem(ItemNumber(rawValue: number), in: sender.drive),
                    recipient: recipient, role: .viewer, name: "a", isFolder: true,
                    sharedBy: sender, change: VersionID(rawValue: 1))
                _ = try await ada.testbed.submit(AnyCommand(RecordShare(notice)), in: group)
            }
            try await ben.expect(207, "PROPFIND /dav/ada/", headers: ["Depth": "1"])
        }
    }
}
