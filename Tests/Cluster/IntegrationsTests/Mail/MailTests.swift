import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import Formats
import HTTPSyntax
import Health
import IORuntime
import Mail
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

@Suite struct MailTests {
    private static let (adas, bens) = (MailFixture.adas, MailFixture.bens)
    private static let reset = "Reset your password"

    @Test func `a forgotten password is reset by a link, and two-factor authentication stays on`()
        throws
    {
        try MailFixture.run { world in
            let (ben, anonymous) = (world.ben, world.ben.anonymous)
            let secret = try await ben.expect(201, "POST me/two-factor").string("secret")
            let step = UInt64(ben.testbed[0].environment.wallClock.seconds / 30)
            let code = TOTP(secret: Base32.decode(secret) ?? []).code(of: step)
            try await ben.expect(
                200, "PUT me/two-factor", ["secret": .text(secret), "code": .text(code)])
            try await world.mail("Two-factor authentication is on")

            for login in [Self.bens.uppercased(), "cleo", MailFixture.unused, "?"] {
                let start = ben.testbed.simulator.now
                let response = try await anonymous.expect(
                    204, "POST password-reset", ["username": .text(login)],
                    headers: ["X-Forwarded-Host": "evil.example"])
                let span = ben.testbed.simulator.now - start
                expectTrue(response.body.isEmpty && (.seconds(1)...(.milliseconds(1_200))) ~= span)
            }
            let mail = try await world.mail(Self.reset)
            expectTrue(mail.text.contains("\(MailFixture.site)/ui/#/reset/ben/hi_"))
            expectEqual(world.server.received.count, 3)
            try await ben.get("me")

            let body: JSONValue = ["username": "ben", "token": mail.token, "password": "brand new"]
            try await anonymous.expect(410, "PUT password-reset", body.with(["username": "ada"]))
            try await anonymous.expect(204, "PUT password-reset", body)
            try await anonymous.expect(410, "PUT password-reset", body)
            try await anonymous.expect(
                401, "POST sessions", ["username": "ben", "password": "brand new"]
            ).hasCode("code-needed")
            try await world.mail("Your password was reset with a link from an email")
            try await ben.waitForRevocation()
            try await ben.expect(401, "GET me")
        }
    }

    @Test func `with passwords off, only a local administrator gets a reset link`() throws {
        try MailFixture.run { world in
            try await world.ada.testbed.configure(
                .signOn,
                [
                    "issuer": "https://id.example.com", "client_id": "files", "client_secret": "x",
                    "passwords": "off",
                ])
            try await world.askForReset()
            try await world.askForReset("ada")
            try await world.mail(Self.reset, to: Self.adas)
            try await world.ada.wait(.seconds(2))
            expectEqual(world.subjects(to: Self.bens), [])
            // An invitation also works with the provider.
            try await world.ada.expect(
                201, "POST users", ["username": "cleo", "email": .text(MailFixture.unused)])
            try await world.mail("Your invitation to Holdfast", to: MailFixture.unused)
        }
    }

    @Test func `an intruder can't stop the warnings that are on their way`() throws {
        try MailFixture.run { world in
            let ben = world.ben
            world.server.set(.fail(.unreachable))
            try await ben.signIn()
            let folder = try await ben.expect(201, "POST folders", ["path": "ben/a"]).string("id")
            try await ben.expect(
                201, "POST webhooks", ["folder_id": .text(folder), "url": "https://a.example"])
            try await ben.expect(200, "PATCH me/mail", ["sign_ins": false])
            try await ben.expect(200, "PATCH me", ["email": .text(MailFixture.unused)])
            world.server.set(.accept)
            for subject in ["New sign-in", "New webhook"] { try await world.mail(subject) }
        }
    }

    @Test(arguments: [false, true])
    func `a reset removes an address that has just changed`(isByOperator: Bool) throws {
        try MailFixture.run { world in
            let (ada, change) = (world.ada, ["email": .text(MailFixture.unused)] as JSONValue)
            expectTrue(try await world.ben.request("PATCH me", change).isSuccess)
            // This confirms the address, as the link in a mail to it would.
            try await ada.expect(204, "PATCH users/ben", change)
            if isByOperator {
                let (admin, ben) = (
                    ada.testbed.cluster.makeOperator(), try #require(UserName("ben"))
                )
                try await ada.testbed.cluster.operate {
                    try await admin.withAccounts { try await $0.setPassword("brand new", of: ben) }
                }
            } else {
                let invitation = try await ada.expect(201, "POST users/ben/invitation")
                    .has(["mailed_to": .null])
                try await ada.anonymous.expect(
                    201, "POST invitations",
                    [
                        "username": "ben", "token": invitation.value("token"),
                        "password": "brand new",
                    ])
            }
            try await world.askForReset()
            try await ada.wait(.seconds(5))
            let subjects = world.subjects(to: MailFixture.unused)
            expectEqual(subjects.filter { $0.contains("invitation") || $0 == Self.reset }, [])
        }
    }

    @Test func `an invitation is mailed, and its two links work once`() throws {
        try MailFixture.run { world in
            let cleo: JSONValue = ["username": "cleo", "email": .text(MailFixture.unused)]
            let created = try await world.ada.expect(201, "POST users", cleo)
                .has(["invitation": ["mailed_to": .text(MailFixture.unused)]])
            let mail = try await world.mail("Your invitation to Holdfast", to: MailFixture.unused)
            let body: JSONValue = [
                "username": "cleo", "token": mail.token, "password": "brand new",
            ]
            try await world.ada.anonymous.expect(201, "POST invitations", body)
            try await world.ada.anonymous.expect(410, "POST invitations", body)
            try await world.ada.anonymous.expect(
                410, "POST invitations", body.with(["token": created.value("invitation.token")]))
            try await world.ada.wait(.seconds(3))
            expectEqual(world.subjects(to: MailFixture.unused).count, 1)
        }
    }

    @Test func `a new address is confirmed only by its link, in its user's session`() throws {
        try MailFixture.run { world in
            let (ada, ben, new) = (world.ada, world.ben, MailFixture.unused)
            try await ben.expect(200, "PATCH me", ["email": .text(new)])
            try await world.mail("Your email address was changed")
            try await world.askForReset()
            try await ben.expect(204, "POST me/email-confirmation")
            let token = try await world.mail("Confirm your email address", to: new).token
            try await ada.expect(410, "PUT me/email-confirmation", ["token": token])
            try await ben.expect(204, "PUT me/email-confirmation", ["token": token])
            try await ben.signIn(["username": .text(new)])
            try await world.mail("New sign-in", to: new)
            expectEqual(world.subjects(to: new), ["Confirm your email address", "New sign-in"])

            try await ben.expect(200, "PATCH me", ["email": .text(Self.adas)])
            try await ben.expect(410, "PUT me/email-confirmation", ["token": token])
            try await ben.expect(204, "POST me/email-confirmation")
            let taken = try await world.mail("Confirm your email address", to: Self.adas).token
            try await ben.expect(409, "PUT me/email-confirmation", ["token": taken])
        }
    }

    @Test(.ci) func `only what is still unread, wanted and accessible is mailed, as one message`()
        throws
    {
        try MailFixture.run { world in
            let (ada, ben) = (world.ada, world.ben)
            var ids: [String: String] = [:]
            for name in ["read", "revoked", "accepted", "trashed", "plans", "drop"] {
                let id = try await ada.expect(201, "POST folders", ["path": "ada/\(name)"])
                    .string("id")
                try await ada.grant(name == "drop" ? "uploader" : "viewer", on: id, to: "ben")
                ids[name] = id
            }
            try await ada.wait(.seconds(2))
            let inbox = try await ben.get("me/notifications")
            let read = zip(inbox.rows("notifications", "name"), inbox.rows("notifications", "id"))
                .filter { $0.0 == "read" }.map { JSONValue.text($0.1) }
            try await ben.expect(204, "POST me/notifications/read", ["ids": .array(read)])
            try await ada.expect(204, "DELETE files/\(ids["revoked"] ?? "")/grants/ben")
            try await ben.accept(ids["accepted"] ?? "")
            try await ada.expect(200, "DELETE files/\(ids["trashed"] ?? "")")

            let folder = try await ada.expect(201, "POST folders", ["path": "ada/in"]).string("id")
            let path = try await ada.link(folder, ["role": "uploader"]).string("path")
            try await ada.anonymous.expect(
                200, "POST \(path)", body: Form.file("a", "x"), headers: Form.headers)
            try await ben.grant("viewer", on: try await ben.create("ben/muted"), to: "ada")
            try await ada.wait(.seconds(2))
            try await ada.expect(200, "PATCH me/mail", ["shares": false])
                .has(["available": true, "shares": false, "files": true])

            try await ada.wait(.seconds(45))
            expectEqual(world.server.received.count, 1)
            let digest = try await world.mail("You have 2 unread notifications")
            expectEqual(
                digest.body.paragraphs.sorted(),
                ["ada shared “drop” with you.", "ada shared “plans” with you."])
            try await world.mail("1 file arrived in “in”", to: Self.adas)
            try await ada.wait(.seconds(10))
            expectEqual(world.server.received.count, 3)
        }
    }

    @Test(.ci) func `a link goes to any address within the limit, unless it was revoked meanwhile`()
        throws
    {
        try MailFixture.run { world in
            let (ben, guest) = (world.ben, "guest@example.net")
            let file = try await ben.create("ben/notes")
            let link = try await ben.link(file, ["password": "sesame"])
            let line = "POST files/\(file)/links/\(link.string("id"))/mail"
            for bad in ["a@b\r\nRCPT TO:<c@d>", "a@b>,<c", "nobody"] {
                try await ben.expect(400, line, ["to": [.text(guest), .text(bad)]])
            }
            try await ben.expect(204, line, ["to": [.text(guest)]])
            let mail = try await world.mail("ben sent you “notes”", to: guest)
            expectEqual(mail.body.button?.url, MailFixture.site + link.string("path"))
            expectEqual(mail.replyTo?.description, Self.bens)
            expectTrue(try await ben.auditLog("ben").contains { $0.contains("linkMailed") })

            world.server.set(.fail(.unreachable))
            for (status, numbers) in [(204, 0..<20), (204, 20..<40), (409, 40..<51)] {
                let to = numbers.map { JSONValue.text("\($0)@example.net") }
                try await ben.expect(status, line, ["to": .array(to)])
            }
            try await ben.expect(204, "DELETE files/\(file)/links/\(link.string("id"))")
            try await ben.waitForRevocation()
            world.server.set(.accept)
            try await ben.wait(.seconds(20))
            expectEqual(world.server.received.count, 2)
        }
    }

    @Test func `a hanging server delays nobody else, and the next leader repeats the same message`()
        throws
    {
        try MailFixture.run { world in
            let testbed = world.ada.testbed
            world.server.set(.acceptAndHang, for: Self.bens)
            try await world.askForReset()
            let first = try await world.mail(Self.reset)
            let start = testbed.simulator.now
            try await world.askForReset("ada")
            try await world.ben.create("ben/written")
            try await world.mail(Self.reset, to: Self.adas)
            expectTrue(testbed.simulator.now - start < .seconds(2))

            let slot = try #require(UserName("ben")).slot
            let group = try #require(try testbed.node(0).cluster.group(owning: slot))
            let leader = try #require(await testbed.cluster.leader(of: group))
            world.server.set(.accept, for: Self.bens)
            leader.crash()
            testbed.cluster.restart(leader)
            expectEqual(try await world.mail(Self.reset, count: 2).bytes, first.bytes)
            try await world.ada.wait(.seconds(10))
            expectEqual(world.subjects(to: Self.bens), [Self.reset, Self.reset])
        }
    }

    @Test(.long, arguments: [MailError.wrongPassword, .senderRefused(status: "5.7.64")])
    func `a dead server raises a health check, and its mail leaves when it is back`(
        error: MailError
    ) throws {
        try MailFixture.run { world in
            func details() throws -> [String] {
                HealthMonitor(try world.ada.testbed.node(0).cluster).latest?.problems
                    .first { $0.check == .mailFailing }?.details ?? []
            }
            world.server.set(.fail(error))
            try await world.askForReset()
            try await world.ada.wait(.seconds(130))
            let text = try details().joined()
            expectTrue(
                text.contains("1 mail waiting") && text.contains("2 minutes: The mail"), text)
            world.server.set(.accept)
            try await world.mail(Self.reset)
            try await world.ada.eventually { try details().isEmpty }
        }
    }

    @Test(.long, arguments: [(MailError.rejected(code: 550), 15), (.deferred(code: 450), 135)])
    func `refused recipients raise the health check only for an administrator's mail`(
        error: MailError, seconds: Int
    ) throws {
        try MailFixture.run { world in
            world.server.set(.fail(error))
            for user in [world.ben, world.ada] {
                let file = try await user.create("\(user.name)/notes")
                let link = try await user.link(file).string("id")
                try await user.expect(
                    204, "POST files/\(file)/links/\(link)/mail",
                    ["to": ["a@example.net", "b@example.net", "c@example.net"]])
                try await user.wait(.seconds(seconds))
                let health = HealthMonitor(try user.testbed.node(0).cluster).latest
                expectEqual(
                    health?.problems.contains { $0.check == .mailFailing }, user.name == "ada")
            }
        }
    }

    @Test(.long) func `administrators hear once of a check that keeps failing`() throws {
        try MailFixture.run { world in
            world.ada.testbed[2].crash()
            try await world.ada.wait(.seconds(280))
            expectEqual(world.subjects(to: Self.adas), [])
            let mail = try await world.mail("A node is down", to: Self.adas)
            expectTrue(mail.text.contains("node 3 is down"))
            // The next leaders queue it again.
            world.ada.testbed[1].crash()
            world.ada.testbed.cluster.restart(world.ada.testbed[1])
            try await world.ada.wait(.seconds(340))
            expectEqual(world.subjects(to: Self.adas).count { $0 == "A node is down" }, 1)
            expectEqual(world.subjects(to: Self.bens), [])
            // A stolen session can't add an address.
            try await world.ben.expect(403, "POST me/email-confirmation")
        }
    }

    @Test func `an invitation from the command line begins as one in a mail does`() throws {
        try MailFixture.run { world in
            let admin = world.ada.testbed.cluster.makeOperator()
            let url = try await world.ada.testbed.cluster.operate { try await admin.publicURL() }
            expectEqual(url, MailFixture.site)
        }
    }

    @Test func `a new server gets no old password, must be public, and is broadcast to all`() throws
    {
        try MailFixture.run { world in
            let (ada, names) = (
                world.ada, ["other.example": "93.184.216.7", "lan.example": "10.9.0.1"]
            )
            for (name, address) in names { ada.testbed.simulator.network.names[name] = [address] }
            let server = try #require(world.server.received.last).server
            expectEqual(server.addresses + [server.password.secret], ["93.184.216.99", "sesame"])
            try await ada.expect(200, "PATCH config/mail", ["host": "other.example"])
            try await world.mail("The server's settings for “Email” were changed", to: Self.adas)
            expectEqual(world.server.received.last?.server.password.secret, "")
            expectEqual(
                try await world.ben.get("me/notifications").rows("notifications", "kind"),
                ["configChanged", "emailChanged"])
            try await ada.expect(200, "POST config/mail/test", [:]).has(["findings": [["ok": true]]]
            )
            try await world.mail("Test email from Holdfast", to: Self.adas)

            try await ada.expect(200, "PATCH config/mail", ["host": "lan.example"])
            try await ada.expect(200, "POST config/mail/test", [:])
                .has(["findings": [["ok": false]]])
            expectTrue(!world.server.received.contains { $0.server.addresses.contains("10.9.0.1") })
            try await ada.expect(400, "PATCH config/mail", ["host": "a/b"])
            try await ada.expect(200, "PATCH config/mail", ["host": ""])
            try await ada.anonymous.expect(409, "POST password-reset", ["username": "ben"])
        }
    }
}
