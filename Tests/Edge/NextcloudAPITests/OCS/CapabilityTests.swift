import Cryptography
import Formats
import Primitives
import SimulatedAPI
import SimulatedRuntime
import TestSupport
import Testing

/// The features that the server advertises to Nextcloud's clients.
@Suite struct CapabilityTests {
    /// Each capability, and the suite that tests it. Clients use every feature that is advertised.
    private static let covered: [(suite: any Sendable, capabilities: String)] = [
        (
            Self.self,
            "checksums.preferredUploadType checksums.supportedTypes core.pollinterval core.webdav-root"
        ),
        (NextcloudLockTests.self, "files.api-feature-lock-type files.locking"),
        (
            AppearanceTests.self,
            """
            theming.name theming.slogan theming.url theming.logo theming.color theming.color-text
            theming.color-element theming.background theming.background-plain
            theming.background-default
            """
        ),
        (BulkUploadTests.self, "dav.bulkupload"),
        (ChunkedUploadTests.self, "dav.chunking files.bigfilechunking"),
        (TrashAndVersionTests.self, "files.undelete files.versioning"),
        (
            ShareRequestTests.self,
            """
            files_sharing.api_enabled files_sharing.default_permissions files_sharing.group_sharing
            files_sharing.public.enabled files_sharing.public.expire_date.enabled
            files_sharing.public.multiple_links files_sharing.public.password.enforced
            files_sharing.public.upload files_sharing.resharing files_sharing.user.expire_date.enabled
            files_sharing.public.upload_files_drop files_sharing.user.send_mail
            """
        ),
        (PushTests.self, "notify_push.endpoints.websocket notify_push.type"),
        (AppNotificationTests.self, "notifications.ocs-endpoints"),
        (AppActivityTests.self, "activity.apiv2"),
        ("EndToEnd/webdav/test_sync.py", "uploadConflictFiles"),
    ]

    private static func paths(in value: JSONValue, below prefix: String = "") -> [String] {
        guard let names = value.names else { return [String(prefix.dropLast())] }
        return names.flatMap { self.paths(in: value.value($0), below: "\(prefix)\($0).") }
    }

    @Test func `every advertised capability has a test`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let advertised = try await dora.with(agent: "mirall/99.0.0").capabilities()
            let covered = Self.covered.flatMap {
                $0.capabilities.split(whereSeparator: \.isWhitespace)
            }
            expectEqual(
                Set(Self.paths(in: advertised)).symmetricDifference(covered.map(String.init)), [])
        }
    }

    @Test func `every supported checksum type detects a damaged upload`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let sums = ["SHA1": SHA1.hash(Array("text".utf8)), "MD5": MD5.hash(Array("text".utf8))]
            try await dora.capabilities().has([
                "checksums": ["supportedTypes": ["SHA1", "MD5"], "preferredUploadType": "SHA1"]
            ])
            for (type, sum) in sums.sorted(by: { $0.key < $1.key }) {
                let checksum = ["OC-Checksum": "\(type):\(Hex.encode(sum))"]
                try await dora.expect(201, "PUT \(type)", "text", headers: checksum)
                try await dora.expect(400, "PUT /dav/dora/\(type)", "next", headers: checksum)
                try await dora.expect(400, "PUT \(type)", "next", headers: checksum)
                try await dora.expectFile(type, "text")
            }
        }
    }

    @Test func `the WebDAV root of older clients has the signed-in user's files`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("a", "b/")
            let root = try await dora.capabilities().string("core.webdav-root")
            let items = try await dora.list("/\(root)/", "oc:id").map(\.json)
            expectEqual(items.count, 3)
            expectEqual(items, try await dora.list("", "oc:id").map(\.json))
        }
    }

    @Test func `the poll interval is in seconds for Nextcloud and milliseconds for ownCloud`()
        throws
    {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.desktop.capabilities().has(["core": ["pollinterval": 60]])
            try await dora.with(agent: "mirall/2.11.0").capabilities()
                .has(["core": ["pollinterval": 30_000]])
        }
    }

    @Test func `an unknown endpoint is logged once for each client version`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let agents = ["mirall/3-test", "mirall/4-test"]
            let paths = [
                "/ocs/v2.php/apps/weather/now", "/ocs/v2.php/\(sharing)/weather",
                "/remote.php/dav/calendars/dora", "/index.php/apps/weather",
            ]
            // A missing file isn't an unknown endpoint.
            for path in paths + ["weather"] {
                for agent in agents + agents {
                    try await dora.with(agent: agent).expect(404, "GET \(path)")
                }
            }
            let log = dora.api.testbed.simulator.trace.lines
            for agent in agents { expectEqual(log.count { $0.contains("=\(agent)") }, paths.count) }
        }
    }
}
