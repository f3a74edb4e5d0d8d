import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite struct InboxTests {
    private static let inbox = "me/notifications"

    @Test func `a share's notification arrives live, stays unread until read, and ends with it`()
        throws
    {
        try APIClient.run { ada, ben in
            try await ada.create("ada/plans/a")
            let plans = try await ada.id("ada/plans")
            let socket = try await OpenRequest(
                ben.at(2), "GET notifications?account=true", headers: OpenRequest.upgrade)
            expectEqual(try await socket.read(for: .milliseconds(300)).status, 101)
            try await ada.grant("viewer", on: plans, to: "ben")
            let frames = try await socket.read(for: .seconds(2)).bytes
            expectTrue(String(decoding: frames, as: UTF8.self).contains(#""account""#))
            let list = try await ben.get(Self.inbox).has([
                "unread": 1,
                "notifications": [["kind": "shared", "name": "plans", "share_state": "pending"]],
            ])
            let ids = JSONValue.array(list.rows("notifications", "id").map { .text($0) })
            try await ben.expect(204, "POST \(Self.inbox)/read", ["ids": ids])
            try await ada.grant("editor", on: plans, to: "ben")
            try await ada.wait(.seconds(2))
            try await ben.get(Self.inbox).has(["unread": 0, "notifications": [["read": true]]])
            try await ada.expect(204, "DELETE files/\(plans)/grants/ben")
            try await ben.eventually { try await ben.get(Self.inbox).list("notifications") == [] }
        }
    }

    @Test func `each member of a team is notified of its share, and answers separately`() throws {
        try APIClient.run(withSlotsFor: ["cleo"]) { ada, ben in
            let cleo = try await ada.addUser("cleo")
            try await ada.createTeam((ada, "manager"))
            try await ada.wait(.seconds(2))
            for (name, role) in [("ben", "editor"), ("cleo", "viewer")] {
                try await ada.expect(204, "PUT teams/crew/members/\(name)", ["role": .text(role)])
            }
            try await ada.waitForRevocation()
            try await ada.create("ada/plans/a")
            let plans = try await ada.id("ada/plans")
            try await ada.grant("viewer", on: plans, to: "crew")
            try await ada.wait(.seconds(2))
            try await ben.expect(204, "PATCH shares/with-me/\(plans)", ["state": "accepted"])
            for (user, mounts, unread) in [(ben, 2, 1), (cleo, 1, 2)] {
                let list = try await user.get(Self.inbox).has(["unread": .integer(unread)])
                expectEqual(list.rows("notifications", "kind"), ["shared", "addedToTeam"])
                expectEqual(try await user.get("mounts").list("mounts").count, mounts)
            }
        }
    }

    @Test func `the files that arrive through a file request are one notification`() throws {
        try APIClient.run { ada, _ in
            let folder = try await ada.expect(201, "POST folders", ["path": "ada/in"]).string("id")
            let path = try await ada.link(folder, ["role": "uploader"]).string("path")
            for name in ["a", "b", "c"] {
                try await ada.anonymous.expect(
                    200, "POST \(path)", body: Form.file(name, "x"), headers: Form.headers)
                try await ada.wait(.milliseconds(400))
            }
            try await ada.wait(.seconds(1))
            let entry: JSONValue = ["kind": "filesReceived", "count": 3, "actors": ["Anonymous"]]
            try await ada.get(Self.inbox).has(["unread": 1, "notifications": [entry]])
        }
    }

    @Test func `members learn that an administrator has joined their team`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ben, "editor"))
            try await ada.expect(204, "PUT teams/crew/members/ada", ["role": "viewer"])
            try await ada.wait(.seconds(2))
            let kinds = try await ben.get(Self.inbox).rows("notifications", "kind")
            expectEqual(kinds.sorted(), ["addedToTeam", "teamJoined"])
            try await ada.get(Self.inbox).has(["notifications": []])
        }
    }

    @Test func `demoting a team's manager doesn't hide a new member`() throws {
        try APIClient.run(withSlotsFor: ["cleo"]) { ada, ben in
            _ = try await ada.addUser("cleo")
            try await ada.createTeam((ben, "manager"), (ben, "editor"))
            try await ada.expect(204, "PUT teams/crew/members/cleo", ["role": "manager"])
            try await ada.wait(.seconds(2))
            let kinds = try await ben.get(Self.inbox).rows("notifications", "kind")
            expectEqual(kinds.sorted(), ["addedToTeam", "memberAdded"])
        }
    }

    @Test func `managers learn of every role that an administrator gives`() throws {
        try APIClient.run(withSlotsFor: ["cleo"]) { ada, ben in
            let cleo = try await ada.addUser("cleo")
            try await ada.createTeam((ben, "manager"))
            try await ada.wait(.seconds(2))
            for (count, role) in [(1, "viewer"), (2, "editor")] {
                try await ada.expect(204, "PUT teams/crew/members/cleo", ["role": .text(role)])
                try await ada.wait(.seconds(2))
                let entry: JSONValue = [
                    "kind": "memberAdded", "name": "cleo", "actors": ["ada"],
                    "count": .integer(count),
                ]
                try await ben.get(Self.inbox).has([
                    "notifications": [entry, ["kind": "addedToTeam"]]
                ])
            }
            expectEqual(
                try await cleo.get(Self.inbox).rows("notifications", "kind"), ["addedToTeam"])
            try await ada.expect(204, "PUT teams/crew/members/cleo", ["role": "viewer"])
            try await ada.expect(204, "PUT teams/crew/members/ben", ["role": "manager"])
            try await ada.wait(.seconds(2))
            let names = try await ben.get(Self.inbox).rows("notifications", "name")
            expectEqual(names.sorted(), ["cleo", "crew"])
        }
    }
}
