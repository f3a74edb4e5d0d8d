import Formats
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite(.short) struct FailedSignInTests {
    private static func guess(_ name: String, _ client: APIClient) async throws {
        try await client.anonymous.request(
            "POST sessions", ["username": .text(name), "password": "a-wrong-guess"])
    }

    private static func lines(_ client: APIClient) -> [String] {
        client.testbed.simulator.trace.lines.filter { $0.contains("message=\"sign-in failed\"") }
    }

    @Test func `a wrong password is logged and audited with its address`() throws {
        try APIClient.run { ada, ben in
            try await Self.guess("ben", ben)
            try await ben.wait(.seconds(1))
            let address = ben.testbed.cluster.clientMachine.host
            try await ada.get("audit?drive=ben&about=account").value("entries.0").has([
                "action": "signInFailed", "description": "Failed to sign in: wrong password",
                "address": .text(address), "session": "",
            ])
            let line = Self.lines(ben).joined()
            expectTrue(line.contains("client=\(address)") && line.contains("user=ben"), line)
        }
    }

    @Test func `WebDAV and the Nextcloud login record failures too`() throws {
        try APIClient.run { _, ben in
            try await ben.anonymous.expect(
                401, "GET /dav/ben/", headers: ["Authorization": "Basic YmVuOndyb25n"])
            try await ben.anonymous.expect(
                401, "POST /index.php/login/flow", text: "username=ben&password=other",
                headers: ["Content-Type": "application/x-www-form-urlencoded"])
            expectEqual(Self.lines(ben).count { $0.contains("user=ben") }, 2)
        }
    }

    @Test func `an unknown name isn't logged, since it may be a password`() throws {
        try APIClient.run { _, ben in
            try await Self.guess("My secret!", ben)
            expectEqual(Self.lines(ben).count { $0.contains("unknown user") }, 1)
            expectEqual(ben.testbed.simulator.trace.lines.filter { $0.contains("My secret") }, [])
        }
    }

    @Test(.full) func `a flood takes a bounded number of lines and entries, and is counted`() throws
    {
        try APIClient.run { _, ben in
            for _ in 0..<30 { try await Self.guess("ben", ben) }
            try await ben.wait(.seconds(302))
            expectEqual(Self.lines(ben).count, 20)
            let entries = try await ben.get("audit?drive=ben").list("entries")
            expectEqual(entries.map { $0.value("count") }, [20] + Array(repeating: 1, count: 10))
        }
    }
}
