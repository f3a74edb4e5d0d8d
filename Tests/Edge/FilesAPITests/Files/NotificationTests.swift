import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite struct NotificationTests {
    private static func webSocket(_ user: APIClient) async throws -> OpenRequest {
        let socket = try await OpenRequest(user, "GET notifications", headers: OpenRequest.upgrade)
        let response = try await socket.read(for: .milliseconds(300))
        expectEqual(response.status, 101)
        expectEqual(response.body, [])
        // The value for the example key of RFC 6455 §1.3.
        expectTrue(response.text.contains(": s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"), response.text)
        return socket
    }

    /// Returns the folder IDs of the notifications that arrive within a second.
    private static func notified(_ socket: OpenRequest) async throws -> [String] {
        var frames = try await socket.read(for: .seconds(1)).bytes[...]
        var ids: [String] = []
        // Short, unmasked text frames (RFC 6455 §5.2).
        while frames.popFirst() == 0x81, let count = frames.popFirst().map(Int.init) {
            let message = JSONValue(Array(frames.prefix(count))) ?? .null
            expectTrue(UInt128(message.string("change")) != nil)
            ids.append(message.string("id"))
            frames = frames.dropFirst(count)
        }
        return ids
    }

    @Test func `a WebSocket reports changes in own and team drives within a second`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ada, "editor"), (ben, "viewer"))
            let socket = try await Self.webSocket(ben.at(2))
            try await ben.at(1).create("ben/a")
            expectEqual(try await Self.notified(socket), ["ben:1"])
            try await ada.create("crew/a")
            expectEqual(try await Self.notified(socket), ["crew:1"])
        }
    }

    @Test func `a WebSocket reports an accepted share and a new role`() throws {
        try APIClient.run { ada, ben in
            let folder = try await ada.expect(201, "POST folders", ["path": "ada/photos"]).string(
                "id")
            let socket = try await Self.webSocket(ben.at(2))
            for role in ["viewer", "editor"] {
                try await ada.grant(role, on: folder, to: "ben")
                if role == "viewer" { try await ben.accept(folder) }
                expectEqual(try await Self.notified(socket), [folder])
                try await ben.at(2).get("changes?folder=\(folder)").has(["role": "\(role)"])
            }
        }
    }

    @Test func `a long poll returns within a second of a change, or at its timeout`() throws {
        try APIClient.run(withSlotsFor: ["crew-plans"]) { ada, ben in
            try await ada.createTeam((ben, "viewer"))
            try await ada.expect(201, "POST teams/crew/drives", ["name": "crew-plans"])
            try await ben.wait(.seconds(1))
            let state = try await ben.at(2).get("notifications?wait=0")
            expectEqual(Set(state.rows("folders", "id")), ["ben:1", "crew:1", "crew-plans:1"])
            let target = "notifications?since=\(state.string("state"))&wait="
            expectEqual(try await ben.at(2).get("\(target)1").json, state.json)

            let poll = try await OpenRequest(ben.at(2), "GET \(target)10")
            expectEqual(try await poll.read(for: .milliseconds(300)).bytes, [])
            try await ben.create("ben/a")
            let update = JSONValue(try await poll.read(for: .seconds(1)).body) ?? .null
            expectTrue(update.string("state") != state.string("state"))
        }
    }

    @Test func `a former member gets one last notification per folder, and no later changes`()
        throws
    {
        try APIClient.run(withSlotsFor: ["crew-plans"]) { ada, ben in
            try await ada.createTeam((ada, "editor"), (ben, "editor"))
            try await ada.expect(201, "POST teams/crew/drives", ["name": "crew-plans"])
            let folder = try await ada.expect(201, "POST folders", ["path": "ada/photos"]).string(
                "id")
            try await ada.grant("editor", on: folder, to: "crew")
            try await ben.accept(folder)
            try await ben.wait(.seconds(2))
            let socket = try await Self.webSocket(ben.at(2))
            let changes = "changes?folder=crew:1"
            let cursor = try await ben.get(changes).string("cursor")
            let poll = try await OpenRequest(ben.at(1), "GET \(changes)&since=\(cursor)&wait=10")
            expectEqual(try await poll.read(for: .milliseconds(300)).bytes, [])

            try await ada.expect(204, "DELETE teams/crew/members/ben")
            try await ada.waitForRevocation()
            try await ada.create("crew/later")
            expectEqual(try await poll.read().status, 404)
            try await ben.create("ben/own")
            expectEqual(
                try await Self.notified(socket).sorted(),
                [folder, "ben:1", "crew-plans:1", "crew:1"])
        }
    }

    @Test func `a revoked session gets no more notifications`() throws {
        try APIClient.run { _, ben in
            let session = try await ben.signIn()
            let socket = try await Self.webSocket(session.at(2))
            try await session.expect(204, "DELETE sessions/current")
            try await ben.waitForRevocation()
            try await ben.create("ben/later")
            expectEqual(try await Self.notified(socket), [])
            expectTrue(try await socket.read().isClosed)
        }
    }
}
