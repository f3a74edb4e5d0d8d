import Formats
import HTTPSyntax
import SimulatedAPI
import Simulation
import TestSupport
import Testing

/// Login Flow v2, in which an app polls while its user approves in a browser.
@Suite struct LoginFlowTests {
    private static let poll = "POST /index.php/login/v2/poll"
    private static let warning = "different network address"

    @Test(.full)
    func `an app signs in once, with each step at another edge and restarts in between`()
        throws
    {
        try DAVClient.run(.nextcloud, hasAllSlots: true) { dora, _ in
            let (app, browser) = (dora.anonymous.with(agent: "A <program>"), dora.anonymous.at(1))
            let flow = try await app.expect(200, "POST /index.php/login/v2")
                .has(["poll": ["endpoint": "\(dora.origin)/index.php/login/v2/poll"]])
            let (page, token) = (flow.string("login"), "token=" + flow.string("poll.token"))
            try await app.at(2).expect(404, Self.poll, token)
            try await dora.api.testbed.restartEveryNode()

            // Anyone can start a flow, so the page must not show a name that they chose.
            let form = try await browser.expect(200, "GET \(page)").text
            expectTrue(form.contains("Unknown app") && !form.contains("program&gt;"), form)
            expectTrue(!form.contains(Self.warning))
            let retry = try await browser.expect(
                401, "POST \(page)", "username=dora&password=wrong")
            expectTrue(retry.text.contains("role=\"alert\"") && !form.contains("role=\"alert\""))
            try await browser.at(2).expect(200, "POST \(page)", dora.loginForm)
            try await dora.api.testbed.restartEveryNode()

            // The iOS app sends the token in the query, and the others in the body.
            let result = try await app.expect(200, "\(Self.poll)?\(token)")
                .has(["server": .text(dora.origin), "loginName": "dora"])
            try await app.at(1).expect(404, Self.poll, token)
            try await browser.expect(404, "GET \(page)")
            let client = dora.with(password: result.string("appPassword")).at(2)
            try await client.expect(207, "PROPFIND ", headers: ["Depth": "0"])
            try await client.expect(200, "DELETE /ocs/v2.php/core/apppassword")
            try await client.expect(401, "PROPFIND ", headers: ["Depth": "0"])
        }
    }

    @Test(.full)
    func `the page warns of an app elsewhere, which can't hide that and still sign in`()
        throws
    {
        try DAVClient.run(.nextcloud, hasAllSlots: true) { dora, _ in
            let (browser, testbed) = (dora.anonymous, dora.api.testbed)
            func sendFromElsewhere(_ target: String) async throws -> APIResponse {
                let response = await testbed.send(
                    .post, "/index.php/login/v2\(target)", [], token: "", at: testbed[0],
                    from: testbed[2])
                return try #require(response)
            }
            let honest = try await sendFromElsewhere("")
            let page = honest.string("login")
            expectTrue(try await browser.expect(200, "GET \(page)").text.contains(Self.warning))
            try await browser.expect(200, "POST \(page)", dora.loginForm)
            let claimed = try await sendFromElsewhere("/poll?token=\(honest.string("poll.token"))")
            expectEqual(claimed.status, .ok)

            // The best forgery is the URL that the victim's own address would get.
            let forged = try await browser.expect(200, "POST /index.php/login/v2")
            try await browser.expect(200, "POST \(forged.string("login"))", dora.loginForm)
            let token = "token=" + forged.string("poll.token")
            expectEqual(try await sendFromElsewhere("/poll?\(token)").status, .notFound)
            try await browser.expect(200, Self.poll, token, headers: DAVClient.form)
        }
    }

    @Test func `an old or malformed URL shows no form`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            for token in ["0-0.1.a.b", "9-9.1.a.b", "0-0.\(Int64.max).a.b", "0-0.x.a.b", "a"] {
                try await dora.anonymous.expect(404, "GET /index.php/login/v2/flow/\(token)")
            }
        }
    }
}
