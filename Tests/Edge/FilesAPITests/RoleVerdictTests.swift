import APIDocuments
import Formats
import HTTPSyntax
import SimulatedAPI
import TestSupport
import Testing

/// `/v1/access` agrees with the other routes, for the users of `RoleTable`.
@Suite(.ci) struct RoleVerdictTests {
    @Test func `the verdict on a user in a drive is the outcome of their request`() throws {
        try RoleFixture.run { fixture in
            let grant = Array(#"{"username": "guest", "role": "viewer"}"#.utf8)
            for actor in RoleTable.Actor.allCases where actor != .reader && actor != .confined {
                let (client, drive) = (fixture[actor], fixture.drive(of: actor))
                let manager = fixture[drive == "crew" ? .leader : .owner]
                let path = "\(drive)/\(actor)"
                let id = try await manager.create(path)
                let requests = [
                    ("read", path, "GET content/\(id)"), ("write", "\(path)-dir", "POST folders"),
                    ("upload", "\(path)-new", "PUT content/\(path)-new"),
                    ("share", path, "POST files/\(id)/grants"),
                    ("delete", path, "DELETE files/\(id)"), ("read", id, "GET content/\(id)"),
                ]
                for (action, target, line) in requests {
                    let who = actor == .anonymous ? "anonymous=true" : "user=\(client.name)"
                    let query = "action=\(action)&path=\(target)&\(who)"
                    let full = try await manager.operatorAnswer(query)
                    let own = try await manager.get("access?\(query)")
                    let folder = Array(#"{"path": "\#(target)"}"#.utf8)
                    let bodies: [String: [UInt8]] = [
                        "share": grant, "write": folder, "upload": [1],
                    ]
                    let status = try await client.request(line, body: bodies[action] ?? []).status
                    expectEqual(full.allowed, status.isSuccess, "\(query): \(status)")
                    own.has(["allowed": status.isSuccess ? true : false])
                }
            }
        }
    }
}
