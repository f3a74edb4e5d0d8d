import Cryptography
import Formats
import Primitives
import SimulatedAPI
import SimulatedRuntime
import TestSupport
import Testing

@Suite struct TwoFactorOperationsTests {
    /// Returns the code that an authenticator app shows, `steps` of 30 seconds from now.
    private static func code(_ secret: String, _ steps: Int64, _ user: APIClient) -> JSONValue {
        let step = Int64(user.testbed[0].environment.wallClock.seconds / 30) + steps
        return .text(TOTP(secret: Base32.decode(secret) ?? []).code(of: UInt64(step)))
    }

    /// Enables two-factor authentication with the previous step's code.
    private static func enable(_ user: APIClient) async throws -> (String, recovery: [JSONValue]) {
        let secret = try await user.expect(201, "POST me/two-factor").string("secret")
        let enabled = try await user.expect(
            200, "PUT me/two-factor", ["secret": "\(secret)", "code": self.code(secret, -1, user)])
        return (secret, enabled.list("recovery_codes"))
    }

    private static func expectRejected(_ code: JSONValue, _ user: APIClient) async throws {
        let request: JSONValue = [
            "username": "\(user.name)", "password": "\(APIClient.password)", "code": code,
        ]
        try await user.anonymous.expect(401, "POST sessions", request)
            .hasCode("code-needed").has(["field": "code"])
    }

    @Test func `a proposed secret takes effect only with a valid code`() throws {
        try APIClient.run { _, ben in
            expectEqual(
                try await ben.get("me/two-factor").json, ["enabled": false, "required": false])
            let proposal = try await ben.expect(201, "POST me/two-factor")
            let (secret, url) = (proposal.string("secret"), proposal.string("url"))
            expectTrue(url.hasPrefix("otpauth://totp/") && url.contains("secret=\(secret)"), url)
            try await ben.expect(
                400, "PUT me/two-factor", ["secret": "\(secret)", "code": "12345"]
            )
            .has(["field": "code"])
            try await ben.signIn()

            let (_, recovery) = try await Self.enable(ben)
            expectEqual(Set(recovery.compactMap(\.text)).count, 10)
            try await ben.at(2).get("me/two-factor").has(["enabled": true])
        }
    }

    @Test func `signing in needs a current code, which works once`() throws {
        try APIClient.run { _, ben in
            let (secret, _) = try await Self.enable(ben)
            for code in [.null, "000000", Self.code(secret, -1, ben), Self.code(secret, 9, ben)] {
                try await Self.expectRejected(code, ben)
            }
            // Asking without a code is no failure.
            let lines = ben.testbed.simulator.trace.lines.filter { !$0.contains("the sign-in") }
            expectEqual(lines.count { $0.contains("wrong two-factor code") }, 3)
            let code = Self.code(secret, 0, ben)
            try await ben.at(1).signIn(["code": code])
            try await Self.expectRejected(code, ben.at(2))
        }
    }

    @Test(arguments: [1, 2]) func `a node with a wrong clock accepts correct codes`(node: Int)
        throws
    {
        try APIClient.run { _, ben in
            ben.testbed[node].jumpWallClock(by: .seconds(3_600))
            try await ben.wait(.seconds(10))
            let (secret, _) = try await Self.enable(ben.at(node))
            try await ben.at(node).signIn(["code": Self.code(secret, 0, ben)])
        }
    }

    @Test func `a recovery code works once`() throws {
        try APIClient.run { _, ben in
            let (_, recovery) = try await Self.enable(ben)
            try await ben.at(1).signIn(["code": recovery[0]])
            try await Self.expectRejected(recovery[0], ben.at(2))
        }
    }

    @Test func `changing the password needs a code, and keeps two-factor authentication on`() throws
    {
        try APIClient.run { _, ben in
            let (secret, recovery) = try await Self.enable(ben)
            let new: JSONValue = ["password": "battery staple"]
            let change = new.with(["current_password": "\(APIClient.password)"])
            try await ben.expect(401, "PUT me/password", change)
            let code = recovery[1].text?.uppercased() ?? ""
            try await ben.expect(204, "PUT me/password", change.with(["code": "\(code)"]))
            let session = try await ben.signIn(new.with(["code": Self.code(secret, 1, ben)]))
            try await session.get("me/two-factor").has(["enabled": true])
        }
    }

    @Test func `if it is required, a password only allows setting it up`() throws {
        try APIClient.run { ada, ben in
            let device = try await ben.signIn(["scope": ["role": "manager"]])
            let dav = DAVClient(ben, root: "/dav/ben/")
            try await dav.create("before")
            try await ada.expect(204, "PATCH policy", ["require_two_factor": true])
            try await ada.wait(.seconds(7))

            for user in [ada, ben.at(1), try await ben.signIn()] {
                try await user.get("me").has(["needs_two_factor": true])
                try await user.expect(403, "GET drives").hasCode("two-factor-required")
                try await user.expect(403, "POST access-keys").hasCode("two-factor-required")
                try await user.expect(403, "GET /\(user.name)?list-type=2")
            }
            try await dav.expect(403, "GET before")
            try await dav.with(password: ben.token).expect(403, "GET before")
            let appPassword: JSONValue = [
                "username": "ben", "password": "\(APIClient.password)",
                "scope": ["role": "manager"],
            ]
            try await ben.anonymous.expect(403, "POST sessions", appPassword)
            try await ben.anonymous.expect(
                401, "POST sessions", appPassword.with(["password": "wrong password"]))
            try await device.get("drives")

            _ = try await Self.enable(ben)
            for client in ben.atEveryEdge { try await client.get("drives") }
            try await ben.expect(409, "DELETE me/two-factor")
        }
    }

    @Test func `an administrator's reset is in the user's audit log`() throws {
        try APIClient.run { ada, ben in
            _ = try await Self.enable(ben)
            expectEqual(try await ada.get("users").list("users")[1]["two_factor"], true)
            try await ada.expect(204, "DELETE users/ben/two-factor")
            try await ben.signIn()
            let log = try await ben.get("audit").rows("entries", "username", "description")
            expectTrue(log.contains("ada Turned off two-factor authentication"), "\(log)")
        }
    }

    @Test func `signing in needs no code after two-factor authentication is turned off`() throws {
        try APIClient.run { _, ben in
            _ = try await Self.enable(ben)
            try await ben.expect(204, "DELETE me/two-factor")
            try await ben.signIn()
        }
    }
}
