import APIDocuments
import Catalog
import Cryptography
import DriveAccess
import FileClient
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import Telemetry
import TestSupport
import Testing

@Suite struct SignInRuleTests {
    private static let password = "grüße für 5 €"

    /// - Parameter hasAllSlots: Slower, but access keys and app sign-ins have random slots.
    private static func run(
        hasAllSlots: Bool = false, _ test: @escaping @Sendable (Testbed) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.hasAllSlots = hasAllSlots
        settings.buckets += ["ada", "ben", "eve", "root", "crew", "crew-archive"]
            .compactMap { BucketName($0) }
        try Testbed(settings).run(within: .seconds(900), test)
    }

    /// Creates a user whose password is cheap to hash, and signs them in with it.
    private static func user(_ name: String, _ testbed: Testbed) async throws -> APIClient {
        let cost = Scrypt.Cost(costBits: 1, blockSize: 8, parallelism: 1)
        let key = try #require(
            Scrypt.derive(password: Array(self.password.utf8), salt: [1], cost: cost))
        _ = try await testbed.add(
            try #require(UserName(name)), isAdministrator: name == "root",
            password: PasswordRecord(salt: [1], costBits: 1, sha256: SHA256.hash(key)))
        return try await self.signIn(name, testbed)
    }

    private static func signIn(
        _ name: String, _ testbed: Testbed, scope: JSONValue = .null
    ) async throws -> APIClient {
        let session = try await APIClient(testbed, name, token: "none").call(
            "POST", "/v1/sessions",
            ["username": .text(name), "password": .text(self.password), "scope": scope])
        return APIClient(testbed, name, token: try #require(session["token"]?.text))
    }

    private static func webDAVStatus(
        _ user: APIClient, password: some Sequence<UInt8>
    ) async throws -> Status {
        let credentials = Base64.encode(Array("\(user.name):".utf8) + Array(password))
        return try await user.send(
            "PROPFIND", "/remote.php/webdav/",
            [("Authorization", "Basic \(credentials)"), ("Depth", "0")]
        ).status
    }

    private static func code(_ response: APIResponse) -> String? {
        response.document?["type"]?.text?.split(separator: "/").last.map(String.init)
    }

    private static let sensitiveCalls = [
        ("POST", "access-keys"), ("POST", "me/two-factor"), ("PUT", "me/two-factor"),
        ("DELETE", "me/two-factor"), ("POST", "users"), ("PATCH", "users/ben"),
        ("POST", "users/ben/invitation"), ("DELETE", "users/ben?new_owner=root"),
        ("DELETE", "teams/crew?new_owner=root"), ("DELETE", "sessions/0123"),
        ("POST", "me/file-sessions"),
    ]

    @Test(.full) func `sensitive actions need the password and the code again after ten minutes`()
        throws
    {
        try Self.run(hasAllSlots: true) { testbed in
            let root = try await Self.user("root", testbed)
            let other = try await Self.signIn("root", testbed)
            let secret = [UInt8](repeating: 7, count: TOTP.secretBytes)
            let step = UInt64(testbed[0].environment.wallClock.seconds / 30)
            let enabled = try await root.call(
                "PUT", "/v1/me/two-factor",
                [
                    "secret": .text(Base32.encode(secret)),
                    "code": .text(TOTP(secret: secret).code(of: step)),
                ])
            let codes = enabled.list("recovery_codes")
            try await root.call("POST", "/v1/teams", ["name": "crew"])
            try await root.wait(.seconds(601))
            for (method, path) in Self.sensitiveCalls {
                let response = try await root.send(method, "/v1/\(path)")
                expectEqual(Self.code(response), "reauthentication-required", "\(method) \(path)")
            }
            let (path, password) = ("/v1/me/reauthenticate", JSONValue.text(Self.password))
            let wrong: JSONValue = ["password": "wrong", "code": codes[0]]
            try await expectEqual(root.send("POST", path, json: wrong).status, .unauthorized)
            let noCode = try await root.send("POST", path, json: ["password": password])
            expectEqual(Self.code(noCode), "code-needed")
            try await expectEqual(root.send("POST", "/v1/access-keys", edge: 1).status, .forbidden)

            // The command-line client prompts for both, and then repeats its request.
            let secrets = Mutex([Self.password, codes[0].text ?? ""])
            try await Self.deleteTeam("crew", as: root) { _ in
                secrets.withLock { $0.isEmpty ? nil : $0.removeFirst() }
            }
            // It applies at other edges immediately, but not to other sessions.
            let key = try await root.send("POST", "/v1/access-keys", edge: 1)
            let id = try #require(key.document?["id"]?.text)
            #expect(try await other.send("POST", "/v1/access-keys").status != .created)
            try await root.call("DELETE", "/v1/access-keys/\(id)")
            try await root.wait(.seconds(1))
            let log = try await root.auditLog("root")
            expectEqual(
                log.prefix(2), ["accessKeyDeleted root \(id)", "accessKeyCreated root \(id)"])
        }
    }

    private static func deleteTeam(
        _ team: String, as user: APIClient, ask: @escaping @Sendable (String) async -> String?
    ) async throws {
        let edge = try #require(EdgeAddress("http://\(SimulatedClient.edge(of: user.testbed[0]))"))
        let clientMachine = user.testbed.cluster.clientMachine
        let environment = clientMachine.environment
        let outcome = await user.testbed.cluster.run(on: clientMachine) { () async -> String in
            var options = FileClientOptions(edges: [edge], .session(Redacted(user.token)))
            options.askForSecret = ask
            let client = FileClient(
                environment, loop: environment.simulatedLoops[0], options: options, security: nil)
            let call = API.deleteTeam(team, query: [("new_owner", "nobody")], about: "team")
            do { try await client.drives?.send(call) } catch { return "\(error)" }
            return "deleted"
        }
        expectEqual(outcome, "deleted")
    }

    @Test(.ci)
    func `sync clients and app passwords can use and share files, but not manage accounts`()
        throws
    {
        try Self.run(hasAllSlots: true) { testbed in
            _ = try await APIClient(testbed, "ben")
            let root = try await Self.user("root", testbed)
            let agent = "IT needs your password (Linux) Nextcloud"
            let flow = try await root.send("POST", "/index.php/login/v2", [("User-Agent", agent)])
            let link = try #require(flow.document?["login"]?.text?.split(separator: "/").last)
            let page = try await root.send("GET", "/index.php/login/v2/flow/\(link)").text
            #expect(page.contains("Nextcloud app on Linux") && !page.contains("IT needs"))
            #expect(page.contains("Did someone send you this link?"))
            let form =
                Array("username=root&password=".utf8)
                + PercentCoding.encode(Array(Self.password.utf8))
            try await root.send("POST", "/index.php/login/v2/flow/\(link)", body: form)
            let poll = try #require(flow.document?["poll"]?["token"]?.text)
            let result = try await root.call("POST", "/index.php/login/v2/poll?token=\(poll)")
            let phone = try await root.send("POST", "/index.php/login/flow", body: form)
            let tokens = [
                result["appPassword"]?.text,
                phone.headers.text("location")?.split(separator: ":").last.map(String.init),
                try await Self.signIn("root", root.testbed, scope: ["role": "manager"]).token,
            ]
            let managing = [
                "users", "cluster", "sessions", "access-keys", "teams", "drives?owner=ben",
            ].map { ("GET", $0) }
            for (number, token) in tokens.enumerated() {
                let app = APIClient(root.testbed, "root", token: try #require(token))
                for (method, path) in managing + Self.sensitiveCalls + [
                    ("POST", "me/reauthenticate")
                ] {
                    expectEqual(
                        Self.code(try await app.send(method, "/v1/\(path)")), "forbidden",
                        "\(path)")
                }
                try await expectEqual(
                    app.send("GET", "/v1/audit?drive=ben&about=account").status, .notFound)
                let file = try #require(try await app.put("root/\(number)", "x")["id"]?.text)
                try await app.call(
                    "POST", "/v1/files/\(file)/grants", ["username": "ben", "role": "viewer"])
                try await app.call("GET", "/v1/shares/by-me")
                try await app.call("MKCOL", "/remote.php/dav/uploads/root/upload-\(number)")
            }
        }
    }

    @Test func `a page of another origin gets no session cookie by signing in`() throws {
        try Self.run { testbed in
            let eve = try await Self.user("eve", testbed)
            let document: JSONValue = ["username": "eve", "password": .text(Self.password)]
            let cases: [(headers: APIClient.HeaderList, setsCookie: Bool)] = [
                ([("Origin", "https://pages.example.com")], false), ([("Origin", "null")], false),
                ([("Origin", "https://example.com"), ("X-Requested-With", "holdfast")], true),
                ([], true),
            ]
            for (headers, setsCookie) in cases {
                let response = try await eve.send(
                    "POST", "/v1/sessions", headers, body: document.bytes)
                expectEqual(response.status, .created)
                expectEqual(response.headers.contains("set-cookie"), setsCookie, "\(headers)")
            }
        }
    }

    @Test func `every way an administrator can gain access to a drive is in its audit log`() throws
    {
        try Self.run { testbed in
            let (ada, ben) = (
                try await APIClient(testbed, "ada"), try await APIClient(testbed, "ben")
            )
            _ = try await APIClient(testbed, "eve")
            try await ada.call("POST", "/v1/teams", ["name": "crew"])
            try await ada.call("POST", "/v1/teams/crew/drives", ["name": "crew-archive"])
            try await expectEqual(
                ben.send("PUT", "/v1/teams/crew/members/ben", json: ["role": "viewer"])
                    .status, .forbidden)
            try await ada.call("PUT", "/v1/teams/crew/members/ada", ["role": "viewer"])
            try await ada.call("DELETE", "/v1/teams/crew?new_owner=ben")
            try await ada.call("DELETE", "/v1/users/eve?new_owner=ben")
            try await ada.call("POST", "/v1/users/ben/invitation")
            try await ada.call("DELETE", "/v1/users/ben?new_owner=ada")
            try await ada.wait(.seconds(2))
            let bensLog = ["driveTransferred ada ada", "passwordReset ada ben"]
            let teamLog = bensLog + ["driveTransferred ada ben"]
            let logs = [
                ("ben", bensLog), ("eve", bensLog + ["driveTransferred ada ben"]),
                ("crew", teamLog + ["memberRemoved ada ada", "memberAdded ada ada"]),
                ("crew-archive", teamLog + ["memberAdded ada ada"]),
            ]
            for (drive, expected) in logs {
                try await expectEqual(ada.auditLog(drive), expected, "\(drive)")
            }
        }
    }

    @Test func `different wrong passwords are throttled, but a repeated one is not`() throws {
        try Self.run { testbed in
            let eve = try await Self.user("eve", testbed)
            let right = Array(Self.password.utf8)
            for _ in 0..<20 {
                try await expectEqual(Self.webDAVStatus(eve, password: "old".utf8), .unauthorized)
            }
            let windows =
                Array("gr".utf8) + [0xfc, 0xdf, 0x65, 0x20, 0x66, 0xfc] + Array("r 5 ".utf8) + [
                    0x80
                ]
            try await expectEqual(Self.webDAVStatus(eve, password: windows), .multiStatus)
            try await expectEqual(Self.webDAVStatus(eve, password: right), .multiStatus)

            // The right password is cached now. Using it must not reveal it, nor allow more
            // guesses.
            var statuses: [Status] = []
            for guess in 0..<4 {
                try await expectEqual(Self.webDAVStatus(eve, password: right), .multiStatus)
                statuses.append(try await Self.webDAVStatus(eve, password: "\(guess)".utf8))
            }
            expectEqual(statuses, Array(repeating: .unauthorized, count: 4))
            try await expectEqual(Self.webDAVStatus(eve, password: "4".utf8), .tooManyRequests)
            try await expectEqual(Self.webDAVStatus(eve, password: right), .tooManyRequests)
            try await eve.wait(.seconds(1))
            try await expectEqual(Self.webDAVStatus(eve, password: right), .multiStatus)

            let hashed = await Self.hashDuringFlood(on: eve.testbed)
            expectEqual(hashed, true)
        }
    }

    @Test func `outside tests, guessing a password takes 32 MiB`() {
        let environment = RealEnvironment(loopCount: 1)
        defer { environment.stop() }
        expectEqual(1_024 << PasswordHashing(environment).newCostBits, 32 << 20)
    }

    /// Returns whether a password is hashed while another network has forty requests waiting.
    private static func hashDuringFlood(on testbed: Testbed) async -> Bool? {
        let environment = testbed.cluster.clientMachine.environment
        return await testbed.cluster.run(on: testbed.cluster.clientMachine) {
            let hashing = PasswordHashing(environment)
            return await withTaskGroup(of: Bool.self) { group in
                for number in 0...40 {
                    let address = number < 40 ? "2001:db8::\(number)" : "192.0.2.1"
                    group.addTask {
                        await TenantContext(.unauthenticated(from: address)).run {
                            do {
                                _ = try await hashing.key(of: "", salt: [], costBits: 1)
                                return true
                            } catch { return number < 40 }
                        }
                    }
                }
                return await group.allSatisfy { $0 }
            }
        }
    }
}
