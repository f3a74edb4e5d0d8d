import Catalog
import Cryptography
import DriveAccess
import Formats
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// Promise P2: revoked access ends within a second, also for requests in progress.
@Suite(.short) struct RevocationTests {
    enum Revocation: CaseIterable, Sendable {
        case disableUser, deleteUser, resetPassword, changePassword, enableTwoFactor
        /// Each credential is revoked individually.
        case revokeCredentials
        case revokeShare, leaveTeam
        /// The user hasn't signed in at the identity provider for too long.
        case suspendUser
        /// The policy of the user's bucket denies everything.
        case denyByPolicy

        /// Whether the request must stop. All others must still be served.
        func stops(_ probe: RevocationProbe) -> Bool {
            switch self {
            case .disableUser, .deleteUser, .suspendUser: true
            case .resetPassword, .changePassword:
                probe.credential != .shareLink && probe.credential != .cloudFrontURL
            case .enableTwoFactor: probe.credential == .password
            case .revokeCredentials: probe.credential != .password
            case .revokeShare, .leaveTeam: probe.needsPermission
            case .denyByPolicy: probe.line.contains("-files/")
            }
        }
    }

    private static let newPassword = "battery staple"

    @Test func `each revocation stops the credentials that it covers at every API`() throws {
        try Self.run { testbed, ada in
            for (number, revocation) in Revocation.allCases.enumerated() {
                try await Self.check(revocation, of: APIClient(testbed, "ben\(number)"), by: ada)
            }
        }
    }

    @Test(.ci) func `each revocation reaches the leases of edges and cache nodes`() throws {
        try Self.run { testbed, ada in
            let cache = try await testbed.addCache()
            for (number, revocation) in Revocation.allCases.enumerated() {
                let user = try await APIClient(testbed, "ben\(number)")
                let account = try await Self.account(of: user, for: revocation, by: ada)
                // Until then the edge would repeat the checks of new leases by itself.
                try await ada.wait(.seconds(6))
                let probes = account.probes.filter(\.isCacheable)
                let machines = [cache.machine, try #require(cache.edge)]
                var transfers: [(RevocationProbe, OpenRequest)] = []
                for machine in machines {
                    for probe in probes {
                        let first = try await probe.begin(user, at: machine)
                        try await expectEqual(probe.finish(first), .served)
                        let second = try await probe.begin(user, at: machine).read()
                        #expect(
                            second.text.contains("; hit"),
                            "\(probe.credential): \(second.text.prefix(500))")
                        transfers.append((probe, try await probe.begin(user, at: machine)))
                    }
                }
                try await Self.carryOut(revocation, account, by: ada)
                try await ada.wait(.seconds(1))
                for machine in machines {
                    for probe in probes {
                        transfers.append((probe, try await probe.begin(user, at: machine)))
                    }
                }
                for (place, (probe, request)) in transfers.enumerated() {
                    #expect(
                        try await probe.finish(request)
                            == (revocation.stops(probe) ? .stopped : .served),
                        "\(revocation), \(probe.credential), request \(place)")
                    try await request.close()
                }
            }
        }
    }

    @Test(.ci, arguments: [Revocation.disableUser, .revokeCredentials])
    func `a cache node's transfers stop with time to spare`(revocation: Revocation) throws {
        try Self.run { testbed, ada in
            let (cache, ben) = (try await testbed.addCache(), try await APIClient(testbed, "ben"))
            let account = try await Self.account(of: ben, for: revocation, by: ada)
            try await ada.wait(.seconds(6))
            var transfers: [(RevocationProbe, OpenRequest)] = []
            for probe in account.probes where probe.isCacheable {
                try await expectEqual(probe.finish(probe.begin(ben, at: cache.machine)), .served)
                transfers.append((probe, try await probe.begin(ben, at: cache.machine)))
            }
            try await Self.carryOut(revocation, account, by: ada)
            try await ada.wait(.milliseconds(850))
            testbed.simulator.network.partition([cache.machine], from: testbed.cluster.machines)
            for (probe, request) in transfers {
                try await expectEqual(probe.finish(request), .stopped, "\(probe.credential)")
            }
        }
    }

    private static func run(
        _ test: @escaping @Sendable (Testbed, _ ada: APIClient) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        // Access keys have random slots.
        settings.hasAllSlots = true
        // Stalled downloads take their memory from the block cache.
        settings.access.cacheBytes = 32 << 20
        try Testbed(settings).run { testbed in
            testbed.simulator.network.streamBufferBytes = RevocationProbe.socketBufferBytes
            let ada = try await APIClient(testbed, "ada")
            try await ada.call("POST", "/v1/teams", ["name": "crew"])
            try await test(testbed, ada)
        }
    }

    /// Gives a user the permission that a revocation may take away, and every credential.
    private static func account(
        of user: APIClient, for revocation: Revocation, by ada: APIClient
    ) async throws -> RevocationAccount {
        let isTeam = revocation == .leaveTeam
        if isTeam {
            try await ada.call("PUT", "/v1/teams/crew/members/\(user.name)", ["role": "manager"])
        } else {
            try await ada.call(
                "POST", "/v1/files/ada:\(ItemNumber.root)/grants",
                ["username": .text(user.name), "role": "manager"])
        }
        return try await RevocationAccount(user, drive: isTeam ? "crew" : "ada")
    }

    private static func check(
        _ revocation: Revocation, of user: APIClient, by ada: APIClient
    ) async throws {
        let account = try await Self.account(of: user, for: revocation, by: ada)
        // Bucket URLs into a drive are rejected, because they could not be revoked.
        let link = try await account.sendSigned(
            "POST", "/f/\(user.name)/a?expires-in=9&methods=PUT")
        expectEqual(link.status, .badRequest)
        try await Self.expect(account, "\(revocation), in progress", stopped: revocation.stops) {
            try await Self.carryOut(revocation, account, by: ada)
        }
        try await Self.expect(account, "\(revocation), new", stopped: revocation.stops)
        if revocation == .changePassword { try await Self.expectOnlyNewKeys(account) }
        guard revocation == .disableUser else { return }
        try await ada.call("PATCH", "/v1/users/\(user.name)", ["disabled": false])
        try await ada.wait(.seconds(1))
        // An unfinished upload in another user's drive has been released.
        try await Self.expect(
            account, "enabled again", stopped: { $0.line.contains("/v1/uploads/ada:") })
    }

    /// Starts every request, runs `meanwhile`, and checks a second later how each request ends.
    private static func expect(
        _ account: RevocationAccount, _ phase: String, stopped: (RevocationProbe) -> Bool,
        meanwhile: () async throws -> Void = {}
    ) async throws {
        var requests: [OpenRequest] = []
        for probe in account.probes { requests.append(try await probe.begin(account.ben)) }
        try await account.ben.wait(.milliseconds(300))
        try await meanwhile()
        try await account.ben.wait(.seconds(1))
        // The long polls come first: a completed upload would wake them.
        for (probe, request) in zip(account.probes, requests).reversed() {
            let outcome = try await probe.finish(request)
            try await request.close()
            // A write that claims a membership that has ended must be sent again.
            if outcome == .unavailable, phase == "leaveTeam, in progress" { continue }
            #expect(
                outcome == (stopped(probe) ? .stopped : .served),
                "\(phase), \(probe.credential): \(probe.line.prefix(60))")
        }
    }

    static func carryOut(
        _ revocation: Revocation, _ account: RevocationAccount, by ada: APIClient
    ) async throws {
        let (ben, password) = (account.ben, JSONValue.text(APIClient.password))
        switch revocation {
        case .denyByPolicy:
            let deny: JSONValue = [
                "Effect": "Deny", "Principal": "*", "Action": "*", "Resource": "arn:aws:s3:::*",
            ]
            try await ben.expect(204, "PUT /\(account.bucket)?policy", ["Statement": deny])
        case .suspendUser: try await ForgingProvider.suspend(account.ben)
        case .disableUser: try await ada.call("PATCH", "/v1/users/\(ben.name)", ["disabled": true])
        case .deleteUser: try await ada.call("DELETE", "/v1/users/\(ben.name)?new_owner=ada")
        case .resetPassword: try await ada.call("POST", "/v1/users/\(ben.name)/invitation")
        case .changePassword:
            try await ben.call(
                "PUT", "/v1/me/password",
                ["current_password": password, "password": .text(Self.newPassword)])
        case .enableTwoFactor:
            let secret = bytes(TOTP.secretBytes)
            let step = UInt64(ben.testbed[0].environment.wallClock.seconds / 30)
            try await ben.call(
                "PUT", "/v1/me/two-factor",
                [
                    "secret": .text(Base32.encode(secret)),
                    "code": .text(TOTP(secret: secret).code(of: step)),
                ])
        case .revokeCredentials: try await Self.revokeEachCredential(of: account)
        case .revokeShare:
            try await ada.call("DELETE", "/v1/files/ada:\(ItemNumber.root)/grants/\(ben.name)")
        case .leaveTeam: try await ada.call("DELETE", "/v1/teams/crew/members/\(ben.name)")
        }
    }

    private static func revokeEachCredential(of account: RevocationAccount) async throws {
        let ben = account.ben
        _ = try await ben.testbed.submit(
            AnyCommand(RemoveURLKey(id: "K-\(ben.name)")), in: .system)
        try await expectEqual(
            account.sendSigned("POST", "/f/\(account.bucket)?revoke=all", edge: 0).status, .ok)
        try await ben.call("DELETE", "/v1/access-keys/\(account.accessKey)")
        for id in account.linkIDs {
            try await ben.call("DELETE", "/v1/files/\(account.folder)/links/\(id)")
        }
        let phone = try await ben.get("sessions").list("sessions").first { $0["label"] == "phone" }
        try await ben.call("DELETE", "/v1/sessions/\(try #require(phone?["id"]?.text))")
        try await ben.call("DELETE", "/v1/sessions/current")
    }

    /// Checks that only access keys created after the password change are listed.
    private static func expectOnlyNewKeys(_ account: RevocationAccount) async throws {
        let ben = try await account.ben.signIn(["password": .text(Self.newPassword)])
        try await ben.get("access-keys").has(["access_keys": []])
        let key = try await ben.call("POST", "/v1/access-keys")
        try await ben.get("access-keys").has(["access_keys": [["id": key.value("id")]]])
    }

    @Test func `a request whose body has arrived commits nothing after its revocation`() throws {
        try APIClient.run { ada, _ in
            let (name, bucket) = (try key("a"), ada.testbed.client.bucket)
            let outcomes = try await ada.testbed.retry {
                await $0.withAccess(on: ada.testbed[0]) {
                    shared, loop, deadline -> [Denial?] in
                    func outcome(_ work: (ObjectAccess) async throws -> Void) async -> Denial? {
                        let authorization = Authorization(on: loop)
                        authorization.setCredential { _ in throw Denial.role }
                        try? await loop.sleep(for: Authorization.period)
                        do {
                            try await work(ObjectAccess(shared, authorization: authorization))
                        } catch {
                            return error as? Denial
                        }
                        return nil
                    }
                    return [
                        await outcome {
                            _ = try await $0.put(
                                name, in: bucket, BytesSource([1]), PutOptions(), on: loop,
                                deadline: deadline)
                        },
                        await outcome {
                            _ = try await $0.delete(name, in: bucket, deadline: deadline)
                        },
                    ]
                }
            }
            expectEqual(outcomes, [.revoked(.role), .revoked(.role)])
        }
    }

    @Test func `no log line contains a secret from a URL`() throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = 3
        settings.logLevel = .debug
        settings.buckets += [try #require(BucketName("ada"))]
        try Testbed(settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            let id = try #require(try await ada.put("ada/notes.txt", "hello")["id"]?.text)
            let link = try await ada.call("POST", "/v1/files/\(id)/links", ["role": "viewer"])
            let secret = try #require(link["path"]?.text).dropFirst("/s/".count)
            let targets = [
                "/s/\(secret)", "/s/\(secret)/a?download", "/S/\(secret.dropLast())",
                "/index.php/s/\(secret)", "/ocs/v2.php/unknown/\(secret)",
                "/index.php/login/v2/flow/\(secret)", "/v1/me?auth_token=\(secret)",
            ]
            for target in targets { try await ada.send("GET", target) }
            let lines = testbed.simulator.trace.lines
            #expect(lines.count { $0.contains("[redacted]") } >= targets.count - 1)
            #expect(lines.contains { $0.contains("/v1/content/ada/notes.txt") })
            expectEqual(lines.filter { $0.contains(secret.dropFirst(8).prefix(16)) }, [])
        }
    }
}
