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

@Suite struct ReceivedShareTests {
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
}
