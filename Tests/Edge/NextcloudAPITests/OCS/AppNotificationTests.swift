import Formats
import SimulatedAPI
import TestSupport
import Testing

private let inbox = "apps/notifications/api/v2/notifications"

/// Notifications and their actions in Nextcloud's apps.
@Suite struct AppNotificationTests {
    @Test func `a share is accepted from its notification, and a late Decline is harmless`() throws
    {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("Plans/")
            try await carl.offer("Plans", to: "dora")
            let note = try await dora.notification("share").has([
                "subject": "carl shared “Plans” with you",
                "actions": [
                    ["label": "Accept", "primary": true], ["label": "Decline", "type": "POST"],
                ],
            ])
            let id = note.value("notification_id").integer(as: Int32.self) ?? 0
            expectEqual(try await dora.ocs("GET \(inbox)/\(id)"), note)
            try await carl.ocs("GET \(inbox)/\(id)", status: 404)
            try await dora.ocs("GET \(sharing)/shares/pending").has([["path": "/Plans"]])
            let list = "GET /ocs/v2.php/\(inbox)"
            let etag = try await dora.expect(200, list).requiredHeader("etag")
            try await dora.at(2).expect(304, list, headers: ["If-None-Match": etag])

            try await carl.press(0, of: note, status: 404)
            let reply = try await dora.desktop.press(0, of: note)
            expectTrue(reply.text.hasPrefix(#"<?xml version="1.0"?>"#))
            try await dora.desktop.press(1, of: note)
            try await dora.waitFor("Plans (carl)/", permissions: "SGDNVCK")
            try await dora.expect(200, list, headers: ["If-None-Match": etag])
            expectEqual(try await dora.ocs("GET \(inbox)"), [])
        }
    }

    @Test(arguments: MobileApp.allCases)
    func `a phone declines a share with its team, and dismisses the rest`(app: MobileApp) throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew"]) { dora, carl in
            try await DAVClient.createTeam(of: dora)
            try await carl.create("Plans/")
            try await carl.offer("Plans", to: "crew")
            let phone = try await dora.signIn(app)
            try await phone.press(1, of: phone.notification("share"))
            try await dora.api.get("shares/with-me").has(["shares": [["state": "declined"]]])
            try await phone.notification("addedToTeam").has(["actions": [["type": "WEB"]]])
            try await phone.ocs("DELETE \(inbox)")
            expectEqual(try await phone.ocs("GET \(inbox)"), [])
        }
    }

    @Test func `each desktop is asked to select a team's drive until it dismisses that`() throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew"]) { dora, _ in
            try await DAVClient.createTeam(of: dora)
            let first = try await dora.signIn(.android).desktop
            let second = try await dora.signIn(.android).desktop
            let hint = try await first.notification("teamDrive")
                .has(["subject": "To sync “crew (team)”, select it in Settings"])
            let id = hint.value("notification_id").integer(as: Int32.self) ?? 0
            try await first.ocs("GET \(inbox)/\(id)")
            try await first.ocs("DELETE \(inbox)/\(id)")
            try await first.ocs("GET \(inbox)/\(id)", status: 404)
            try await second.notification("teamDrive").has(["object_id": "crew"])
        }
    }

    @Test func `a device is warned of a mass change, and can't hide the warning`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("all/")
            for index in 0..<20 { try await dora.create("all/\(index)") }
            try await dora.expect(204, "DELETE all")
            let link = JSONValue.text(dora.origin + "/ui/#/notifications")
            let warning = try await dora.notification("massChange")
                .has(["actions": [["type": "WEB", "link": link]]])
            expectTrue(warning.string("message").hasPrefix("At least "))
            expectTrue(warning.string("message").hasSuffix("rewind this in the web app."))
            let id = warning.value("notification_id").integer(as: Int32.self) ?? 0
            try await dora.ocs("DELETE \(inbox)/\(id)", status: 403)
            try await dora.desktop.ocs("DELETE \(inbox)/\(id)")
            try await dora.ocs("DELETE \(inbox)")
            try await dora.api.get("me/notifications").has(["unread": 1])
        }
    }
}

extension DAVClient {
    /// Shares an item of the user's drive, and leaves the share unanswered.
    func offer(_ path: String, to name: String) async throws {
        let id = try await self.id(of: path)
        try await self.api.expect(
            201, "POST files/\(id)/grants", ["username": .text(name), "role": "editor"])
    }

    /// Waits for the one notification with this `object_type`.
    fileprivate func notification(_ type: String) async throws -> JSONValue {
        var found: [JSONValue] = []
        try await self.api.eventually {
            found = try await self.expect(200, "GET /ocs/v2.php/\(inbox)?format=json")
                .list("ocs.data").filter { $0.string("object_type") == type }
            return !found.isEmpty
        }
        return try found.only()
    }

    @discardableResult
    fileprivate func press(_ index: Int, of note: JSONValue, status: Int = 200) async throws
        -> APIResponse
    {
        let action = note.value("actions.\(index)")
        return try await self.expect(status, action.string("type") + " " + action.string("link"))
    }
}
