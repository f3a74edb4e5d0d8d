import Formats
import SimulatedAPI
import TestSupport
import Testing

/// Locks as Nextcloud's apps take, see and release them.
@Suite struct NextcloudLockTests {
    private static let manual = ["X-User-Lock": "1"]
    private static let automatic = ["X-User-Lock": "1", "X-User-Lock-Type": "2"]
    private static let properties =
        "d:getetag oc:permissions nc:lock nc:lock-owner nc:lock-owner-type nc:lock-timeout"

    /// Waits for the user's only mount, and returns its path.
    private static func mount(of user: DAVClient) async throws -> String {
        try await user.api.eventually { try await user.permissions().count == 2 }
        return try await user.list("", "oc:id")[1].path
    }

    @Test(arguments: ["top", "top/a", "crew"])
    func `a colleague learns of a lock, and only its holder can save`(shared: String) throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew"]) { dora, carl in
            var own = "top/a"
            if shared == "crew" {
                try await DAVClient.createTeam(of: dora, carl)
                own = try await Self.mount(of: dora) + "a"
                try await dora.create(own)
            } else {
                try await dora.create("top/", own)
                _ = try await dora.share(shared, with: carl)
            }
            let file = try await Self.mount(of: carl) + (shared == "top/a" ? "" : "a")
            let before = try await carl.desktop.item(file, Self.properties)
            let root = try await carl.property("d:getetag", of: "")
            try await dora.with(headers: MobileApp.android.headers)
                .expect(200, "LOCK \(own)", headers: Self.manual)
            try await carl.api.eventually { try await carl.property("d:getetag", of: "") != root }
            let seen = try await carl.desktop.item(file, Self.properties)
            seen.has(["nc:lock": "1", "nc:lock-owner": "dora", "nc:lock-timeout": "86400"])
            expectEqual(try await carl.property("nc:lock-owner", of: file), "dora")
            expectEqual(seen["d:getetag"], before["d:getetag"])
            expectEqual(seen.string("oc:permissions").contains("W"), false)
            let refused = try await carl.expect(423, "PUT \(file)", "carl's")
            let message = try XMLElement.read(refused.body).first("message")
            expectEqual(message?.text, "Locked by dora. Try again later")
            for method in ["LOCK", "UNLOCK"] {
                let reply = try await carl.expect(423, "\(method) \(file)", headers: Self.manual)
                let holder = try XMLElement.read(reply.body).first("lock-owner-displayname")
                expectEqual(holder?.text, "dora")
            }
            let conditions = [
                "If-Match": before.string("d:getetag"),
                "If": "<\(dora.origin)/100% wrong> (<opaquelocktoken:stale>)",
            ]
            try await dora.desktop.expect(204, "PUT \(own)", "new", headers: conditions)
            try await dora.create(upload + "/", upload + "/0")
            try await dora.expect(204, "MOVE \(upload)/.file", to: own)
            try await dora.with(headers: MobileApp.iOS.headers)
                .expect(200, "UNLOCK \(own)", headers: Self.manual)
            let after = try await carl.desktop.item(file, Self.properties)
            expectEqual(after["nc:lock"], nil)
            expectEqual(after["oc:permissions"], before["oc:permissions"])
        }
    }

    @Test func `closing a document releases only the lock that opening it took`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("a")
            let steps: [(method: String, headers: [String: String], type: String?)] = [
                ("LOCK", Self.automatic, "2"), ("UNLOCK", Self.automatic, nil),
                ("LOCK", Self.manual, "0"), ("LOCK", Self.automatic, "0"),
                ("UNLOCK", Self.automatic, "0"),
            ]
            for step in steps {
                try await dora.desktop.expect(200, "\(step.method) a", headers: step.headers)
                let seen = try await dora.desktop.list("", Self.properties)[1]
                expectEqual(seen["nc:lock-owner-type"], step.type)
            }
            try await dora.expect(201, "MOVE a", to: "b")
            try await dora.expect(404, "LOCK a", headers: Self.manual)
            try await dora.expect(200, "LOCK b", headers: Self.manual)
            try await dora.expect(204, "DELETE b")
        }
    }

    @Test func `a manager's app shows an office program's lock, and releases it`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await dora.create("top/", "top/a")
            let top = try await dora.share("top", with: carl)
            try await carl.lock("/dav/\(top)/a")
            try await dora.item("top/a", Self.properties)
                .has(["nc:lock-owner": "carl", "nc:lock-timeout": "600"])
            try await dora.expect(423, "UNLOCK top/a", headers: Self.automatic)
            try await dora.expect(200, "UNLOCK top/a", headers: Self.manual)
            try await dora.expect(204, "PUT top/a", "new")
        }
    }

    @Test func `chunks with a lock token replace only the version that was listed`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("a", upload + "/", upload + "/0")
            try await dora.desktop.expect(200, "LOCK a", headers: Self.automatic)
            let stale = try await dora.desktop.item("a", "nc:lock nc:lock-token")
            try await dora.expect(204, "PUT a", "from another device")
            let fresh = try await dora.desktop.item("a", "nc:lock nc:lock-token")
            for (status, listed) in [(412, stale), (204, fresh)] {
                let token = listed.string("nc:lock-token")
                try await dora.desktop.expect(
                    status, "MOVE \(upload)/.file", to: "a",
                    headers: ["If": "<\(dora.origin)/wrong> (<opaquelocktoken:\(token)>)"])
            }
            try await dora.expectFile("a", "old")
        }
    }
}
