import Catalog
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
    @Test func `each revocation stops the credentials that it covers, everywhere`() throws {
        // Those two differ little from others.
        let all = Revocation.allCases.filter {
            $0 != .revokeCredentials && $0 != .requireLinkPasswords
        }
        try Self.checkMatrix(Tier.pick(Tier.sample(all), ci: all, long: all), sparedStride: 12)
    }

    @Test(.full) func `each revocation also spares every credential that it doesn't cover`() throws
    {
        try Self.checkMatrix(Revocation.allCases, sparedStride: 1)
    }

    /// - Parameter sparedStride: One in so many of the requests that must go on is checked.
    private static func checkMatrix(_ revocations: [Revocation], sparedStride: Int) throws {
        try RevocationMatrix.run(revocations) { matrix in
            let (account, revocation) = (matrix.account, matrix.revocation)
            expectEqual(
                Set(account.probes.map(\.credential) + [.job]),
                Set(RevocationProbe.Credential.allCases))
            // Bucket URLs into a drive are rejected, because they could not be revoked.
            let link = try await account.sendSigned(
                "POST", "/f/\(account.name)/a?expires-in=9&methods=PUT")
            expectEqual(link.status, .badRequest)
            let shift = try #require(Revocation.allCases.firstIndex(of: revocation))
            let probes = account.probes.enumerated().filter {
                revocation.stops($0.element) || ($0.offset + shift).isMultiple(of: sparedStride)
            }
            for cell in try await matrix.wrongCells(of: probes.map(\.element)) {
                Issue.record("\(revocation): \(cell)")
            }
            if revocation == .changePassword { try await Self.expectOnlyNewKeys(account) }
        }
    }

    /// Checks that only access keys created after the password change are listed.
    private static func expectOnlyNewKeys(_ account: RevocationAccount) async throws {
        let ben = try await account.ben.signIn(["password": .text(Revocation.newPassword)])
        try await ben.get("access-keys").has(["access_keys": []])
        let key = try await ben.call("POST", "/v1/access-keys")
        try await ben.get("access-keys").has(["access_keys": [["id": key.value("id")]]])
    }

    @Test(.ci, arguments: [Revocation.disableUser, .revokeCredentials])
    func `a cache node's transfers stop with time to spare`(revocation: Revocation) throws {
        try RevocationMatrix.run([revocation]) { matrix in
            let (ben, cache, testbed) = (matrix.account.ben, matrix.cache, matrix.ada.testbed)
            var transfers: [(RevocationProbe, OpenRequest)] = []
            for probe in matrix.account.probes.filter(revocation.stops)
            where probe.isCacheableAtNode && !probe.isThumbnail {
                try await expectEqual(probe.finish(probe.begin(ben, at: cache)), .served)
                transfers.append((probe, try await probe.begin(ben, at: cache)))
            }
            try await revocation.carryOut(matrix.account, by: matrix.ada)
            try await ben.wait(.milliseconds(850))
            testbed.simulator.network.partition([cache], from: testbed.cluster.machines)
            for (probe, request) in transfers {
                try await expectEqual(probe.finish(request), .stopped, "\(probe.credential)")
            }
        }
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

    @Test(.ci) func `a slow listing gets no further page after its user has left the team`() throws
    {
        try APIClient.run { ada, ben in
            try await ada.call("POST", "/v1/teams", ["name": "crew"])
            for name in ["ada", "ben"] {
                try await ada.call("PUT", "/v1/teams/crew/members/\(name)", ["role": "editor"])
            }
            try await ada.waitForRevocation()
            // The first page fills the connection's buffers.
            for batch in 0..<11 {
                let names = (0..<100).map { "\(batch)-\($0)" + String(repeating: "n", count: 200) }
                try await ada.create(names, in: "crew/d")
            }
            let listing = try await OpenRequest(
                ben, "PROPFIND /dav/crew/d/", headers: ["Depth: 1", "Connection: close"])
            try await ada.wait(.milliseconds(300))
            try await ada.call("DELETE", "/v1/teams/crew/members/ben")
            try await ada.waitForRevocation()
            try await ada.put("crew/d/secret", "x")

            let response = try await listing.read()
            expectEqual(response.status, 207)
            expectTrue(response.bytes.firstRange(of: Array("secret".utf8)) == nil)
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
