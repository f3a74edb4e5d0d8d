import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import Formats
import HTTPSyntax
import IORuntime
import Mail
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// Signing in with OpenID Connect, against a provider that forges.
@Suite struct SignOnTests {
    private static let zoe: JSONValue = ["sub": "z", "preferred_username": "Zoe"]

    @Test(.ci) func `a first sign-in creates an account, which only issuer and subject identify`()
        throws
    {
        try APIClient.run(hasAllSlots: true) { ada, ben in
            let provider = try await ForgingProvider(ada, ["quota_gb": "2"])
            let profile: JSONValue = [
                "name": "Zoë", "email": "zoe@example.com", "email_verified": true,
            ]
            let zoe = try await provider.signIn(Self.zoe.with(profile))
            try await zoe.get("me").has([
                "username": "zoe", "display_name": "Zoë", "email_confirmed": true, "sso": true,
                "administrator": false, "drive": ["quota_bytes": 2_000_000_000],
            ])
            expectEqual(
                try await provider.signIn(["sub": "z", "preferred_username": "ada"]).name, "zoe")
            let twin = try await provider.signIn(Self.zoe.with(profile).with(["sub": "Z"]))
            try await twin.get("me").has(["username": "zoe-2", "email_confirmed": false])
            try await ada.expect(201, "POST teams", ["name": "crew"])
            for name in ["ada", "crew", "root"] {
                let other = try await provider.signIn([
                    "sub": "\(name)", "preferred_username": "\(name)",
                ])
                expectEqual(other.name, "\(name)-2")
            }
            try await ben.signIn()
            try await ada.expect(204, "DELETE users/zoe?new_owner=nobody")
            try await provider.attempt(Self.zoe).refuses("disabled")
            let lines = ada.testbed.simulator.trace.lines
            expectEqual(lines.count { $0.contains("s3cret") || $0.contains("eyJ") }, 0)
        }
    }

    @Test(.ci) func `a new account doesn't get the name of a bucket's owner`() throws {
        try APIClient.run(hasAllSlots: true) { ada, _ in
            let (bucket, owner) = (try #require(BucketName("dumps")), try #require(OwnerID("zoe")))
            _ = try await ada.testbed.retry {
                await $0.withAccess(on: ada.testbed[0]) { access, _, deadline in
                    try await access.buckets.createBucket(bucket, owner: owner, deadline: deadline)
                }
            }
            expectEqual(try await ForgingProvider(ada).signIn(Self.zoe).name, "zoe-2")
        }
    }

    @Test func `a forged or misdirected token signs nobody in`() throws {
        try APIClient.run(withSlotsFor: ["zoe"]) { ada, _ in
            let provider = try await ForgingProvider(ada)
            let stranger = try ForgingProvider.makeKey()
            let cases: [(claims: JSONValue, header: JSONValue, P256PrivateKey?, String)] = [
                ([:], [:], stranger, "signed with one of"),
                (
                    [:], ["jwk": ForgingProvider.jwk(stranger), "kid": "2"], stranger,
                    "signed with one of"
                ),
                ([:], ["alg": "none"], nil, "RS256 or ES256"),
                ([:], ["alg": "HS256"], nil, "RS256 or ES256"),
                ([:], ["alg": "RS256"], nil, "signed with one of"),
                (["iss": "https://id.example.com/realm"], [:], nil, "claim iss"),
                (["aud": "mail"], [:], nil, "claim aud"),
                (["aud": ["files", "mail"], "azp": "mail"], [:], nil, "claim azp"),
                (["nonce": "other"], [:], nil, "claim nonce"),
                (["nonce": .null], [:], nil, "claim nonce"),
                (["exp": .integer(provider.now - 90)], [:], nil, "expired"),
                (["auth_time": .integer(provider.now - 2 * 86_400)], [:], nil, "max_age"),
            ]
            for (claims, header, key, reason) in cases {
                let flow = try await provider.begin()
                let code = try provider.authorize(
                    flow, Self.zoe.with(claims), header: header, key: key)
                try await provider.finish(flow, code: code).refuses(reason)
            }
            let flow = try await provider.begin()
            let code = try provider.authorize(flow, Self.zoe, userInfo: ["sub": "other"])
            try await provider.finish(flow, code: code).refuses("claim sub")
            expectEqual(try await ada.get("users").rows("users", "username"), ["ada", "ben"])
            // Unknown keys don't make the cluster flood the provider, but a new key is found.
            expectTrue(provider.state.withLock { $0.keyRequests } <= 2)
            provider.state.withLock { ($0.key, $0.keyID) = (stranger, "2") }
            try await ada.wait(.seconds(11))
            try await provider.signIn(Self.zoe)
        }
    }

    @Test func `a code works once, and only in the browser and tab that asked for it`() throws {
        try APIClient.run(withSlotsFor: ["zoe"]) { ada, _ in
            let provider = try await ForgingProvider(ada)
            var first = try await provider.begin(["route": "//evil.example/\r\nX: y"])
            var second = try await provider.begin()
            let code = try provider.authorize(first, Self.zoe)
            let start = provider.now
            try await provider.finish(second, code: code).refuses("refused the code")
            expectTrue(provider.now >= start + 2, "wrong codes must be slow")
            var stolen = first
            stolen.cookie = second.cookie
            try await provider.finish(stolen, code: code).refuses("started in this browser")
            // Another cookie under the right name has another verifier.
            stolen.cookie = String(
                first.cookie.prefix { $0 != "=" } + second.cookie.drop { $0 != "=" })
            try await provider.finish(stolen, code: code).refuses("refused the code")
            first.cookie += "; " + second.cookie
            second.cookie = first.cookie
            let response = try await provider.finish(first, code: code)
            expectEqual(response.requiredHeader("location"), "/ui/#///evil.example/X:y")
            try await provider.finish(first, code: code).refuses("already used")
            let other = try await provider.finish(
                second, code: provider.authorize(second, Self.zoe))
            expectEqual(try await provider.client(of: other).name, "zoe")
        }
    }

    @Test func `an account is linked only from its session or its invitation`() throws {
        try APIClient.run(withSlotsFor: ["cat"]) { ada, ben in
            let provider = try await ForgingProvider(ada, ["create_accounts": "off"])
            let claims: JSONValue = ["sub": "b", "preferred_username": "ben"]
            try await provider.attempt(claims).refuses("No account is linked")
            let password = Base64.encode(Array("ben:\(APIClient.password)".utf8))
            let basic = ["Authorization": "Basic \(password)", "Depth": "0"]
            try await ben.expect(207, "PROPFIND /dav/ben/", headers: basic)
            expectEqual(try await provider.attempt(claims, as: ben).statusCode, 200)
            expectEqual(try await provider.signIn(claims).name, "ben")
            try await ben.wait(.seconds(2))
            try await ben.expect(401, "PROPFIND /dav/ben/", headers: basic)
            try await ada.expect(409, "POST users/ben/invitation").hasCode("sso-required")
            let kinds = try await ben.get("me/notifications").rows("notifications", "kind")
            expectTrue(kinds.contains("identityLinked"))
            try await provider.attempt(claims, as: ada).refuses("another account")

            let token = try await ada.expect(201, "POST users", ["username": "cat"]).string(
                "invitation.token")
            try await provider.attempt(["sub": "c"], ["username": "ada", "invitation": "\(token)"])
                .refuses("expired")
            let invitation: JSONValue = ["username": "cat", "invitation": "\(token)"]
            expectEqual(try await provider.signIn(["sub": "c"], invitation).name, "cat")
            try await provider.attempt(["sub": "d"], invitation).refuses("expired")

            try await ada.expect(204, "DELETE users/ben/sso")
            try await ben.wait(.seconds(1))
            try await ben.expect(401, "GET me")
            try await provider.attempt(claims).refuses("No account is linked")
        }
    }

    @Test func `a flow that an attacker writes gains nothing by a session's hash`() throws {
        // This name has the slot of ben's sessions.
        let twin = try #require(
            (0...).lazy.map { "eve\($0)" }.first { UserName($0)?.slot == UserName("ben")?.slot })
        try APIClient.run { ada, ben in
            let provider = try await ForgingProvider(ada)
            let (name, hash) = (try #require(UserName("ben")), TokenHash(of: ben.token))
            let claims: JSONValue = ["sub": "e", "preferred_username": .text(twin)]
            let cases: [(SignOnFlow.Purpose, reason: String)] = [
                (.invitation(token: Base64.encodeForURL(hash.sha256), of: name), "expired"),
                (.pendingApp(login: hash), "disabled"),
            ]
            for (purpose, reason) in cases {
                let flow = try await provider.forge(purpose)
                try await provider.finish(flow, code: provider.authorize(flow, claims))
                    .refuses(reason)
            }
            try await ben.wait(.seconds(2))
            try await ben.get("me").has(["username": "ben", "sso": false])
        }
    }

    @Test func `a code that was sent elsewhere than to the callback signs nobody in`() throws {
        try APIClient.run(withSlotsFor: ["zoe"]) { ada, _ in
            let provider = try await ForgingProvider(ada)
            for path in ["", "/eve/log", "/eve/v1/sso/callback", "?/v1/sso/callback"] {
                let flow = try await provider.forge(.browser, redirectURI: "https://h" + path)
                try await provider.finish(flow, code: provider.authorize(flow, Self.zoe))
                    .refuses("refused the code")
            }
            let flow = try await provider.forge(.browser)
            let response = try await provider.finish(flow, code: provider.authorize(flow, Self.zoe))
            expectEqual(try await provider.client(of: response).name, "zoe")
        }
    }

    @Test(.full) func `a link that is refused stores no claim`() throws {
        try APIClient.run { ada, ben in
            let provider = try await ForgingProvider(ada)
            let name = try #require(UserName("ben"))
            try await ben.wait(UserSession.maxAuthenticationAge)
            let purposes: [SignOnFlow.Purpose] = [
                .invitation(token: "wrong", of: name), .session(token: ben.token),
            ]
            for purpose in purposes {
                let flow = try await provider.forge(purpose)
                try await provider.finish(flow, code: provider.authorize(flow, ["sub": "e"]))
                    .refuses("expired")
            }
            let query = IdentityClaimQuery(TokenHash(of: "sub\n\(ForgingProvider.issuer)\ne"))
            let reply = await ada.testbed.client.withAccess(on: ada.testbed[0]) {
                access, _, deadline in
                try await access.metadata.cluster.query(query, deadline: deadline).found == nil
            }
            expectEqual(try reply?.get(), true)
        }
    }

    @Test func `a sensitive action needs a fresh sign-in as the same identity`() throws {
        try APIClient.run(withSlotsFor: ["zoe"]) { ada, _ in
            let provider = try await ForgingProvider(ada)
            try await ada.expect(204, "PATCH policy", ["require_two_factor": true])
            let old = Self.zoe.with(["auth_time": .integer(provider.now - 3_600)])
            let zoe = try await provider.signIn(old)
            let body: JSONValue = ["scope": ["role": "viewer"]]
            expectEqual(try await provider.begin(as: zoe).parameters["max_age"], "60")
            try await provider.attempt(old, as: zoe).refuses("max_age")
            try await provider.attempt(Self.zoe.with(["auth_time": .null]), as: zoe).refuses(
                "auth_time")
            try await provider.attempt(["sub": "other"], as: zoe).refuses("somebody else")
            try await zoe.expect(403, "POST me/file-sessions", body).hasCode(
                "reauthentication-required")
            try await provider.attempt(Self.zoe, as: zoe)
            let token = try await zoe.expect(201, "POST me/file-sessions", body).string("token")
            try await APIClient(zoe.testbed, "zoe", token: token).expect(403, "PUT content/zoe/a")

            try await ada.testbed.configure(.signOn, ["trust_max_age": "on"])
            let timeless = Self.zoe.with(["auth_time": 0])
            let other = try await provider.signIn(timeless)
            try await other.expect(403, "POST me/file-sessions", body)
            try await provider.attempt(timeless, as: other)
            try await other.expect(201, "POST me/file-sessions", body)
        }
    }

    @Test func `while passwords are off, only a local administrator has one`() throws {
        try APIClient.run(withSlotsFor: ["zoe", "cat"]) { ada, ben in
            let token = try await ada.expect(201, "POST users", ["username": "cat"]).string(
                "invitation.token")
            let provider = try await ForgingProvider(
                ada, ["passwords": "off", "admin_group": "it"])
            let password: JSONValue = ["password": "\(APIClient.password)"]
            try await ben.expect(401, "POST sessions", password.with(["username": "ben"])).hasCode(
                "sso-required")
            try await ben.expect(
                409, "POST invitations", password.with(["username": "cat", "token": "\(token)"]))
            try await provider.attempt(["sub": "a"], as: ada)
            try await ada.signIn().get("me").has(["sso": true, "administrator": true])
            let zoe = try await provider.signIn(Self.zoe.with(["groups": ["it"]]))
            try await zoe.expect(409, "PATCH users/ada", ["administrator": false]).hasCode(
                "last-administrator")
            try await ada.expect(400, "PATCH config/sso", ["issuer": ""]).has(["field": "passwords"]
            )
        }
    }

    @Test(.full) func `passwords stay off while the set that has the configuration is down`() throws
    {
        let names = (0..<99).lazy.compactMap { BucketName("user\($0)") }
        let name = try #require(names.first { $0.slot.rawValue >= 1 << 15 })
        var settings = Testbed.splitting(nodes: 11)
        settings.dataGroups = 2
        settings.buckets += [name, try #require(BucketName("ada"))]
        try Testbed(settings).run(within: .seconds(900)) { testbed in
            let table = try await testbed.awaitTable("the configuration's group moves") {
                $0.groups[1].voters != $0.groups[2].voters && $0.groups[1].formerVoters.isEmpty
            }
            let user = try await APIClient(testbed, name.text)
            try await user.wait(.seconds(90))
            _ = try await ForgingProvider(APIClient(testbed, "ada"), ["passwords": "off"])
            for node in table.groups[1].voters.suffix(3) { testbed[Int(node.rawValue) - 1].crash() }
            let body: JSONValue = [
                "username": .text(name.text), "password": "\(APIClient.password)",
            ]
            try await user.anonymous.expect(503, "POST sessions", body)
        }
    }

    @Test func `a reset link sets no password once that is ruled out`() throws {
        try MailFixture.run { world in
            let (ada, ben) = (world.ada, world.ben)
            try await world.askForReset()
            let token = try await world.mail("Reset your password").token
            let body: JSONValue = ["username": "ben", "token": token, "password": "brand new"]
            let provider = try await ForgingProvider(ada, ["passwords": "off"])
            try await world.mail(
                "The server's settings for “Single sign-on” were changed", to: MailFixture.adas)
            try await ben.anonymous.expect(409, "PUT password-reset", body)
            try await ada.expect(200, "PATCH config/sso", ["passwords": "on"])
            try await provider.attempt(["sub": "b"], as: ben)
            try await world.mail("Your account was linked to single sign-on")
            try await ben.anonymous.expect(410, "PUT password-reset", body)
            try await world.askForReset()
            try await ben.wait(.seconds(5))
            expectEqual(world.subjects(to: MailFixture.bens).count { $0.hasPrefix("Reset") }, 1)
        }
    }

    @Test func `a mailed invitation links an identity, and a reset link doesn't`() throws {
        try MailFixture.run { world in
            let provider = try await ForgingProvider(world.ada, ["create_accounts": "off"])
            try await world.askForReset()
            let reset = try await world.mail("Reset your password").token
            try await provider.attempt(["sub": "c"], ["username": "ben", "invitation": reset])
                .refuses("expired")
            let cleo: JSONValue = ["username": "cleo", "email": .text(MailFixture.unused)]
            try await world.ada.expect(201, "POST users", cleo)
            let mail = try await world.mail("Your invitation to Holdfast", to: MailFixture.unused)
            let invitation: JSONValue = ["username": "cleo", "invitation": mail.token]
            expectEqual(try await provider.signIn(["sub": "c"], invitation).name, "cleo")
        }
    }

    @Test(.ci) func `apps sign in through a link on the page that warns their user`() throws {
        try APIClient.run(withSlotsFor: ["zoe"], hasAllSlots: true) { ada, _ in
            let (provider, app) = (try await ForgingProvider(ada), ada.anonymous)
            func approve(_ page: String) async throws -> APIResponse {
                let page = try await app.get(page)
                expectTrue(page.text.contains("Continue with Example &lt;ID&gt;"), page.text)
                let link = try #require(page.text.firstMatch(of: /href="(https:[^"]+)"/)?.1)
                let flow = ForgingProvider.Flow(
                    url: String(link.replacing("&amp;", with: "&")), page)
                return try await provider.finish(flow, code: provider.authorize(flow, Self.zoe))
            }
            let begun = try await app.expect(200, "POST /index.php/login/v2")
            let poll = "POST /index.php/login/v2/poll?token=\(begun.string("poll.token"))"
            try await app.expect(404, poll)
            expectTrue(try await approve(begun.string("login")).text.contains("Return to the app"))
            let polled = try await app.at(1).expect(200, poll).has(["loginName": "zoe"])
            let location = try await approve("/index.php/login/flow").requiredHeader("location")
            let redirected = try #require(
                location.wholeMatch(of: /nc:.*&user:zoe&password:(.*)/)?.1)
            for token in [polled.string("appPassword"), String(redirected)] {
                let device = APIClient(ada.testbed, "zoe", token: token)
                try await device.put("zoe/a", "a")
                try await device.expect(403, "GET sessions")
            }
        }
    }

    @Test func `a logout at the provider signs out the browsers that it names`() throws {
        try APIClient.run(withSlotsFor: ["zoe"]) { ada, _ in
            let provider = try await ForgingProvider(ada)
            var clients: [APIClient] = []
            for sid in ["1", "2", .null, "4"] as [JSONValue] {
                clients.append(try await provider.signIn(Self.zoe.with(["sid": sid])))
            }
            let token = try await clients[0].expect(201, "POST me/file-sessions", [:]).string(
                "token")
            clients.append(APIClient(ada.testbed, "zoe", token: token))
            func signedIn() async throws -> [Int] {
                try await ada.wait(.seconds(1))
                var found: [Int] = []
                for (number, client) in clients.enumerated()
                where try await client.request("GET me").isSuccess { found.append(number) }
                return found
            }
            expectEqual(
                try await provider.logOut(["sub": "z"], key: ForgingProvider.makeKey()), 400)
            expectEqual(try await provider.logOut(["sub": "z", "events": .null]), 400)
            expectEqual(try await provider.logOut(["sub": "z", "aud": "mail"]), 400)
            expectEqual(try await provider.logOut(["sub": "nobody"]), 200)
            // A token from before these sessions.
            expectEqual(
                try await provider.logOut(["sub": "z", "iat": .integer(provider.now - 300)]), 200)
            expectEqual(try await signedIn(), [0, 1, 2, 3, 4])
            try await provider.logOut(["sid": "1"])
            expectEqual(try await signedIn(), [1, 2, 3, 4])
            try await provider.logOut(["sub": "z", "sid": "2"])
            expectEqual(try await signedIn(), [3, 4])
            try await provider.logOut(["sub": "z"])
            expectEqual(try await signedIn(), [4])
        }
    }

    @Test func `a flood of sign-ins at a hanging provider keeps nobody else waiting`() throws {
        try APIClient.run(withSlotsFor: ["zoe"]) { ada, ben in
            let provider = try await ForgingProvider(ada)
            let zoe = try await provider.signIn(Self.zoe)
            let flow = try await provider.begin()
            provider.state.withLock { $0.isDown = true }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0..<40 {
                    group.addTask {
                        expectEqual(try await provider.finish(flow, code: "a").statusCode, 502)
                    }
                }
                try await ada.wait(.seconds(1))
                let start = ada.testbed.simulator.now
                try await ben.signIn()
                _ = try await provider.begin(as: zoe)
                expectTrue(ada.testbed.simulator.now - start < .seconds(1))
                try await group.waitForAll()
            }
        }
    }

    @Test func `the test says what is wrong`() throws {
        try APIClient.run { ada, _ in
            let provider = try await ForgingProvider(ada, ["teams": "staff=crew:editor"])
            func first(after changes: JSONValue) async throws -> String {
                try await ada.expect(200, "PATCH config/sso", changes)
                return try await ada.expect(200, "POST config/sso/test", [:]).string(
                    "findings.0.text")
            }
            expectTrue(try await first(after: [:]).contains("no team crew"))
            expectTrue(try await first(after: ["teams": ""]).contains("has a signing key"))
            expectTrue(try await first(after: ["client_secret": "x"]).contains("ID and secret"))
            let issuer: JSONValue = ["issuer": "https://id.example.com/realm"]
            try await ada.expect(400, "PATCH config/sso", issuer).has(["field": "client_secret"])
            let other = issuer.with(["client_secret": "x"])
            expectTrue(
                try await first(after: other).contains("calls itself \(ForgingProvider.issuer)"))
            provider.state.withLock { $0.isDown = true }
            expectTrue(try await first(after: [:]).contains("didn't respond in time"))
            expectTrue(
                try await first(after: other.with(["issuer": "https://10.0.0.9"])).contains(
                    "private"))
            try await ada.expect(
                400, "PATCH config/sso", other.with(["issuer": "http://id.example.com"]))
        }
    }
}
