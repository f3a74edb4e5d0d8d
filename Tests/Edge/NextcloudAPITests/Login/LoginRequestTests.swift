import Formats
import SimulatedAPI
import TestSupport
import Testing

/// How Nextcloud's clients add an account and sign out.
@Suite struct LoginRequestTests {
    private static let listing = "PROPFIND /remote.php/webdav/"
    private static let depth = ["Depth": "0"]

    @Test func `an embedded browser is redirected to a URL with the app password`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let location = try await dora.anonymous
                .expect(303, "POST /index.php/login/flow", dora.loginForm).requiredHeader(
                    "location")
            let prefix = "nc://login/server:\(dora.origin)&user:dora&password:"
            expectTrue(location.hasPrefix(prefix), location)
            try await dora.with(password: String(location.dropFirst(prefix.count)))
                .expect(207, Self.listing, headers: Self.depth)
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `a mobile app accepts the server and the account`(app: MobileApp) throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let stranger = dora.anonymous.with(headers: app.headers)
            // The apps refuse versions below 20, and warn up to 30 unless support is extended.
            let status = try await stranger.expect(200, "GET /status.php")
                .has(["installed": true, "maintenance": false, "extendedSupport": true])
            expectTrue(Int(status.string("version").prefix { $0 != "." }) ?? 0 >= 20)
            expectTrue(!status.string("productname").lowercased().contains("owncloud"))
            for path in ["/remote.php/dav", "/remote.php/dav/"] {
                let challenge = try await stranger.expect(401, "HEAD \(path)")
                expectTrue(challenge.requiredHeader("www-authenticate").hasPrefix("Basic"))
            }

            let phone = try await dora.signIn(app)
            let user = try await phone.ocs("GET cloud/user").has(["id": "dora", "enabled": true])
            expectTrue(user.string("display-name") != "")
            // To the apps, a quota of 0 means that it is unknown.
            expectTrue(user.value("quota.quota").integer(as: Int.self) ?? 0 != 0)
            expectTrue(user.value("quota.used").integer(as: UInt.self) != nil)
            try await phone.expect(200, "HEAD \(dora.root)")

            let server = try await phone.ocs("GET cloud/capabilities").has([
                "version": ["edition": ""]
            ])
            expectTrue(server.string("version.string") != "")
            for path in [
                "version.major", "version.minor", "version.micro", "capabilities.core.pollinterval",
            ] {
                expectTrue(server.value(path).integer(as: Int.self) != nil, path)
            }
        }
    }

    /// Any other status would make the app remove the account or show an error.
    @Test(arguments: MobileApp.allCases)
    func `a mobile app gets 404 for optional features, and can sign out`(app: MobileApp) throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let phone = try await dora.signIn(app)
            for path in [
                "user_status/api/v1/user_status", "recommendations/api/v1/recommendations",
            ] {
                try await phone.ocs("GET apps/\(path)", status: 404)
            }
            try await phone.expect(
                404, "POST /index.php/core/wipe/check", "token=\(phone.password ?? "")")
            try await phone.expect(204, "GET /index.php/204")
            try await phone.ocs("DELETE core/apppassword")
            try await phone.expect(401, "PROPFIND /remote.php/dav/files/dora", headers: Self.depth)
        }
    }

    /// After any other status the client would skip the folder permanently.
    @Test func `a desktop client gets 400 instead of 429 for a rate-limited listing`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            var guesses = 0
            try await dora.api.eventually {
                guesses += 1
                return try await dora.with(password: "guess \(guesses)")
                    .status(Self.listing, headers: ["Depth": "1"]) == 429
            }
            expectTrue(guesses < 15)
            try await dora.desktop.with(password: "another guess")
                .expect(400, "PROPFIND \(dora.root)", headers: ["Depth": "1"])
        }
    }
}
