import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import TestSupport
import Testing

@Suite struct SessionTests {
    @Test func `a request without a valid token is unauthorized`() throws {
        try APIClient.run { ada, _ in
            try await ada.anonymous.expect(401, "GET me")
            for token in ["nonsense", ada.token + "x"] {
                try await ada.expect(401, "GET me", headers: ["Authorization": "Bearer \(token)"])
            }
        }
    }

    @Test(.ci) func `a failed sign-in doesn't reveal whether the user exists`() throws {
        try APIClient.run(hasAllSlots: true) { ada, _ in
            var details: Set<String> = []
            let password = APIClient.password
            for (name, password) in [("ada", "wrong"), ("missing", password), ("A_A", password)] {
                let problem = try await ada.anonymous.expect(
                    401, "POST sessions", ["username": "\(name)", "password": "\(password)"])
                details.insert(problem.string("type") + problem.string("detail"))
            }
            expectEqual(details.count, 1)
        }
    }

    @Test func `a malformed sign-in names the invalid field`() throws {
        try APIClient.run { ada, _ in
            let client = ada.anonymous
            try await client.expect(400, "POST sessions", ["username": 7]).has(["field": "username"]
            )
            try await client.expect(400, "POST sessions", ["username": "ada"])
                .has(["field": "password"])
        }
    }

    @Test func `a token works at every edge, and as a Basic password`() throws {
        try APIClient.run { _, ben in
            let session = try await ben.signIn()
            for edge in session.atEveryEdge {
                try await edge.get("me").has(["username": "ben", "drive": ["name": "ben"]])
            }
            let basic = "Basic " + Base64.encode(Array("ben:\(session.token)".utf8))
            try await ben.expect(200, "GET me", headers: ["Authorization": basic])
                .has(["username": "ben"])
        }
    }

    @Test func `a cookie is enough to read, but writing needs a CSRF header`() throws {
        try APIClient.run { _, ben in
            var headers = ["Cookie": "holdfast-session=\(ben.token)"]
            try await ben.anonymous.expect(200, "GET me", headers: headers)
            try await ben.anonymous.expect(403, "PUT content/ben/x", text: "x", headers: headers)
            headers["X-Requested-With"] = "app"
            try await ben.anonymous.expect(201, "PUT content/ben/x", text: "x", headers: headers)
        }
    }

    @Test func `a user lists their sessions and revokes one`() throws {
        try APIClient.run { _, ben in
            let phone = try await ben.at(1).signIn(["label": "phone"])
            let list = try await ben.get("sessions")
            expectEqual(list.rows("sessions", "label").sorted(), ["phone", "test"])
            for session in list.list("sessions") {
                session.has(["current": .bool(session["label"] == "test")])
                guard session["label"] == "phone" else { continue }
                try await ben.at(1).expect(204, "DELETE sessions/\(session.string("id"))")
            }
            try await phone.expect(401, "GET me")
        }
    }

    @Test func `changing the password revokes all sessions but the new one`() throws {
        try APIClient.run { _, ben in
            let change: JSONValue = [
                "current_password": "\(APIClient.password)", "password": "battery staple",
            ]
            try await ben.expect(401, "PUT me/password", change.with(["current_password": "wrong"]))
            try await ben.expect(400, "PUT me/password", change.with(["password": "x"]))
            let token = try await ben.expect(201, "PUT me/password", change).string("token")
            try await ben.waitForRevocation()
            try await ben.expect(401, "GET me")
            try await APIClient(ben.testbed, "ben", token: token).get("me")
        }
    }

    @Test func `password guesses are throttled after five attempts`() throws {
        try APIClient.run { _, ben in
            try await expectThrottling { guess in
                try await ben.anonymous.request(
                    "POST sessions", ["username": "ben", "password": "\(guess)"])
            }
        }
    }

    @Test func `creating an app password doesn't replace the browser's cookie`() throws {
        try APIClient.run { _, ben in
            let request: JSONValue = [
                "username": "ben", "password": "\(APIClient.password)", "label": "app",
                "scope": ["role": "manager"],
            ]
            let response = try await ben.expect(201, "POST sessions", request)
            expectEqual(response.headers.text("set-cookie"), nil)
        }
    }

    @Test func `a read-only session reads all drives of its user, and writes to none`() throws {
        try APIClient.run { ada, ben in
            try await ada.createTeam((ben, "manager"))
            let reader = try await ben.signIn(["scope": ["role": "viewer"]])
            for path in ["ben/a", "crew/a"] {
                try await ben.create(path, "text")
                expectEqual(try await reader.content(path), "text")
                try await reader.expect(403, "PUT content/\(path)", text: "x")
            }
            try await reader.expect(403, "POST uploads", ["path": "ben/x", "size": 1])
        }
    }

    @Test func `a session for one folder works inside it, and sees nothing outside`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/diary")
            let folder = try await ben.expect(201, "POST folders", ["path": "ben/photos"]).string(
                "id")
            let frame = try await ben.signIn(["scope": ["folder": "\(folder)"]])
            try await frame.expect(201, "PUT content/\(folder)/a", text: "photo")
                .has(["path": "\(folder)/a", "parent_id": "\(folder)"])
            expectEqual(try await frame.content("\(folder)/a"), "photo")
            expectEqual(try await frame.names(in: folder), ["a"])
            try await frame.get("notifications?wait=0").has(["folders": [["id": "\(folder)"]]])
            for target in [
                "content/ben/diary", "files/ben:1", "files/ben:1/children", "files?path=ben/diary",
                "changes",
            ] { try await frame.expect(404, "GET \(target)") }

            try await frame.expect(204, "DELETE sessions/current")
            try await frame.expect(401, "GET content/\(folder)/a")
        }
    }

    @Test func `scoped sessions are listed with their scope, and can't manage accounts`() throws {
        try APIClient.run { ada, _ in
            let folder = try await ada.expect(201, "POST folders", ["path": "ada/photos"]).string(
                "id")
            let camera = try await ada.signIn([
                "label": "camera", "scope": ["role": "uploader", "folder": "\(folder)"],
            ])
            let screen = try await ada.signIn(["label": "screen", "scope": ["role": "viewer"]])
            let frame = try await ada.signIn(["scope": ["folder": "\(folder)"]])
            try await camera.expect(201, "PUT content/\(folder)/a", text: "photo")
            expectEqual(try await frame.content("\(folder)/a"), "photo")
            for session in [camera, screen, frame] {
                for target in ["sessions", "access-keys", "teams", "me/two-factor", "users"] {
                    try await session.expect(403, "GET \(target)")
                }
            }
            let sessions = try await ada.get("sessions").list("sessions")
            func scope(_ label: JSONValue) -> JSONValue {
                sessions.first { $0["label"] == label }?["scope"] ?? .null
            }
            scope("camera").has(["role": "uploader", "folder": "\(folder)"])
            scope("screen").has(["role": "viewer", "folder": .null])
        }
    }
}
