import Formats
import SimulatedAPI
import Simulation
import TestSupport
import Testing

/// The names, avatars and branding that the apps show, and the addresses that their wizards accept.
@Suite struct AppearanceTests {
    @Test func `the apps get the branding, with a color that is dark enough for white text`() throws
    {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada"]) { dora, _ in
            let ada = try await APIClient(dora.api.testbed, "ada")
            try await ada.expect(
                204, "PUT branding", ["name": "Fern", "color": "#ffffff", "logo": "iVBORw0KGgo="])
            try await dora.anonymous.expect(200, "GET /status.php").has(["productname": "Fern"])
            let theming = try await dora.capabilities().value("theming")
                .has(["name": "Fern", "slogan": "", "color": "#757575", "color-text": "#ffffff"])
            try await dora.anonymous.expect(200, "GET \(theming.string("logo"))")
        }
    }

    @Test func `profiles, owners and avatars have the display name, but not for strangers`() throws
    {
        try DAVClient.run(.nextcloud) { dora, carl in
            let name: JSONValue = "Édith van Moor"
            try await dora.api.expect(200, "PATCH me", ["display_name": name])
            try await dora.ocs("GET cloud/user").has(["id": "dora", "display-name": name])
            let profile = try await carl.ocs("GET cloud/users/dora").has(["displayname": name])
            expectTrue(profile.names?.contains("quota") == false)
            try await carl.ocs("GET hovercard/v1/dora").has(["displayName": name])
            let items = try await dora.list("", "oc:owner-display-name")
            expectTrue(items.first?["oc:owner-display-name"] == name.text)
            for path in ["/index.php/avatar/dora/9999", "/remote.php/dav/avatars/dora/256.png"] {
                let etag = try await carl.expect(200, "GET \(path)").requiredHeader("etag")
                expectTrue(etag.hasPrefix("\"em-") && etag.hasSuffix("-256\""), etag)
                try await carl.expect(304, "GET \(path)", headers: ["If-None-Match": etag])
                try await carl.anonymous.expect(401, "GET \(path)")
            }
            let session = try await carl.api.signIn(["scope": ["role": "viewer"]])
            let scoped = carl.with(password: session.token)
            try await scoped.ocs("GET cloud/users/dora", status: 403)
            try await scoped.ocs("GET hovercard/v1/dora", status: 403)
            let avatar = try await scoped.expect(200, "GET /index.php/avatar/dora/64")
            expectTrue(avatar.requiredHeader("etag").hasPrefix("\"d-"))
        }
    }

    @Test func `shares and team drives have their owner's display name, also in searches`() throws {
        try DAVClient.run(.nextcloud, withSlotsFor: ["ada", "crew"]) { dora, carl in
            let ada = try await APIClient(dora.api.testbed, "ada")
            try await ada.expect(201, "POST teams", ["name": "crew"])
            try await ada.expect(204, "PATCH teams/crew", ["display_name": "R&D"])
            try await ada.expect(204, "PUT teams/crew/members/dora", ["role": "editor"])
            try await carl.api.expect(200, "PATCH me", ["display_name": "Carl Berg"])
            try await carl.create("Trip/")
            try await carl.share("Trip", with: dora)
            try await dora.api.eventually { try await dora.list("").count == 3 }
            let root = try await dora.list("", MobileApp.properties)
            expectEqual(root[0].string("oc:owner-display-name"), "dora")
            for (owner, name) in [("carl", "Carl Berg"), ("crew", "R&D")] {
                let mount = try root.only { $0["oc:owner-id"] == owner }
                try await dora.create("\(mount.path)\(owner).txt")
                let listed = try await dora.list(mount.path, MobileApp.properties)
                let found = try await MobileApp.iOS.search(
                    dora, MobileApp.compare("like", "d:displayname", "%\(owner).txt%"))
                let items: [DAVItem] = [mount] + listed + found
                let names: [String] = items.map { $0.string("oc:owner-display-name") }
                expectEqual(names, [name, name, name, name])
            }
        }
    }

    @Test func `the desktop's main window gets an icon for each type, and no apps or terms`() throws
    {
        try DAVClient.run(.nextcloud) { dora, _ in
            let types = [
                "folder", "text", "image", "audio", "video", "application-pdf", "x-office-document",
                "x-office-presentation", "file", "unknown",
            ]
            var icons: [String] = []
            for name in types {
                let icon = try await dora.desktop.expect(
                    200, "GET /index.php/apps/theming/img/core/filetypes/\(name).svg")
                let root = try XMLElement.read(icon.body)
                expectTrue(icon.text.hasPrefix("<svg") && !root.children.isEmpty, name)
                icons.append(icon.text)
            }
            expectEqual(Set(icons.dropLast()).count, types.count - 1)
            expectEqual(Set(icons.suffix(2)).count, 1)
            try await dora.desktop.ocs("GET core/navigation/apps").has([])
            try await dora.desktop.ocs("GET apps/terms_of_service/terms").has(["hasSigned": true])
        }
    }

    @Test func `a wizard finds the server from the address of any page`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let app = dora.anonymous.with(headers: MobileApp.android.headers)
            for page in ["/ui", "/ui/a/b", "/ui/?a=b", "/s/a", "/remote.php/dav/files/dora"] {
                let moved = try await app.expect(301, "GET \(page)/status.php")
                expectEqual(moved.requiredHeader("location"), dora.origin + "/status.php")
                try await app.expect(401, "HEAD \(page)/remote.php/dav")
                let flow = try await app.expect(200, "POST \(page)/index.php/login/v2")
                expectEqual(flow.string("poll.endpoint"), dora.origin + "/index.php/login/v2/poll")
            }
            try await app.expect(301, "GET /ui/")
            try await dora.create("status.php")
            try await dora.desktop.expectFile("status.php", "old")
            try await dora.anonymous.expect(401, "GET status.php")
        }
    }

    @Test(.ci) func `a session is named after its device, which the sign-in page doesn't show`()
        throws
    {
        try DAVClient.run(.nextcloud, hasAllSlots: true) { dora, _ in
            let browser = dora.anonymous
            let app = browser.with(agent: "android-lab (Desktop Client - Linux)")
            let flow = try await app.expect(200, "POST /index.php/login/v2")
            let page = try await browser.expect(200, "GET \(flow.string("login"))").text
            expectTrue(!page.contains("android-lab"))
            try await browser.expect(200, "POST \(flow.string("login"))", dora.loginForm)
            try await app.expect(
                200, "POST /index.php/login/v2/poll", "token=" + flow.string("poll.token"))
            let phone = browser.with(headers: MobileApp.android.headers)
                .with(headers: ["Sec-CH-UA-Model": "\"Pixel 8\""])
            for field in ["", "&label=Work%0Aphone"] {
                try await phone.expect(303, "POST /index.php/login/flow", dora.loginForm + field)
            }
            let sessions = try await dora.api.get("sessions").text
            for label in ["Linux (android-lab)", "Android (Pixel 8 #", "Android (Work phone)"] {
                expectTrue(sessions.contains(label), sessions)
            }
        }
    }
}
