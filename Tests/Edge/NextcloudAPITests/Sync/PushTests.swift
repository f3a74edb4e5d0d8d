import SimulatedAPI
import TestSupport
import Testing

/// The WebSocket on which a sync client learns of changes.
@Suite struct PushTests {
    private static func connect(_ user: DAVClient, password: String) async throws -> OpenRequest {
        let url = try await user.capabilities().string("notify_push.endpoints.websocket")
        expectEqual(url.replacing("ws://", with: "http://"), user.url("/ocs/push"))
        let socket = try await OpenRequest(
            user.api.anonymous, "GET /ocs/push", headers: OpenRequest.upgrade)
        expectEqual(try await socket.read(for: .milliseconds(100)).status, 101)
        try await socket.write([user.api.name, password].flatMap(OpenRequest.textFrame))
        return socket
    }

    /// Checks that text frames arrive within two seconds, or nothing within three.
    private static func expect(
        _ texts: String..., on socket: OpenRequest,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        let frame: [UInt8] = texts.flatMap { text -> [UInt8] in
            [0x81, UInt8(text.utf8.count)] + Array(text.utf8)
        }
        let received = try await socket.read(for: .seconds(texts.isEmpty ? 3 : 2))
        // A close frame may follow.
        let bytes = received.isClosed ? Array(received.bytes.prefix(frame.count)) : received.bytes
        expectEqual(bytes, frame, received.text, sourceLocation: sourceLocation)
    }

    @Test func `a wrong password gets the error that clients know`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let socket = try await Self.connect(dora, password: "wrong")
            try await Self.expect("err: Invalid credentials", on: socket)
        }
    }

    @Test func `a new notification is pushed without starting a sync run`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("Plans/")
            let socket = try await Self.connect(dora, password: APIClient.password)
            try await Self.expect("authenticated", on: socket)
            try await carl.offer("Plans", to: "dora")
            try await Self.expect("notify_notification", on: socket)
        }
    }

    @Test func `a notification from before the connection is pushed, and once more`() throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("Plans/")
            try await carl.offer("Plans", to: "dora")
            try await dora.api.eventually {
                try await dora.api.get("me/notifications").list("notifications").count == 1
            }
            let socket = try await Self.connect(dora, password: APIClient.password)
            try await Self.expect("authenticated", "notify_notification", on: socket)
            try await dora.api.wait(.seconds(20))
            try await Self.expect("notify_notification", on: socket)
        }
    }

    @Test(.ci) func `a client is notified of changes in its drive and shares, and of no others`()
        throws
    {
        try DAVClient.run(.nextcloud) { dora, carl in
            try await carl.create("Plans/")
            try await carl.share("Plans", with: dora)
            try await dora.waitFor("Plans (carl)/", permissions: "SGDNVCK")
            let socket = try await Self.connect(dora, password: APIClient.password)
            try await Self.expect("authenticated", on: socket)
            try await dora.create("a")
            try await Self.expect("notify_file", "notify_activity", on: socket)
            try await carl.api.put("carl/Plans/a", "x")
            try await Self.expect("notify_file", "notify_activity", on: socket)
            try await carl.api.put("carl/unseen", "x")
            try await Self.expect(on: socket)
            // The connection was silent, not closed.
            try await dora.create("b")
            try await Self.expect("notify_file", "notify_activity", on: socket)
        }
    }

    @Test func `a lock and its release are pushed`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.create("top/", "top/a")
            let socket = try await Self.connect(dora, password: APIClient.password)
            try await Self.expect("authenticated", on: socket)
            for method in ["LOCK", "UNLOCK"] {
                try await dora.expect(200, "\(method) top/a", headers: ["X-User-Lock": "1"])
                try await Self.expect("notify_file", "notify_activity", on: socket)
            }
        }
    }
}
