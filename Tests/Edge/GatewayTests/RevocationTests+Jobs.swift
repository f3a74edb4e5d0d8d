import Catalog
import Formats
import IORuntime
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// A job outlives its request, as a credential of its own.
extension RevocationTests {
    enum JobEvent: CaseIterable, Sendable {
        case changePassword, revokeSession, cancel, disableUser, revokeShare, signOut, expire

        /// A part of the job's error, or `nil` if the job must finish.
        var reason: String? {
            switch self {
            case .changePassword: "The password was changed"
            case .revokeSession: "The session that started the job was revoked"
            case .cancel: "The job was canceled"
            case .disableUser: "It stopped at"
            case .revokeShare: "no longer have access"
            case .signOut, .expire: nil
            }
        }
    }

    @Test(.ci, arguments: JobEvent.allCases)
    func `a job ends with a revocation, but not with its session`(event: JobEvent) throws {
        try Self.checkJob(event, ContentCalls.settings)
    }

    @Test(.ci) func `a new password ends a job before the upgrade is confirmed`() throws {
        var settings = ContentCalls.settings
        settings.release = .release03
        try Self.checkJob(.changePassword, settings)
    }

    @Test(.ci) func `a job stores no batch whose share was revoked while it was read`() throws {
        try Testbed(ContentCalls.settings).run(within: .seconds(900)) { testbed in
            let ada = try await APIClient(testbed, "ada")
            let ben = try await APIClient(testbed, "ben")
            let text = String(repeating: "x", count: 40_000)
            try await ada.create(["a.bin", "b.bin"], in: "ada/docs") { _ in text }
            let folder = try await ada.id("ada/docs")
            try await ada.grant("viewer", on: folder, to: "ben")
            ContentCalls.slowDownDisks(testbed)
            let id = try await ben.expect(
                202, "POST files/\(folder)/copy", ["path": "ben/docs"],
                headers: ["Prefer": "respond-async"]
            ).string("id")
            try await ben.wait(.milliseconds(200))
            try await ada.call("DELETE", "/v1/files/\(folder)/grants/ben")
            try await ben.eventually {
                try await ben.get("jobs/\(id)").string("status") != "running"
            }
            try await ben.get("jobs/\(id)").has(["status": "failed"])
            try await ben.get("files?path=ben").has(["files": 0])
        }
    }

    @Test(.ci, arguments: [40_000, 100_000])
    func `a finding while a batch is read keeps out only its own file`(size: Int) throws {
        try Testbed(ContentCalls.settings).run(within: .seconds(900)) { testbed in
            let ada = try await APIClient(testbed, "ada")
            let ben = try await APIClient(testbed, "ben")
            try await ada.create(["a.bin", "b.bin"], in: "ada/docs") {
                String(repeating: $0, count: size / 5)
            }
            let (folder, bad) = (try await ada.id("ada/docs"), try await ada.id("ada/docs/a.bin"))
            try await ada.grant("viewer", on: folder, to: "ben")
            // No simulated scanner listens there, so all content stays due.
            try await testbed.configure(.scanning, ["clamd": "10.9.9.9:3310"])
            try await ada.wait(.seconds(5))
            ContentCalls.slowDownDisks(testbed)
            let id = try await ben.expect(
                202, "POST files/\(folder)/copy", ["path": "ben/docs"],
                headers: ["Prefer": "respond-async"]
            ).string("id")
            try await ben.wait(.milliseconds(200))
            try await Self.recordFinding(in: bad, testbed)
            ContentCalls.slowDownDisks(testbed, to: .microseconds(20))
            try await ben.eventually {
                try await ben.get("jobs/\(id)").string("status") != "running"
            }
            let detail = try await ben.get("jobs/\(id)").string("detail")
            expectTrue(detail.hasSuffix("blocks it: a.bin"), detail)
            try await expectEqual(ben.names(in: ben.id("ben/docs")), ["b.bin"])
        }
    }

    @Test(.ci, arguments: [40_000, 100_000])
    func `a file that is purged while a selection is read fails alone`(size: Int) throws {
        try Testbed(ContentCalls.settings).run(within: .seconds(900)) { testbed in
            let ada = try await APIClient(testbed, "ada")
            let ben = try await APIClient(testbed, "ben")
            try await ada.create(["a.bin", "b.bin", "c/d.bin"], in: "ada/docs") {
                String(repeating: $0, count: size / 5)
            }
            let (folder, gone) = (try await ada.id("ada/docs"), try await ada.id("ada/docs/a.bin"))
            try await ada.grant("viewer", on: folder, to: "ben")
            let ids = try await ben.get("files/\(folder)/children").list("files")
                .compactMap { $0["id"] }
            ContentCalls.slowDownDisks(testbed)
            let id = try await ben.expect(
                202, "POST jobs", ["kind": "copy", "items": .array(ids), "parent_id": "ben:1"]
            ).string("id")
            try await ben.wait(.milliseconds(200))
            try await ada.call("DELETE", "/v1/files/\(gone)")
            try await ada.call("DELETE", "/v1/trash/\(gone)")
            // A read may go on for a second after its permission has ended (P2).
            try await ben.wait(.milliseconds(1_200))
            ContentCalls.slowDownDisks(testbed, to: .microseconds(20))
            try await ben.eventually {
                try await ben.get("jobs/\(id)").string("status") != "running"
            }
            let detail = try await ben.get("jobs/\(id)").string("detail")
            expectTrue(detail.hasPrefix("Copied 2 of 3") && detail.contains("“a.bin”"), detail)
            try await expectEqual(ben.names(in: "ben:1"), ["b.bin", "c"])
        }
    }

    /// Lets ben copy a folder of ada's to his drive, and acts while its one large file is read.
    private static func checkJob(_ event: JobEvent, _ settings: SimulatedClusterSettings) throws {
        try Testbed(settings).run(within: .seconds(900)) { testbed in
            let ada = try await APIClient(testbed, "ada")
            var ben = try await APIClient(testbed, "ben")
            let folder = try await ada.expect(
                201, "PUT content/ada/docs/big?parents=true", body: [UInt8].large(600 << 10)
            ).string("parent_id")
            try await ada.grant("viewer", on: folder, to: "ben")
            let expiry = event == .expire ? testbed[0].environment.wallClock.seconds + 6 : nil
            let laptop = try await RevocationAccount.signIn(ben, until: expiry)
            ContentCalls.slowDownDisks(testbed)
            let id = try await laptop.expect(
                202, "POST files/\(folder)/copy", ["path": "ben/docs"],
                headers: ["Prefer": "respond-async"]
            ).string("id")
            try await ben.wait(.milliseconds(200))
            ben = try await Self.carryOut(event, on: (id, folder), by: ada, ben, laptop)
            let user = ben
            try await user.eventually {
                try await user.get("jobs/\(id)").string("status") != "running"
            }
            let job = try await user.get("jobs/\(id)")
            try await user.expect(event.reason == nil ? 200 : 404, "GET files?path=ben/docs/big")
            job.has([
                "status": event.reason == nil
                    ? "finished" : event == .cancel ? "canceled" : "failed"
            ])
            guard let reason = event.reason else { return }
            for part in [reason, "“big”, after 1 of 2 items"] {
                expectTrue(job.string("detail").contains(part), job.string("detail"))
            }
        }
    }

    /// Returns a session of ben's that works afterwards.
    private static func carryOut(
        _ event: JobEvent, on ids: (job: String, folder: String), by ada: APIClient,
        _ ben: APIClient, _ laptop: APIClient
    ) async throws -> APIClient {
        switch event {
        case .changePassword:
            let password = JSONValue.text(Revocation.newPassword)
            try await ben.call(
                "PUT", "/v1/me/password",
                ["current_password": .text(APIClient.password), "password": password])
            return try await ben.signIn(["password": password])
        case .revokeSession:
            let sessions = try await ben.get("sessions").list("sessions")
            let id = try #require(sessions.first { $0["label"] == "web" }?["id"]?.text)
            try await ben.call("DELETE", "/v1/sessions/\(id)")
        case .cancel: try await ben.expect(204, "DELETE jobs/\(ids.job)")
        case .disableUser:
            try await ada.call("PATCH", "/v1/users/ben", ["disabled": true])
            try await ada.wait(.seconds(10))
            try await ada.call("PATCH", "/v1/users/ben", ["disabled": false])
            try await ada.waitForRevocation()
        case .revokeShare: try await ada.call("DELETE", "/v1/files/\(ids.folder)/grants/ben")
        case .signOut: try await laptop.call("DELETE", "/v1/sessions/current")
        case .expire: break
        }
        return ben
    }
}
