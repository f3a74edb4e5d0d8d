import Formats
import HTTPSyntax
import SimulatedAPI
import Synchronization
import TestSupport
import Testing

/// A client for each column of `RoleTable`, and the files that its rows refer to.
final class RoleFixture: Sendable {
    /// The content of every file. No refusal may include it.
    static let content = "confidential"

    private let clients: [RoleTable.Actor: APIClient]
    /// A client that uses a link's secret as its token. It must be treated as anonymous.
    let link: APIClient
    private let nameCount = Mutex(0)

    static func run(
        hasAllSlots: Bool = false, _ test: @escaping @Sendable (RoleFixture) async throws -> Void
    ) throws {
        let names = RoleTable.Actor.allCases.map { "\($0)" } + ["guest", "gue", "missing"]
        try APIClient.run(withSlotsFor: names, hasAllSlots: hasAllSlots) { ada, ben in
            try await test(RoleFixture(administrator: ada, stranger: ben))
        }
    }

    private init(administrator ada: APIClient, stranger: APIClient) async throws {
        _ = try await ada.addUser("guest")
        let owner = try await ada.addUser("owner")
        let member = try await ada.addUser("member")
        let leader = try await ada.addUser("leader")
        try await ada.createTeam((member, "viewer"), (leader, "manager"))
        try await owner.create("owner/file", Self.content)
        try await leader.create("crew/file", Self.content)
        var clients: [RoleTable.Actor: APIClient] = [
            .anonymous: ada.anonymous, .owner: owner, .stranger: stranger, .administrator: ada,
            .member: member, .leader: leader,
        ]
        for role in [RoleTable.Actor.viewer, .editor, .uploader] {
            let user = try await ada.addUser("\(role)")
            try await owner.grant("\(role)", on: "owner:1", to: user.name)
            try await user.eventually { try await user.get("shares/with-me").list("shares") != [] }
            clients[role] = user
        }
        let folder = try await owner.expect(201, "POST folders", ["path": "owner/inner"]).string(
            "id")
        clients[.reader] = try await owner.signIn(["scope": ["role": "viewer"]])
        clients[.confined] = try await owner.signIn(["scope": ["folder": "\(folder)"]])
        let secret = try await owner.link(folder).string("path").dropFirst("/s/".count)
        self.link = APIClient(ada.testbed, "link", token: String(secret))
        self.clients = clients
    }

    subscript(actor: RoleTable.Actor) -> APIClient { self.clients[actor] ?? self.link }

    func drive(of actor: RoleTable.Actor) -> String {
        actor == .member || actor == .leader ? "crew" : "owner"
    }

    /// Creates what a row's placeholders stand for in the actor's drive, and returns the request.
    func prepare(_ row: RoleTable.Row, for actor: RoleTable.Actor) async throws -> (String, [UInt8])
    {
        func fill(_ template: String) async throws -> String {
            var text = ""
            let pieces = template.split(omittingEmptySubsequences: false) { $0 == "<" || $0 == ">" }
            for (index, piece) in pieces.enumerated() {
                text += index % 2 == 0 ? String(piece) : try await self.value(of: piece, for: actor)
            }
            return text
        }
        let line = try await fill(row.line)
        return (line, Array(try await fill(row.body).utf8))
    }

    private func newName() -> String {
        self.nameCount.withLock { count in
            count += 1
            return "new-\(count)"
        }
    }

    private func value(of placeholder: Substring, for actor: RoleTable.Actor) async throws -> String
    {
        let drive = self.drive(of: actor)
        let manager = self[drive == "crew" ? .leader : .owner]
        let newPath = "\(drive)/\(self.newName())"
        switch placeholder {
        case "drive": return drive
        case "root": return "\(drive):1"
        case "new": return self.newName()
        case "new path": return newPath
        case "secret": return String(repeating: "A", count: 32)
        case "time": return "2030-01-01T00:00:00Z"
        case "file": return try await manager.id("\(drive)/file")
        case "fresh": return try await manager.create(newPath, Self.content)
        case "trashed":
            let id = try await manager.create(newPath, Self.content)
            try await manager.expect(200, "DELETE files/\(id)")
            return id
        case "version":
            let id = try await manager.put("\(drive)/file", Self.content).string("id")
            return try await manager.get("files/\(id)/versions").string("versions.0.version_id")
        case "pdf": return try await manager.create(newPath, "%PDF")
        case "image":
            // The simulated thumbnail process accepts any image, and fails at random.
            let id = try await manager.create(newPath, "GIF89a")
            try await manager.eventually {
                try await manager.request("GET files/\(id)/thumbnail").status == .ok
            }
            return id
        case "key":
            let id = try await manager.expect(201, "POST access-keys").string("id")
            expectTrue(try await manager.get("access-keys").rows("access_keys", "id").contains(id))
            return id
        case "bucket":
            try await self[.administrator].expect(
                204, "PATCH users/\(manager.name)", ["may_create_buckets": true])
            try await manager.expect(200, "PUT /\(drive)-bucket")
            return "\(drive)-bucket"
        case "webhook":
            let known = try await manager.get("webhooks").rows("webhooks", "id").first
            if let known { return known }
            return try await manager.addWebhook(on: "\(drive):1").string("id")
        case "upload":
            return try await manager.expect(201, "POST uploads", ["path": "\(newPath)", "size": 1])
                .string("id")
        case "job":
            return try await manager.expect(
                202, "POST files/\(try await manager.id("\(drive)/file"))/copy",
                ["path": "\(newPath)"],
                headers: ["Prefer": "respond-async"]
            ).string("id")
        default: return String(placeholder)
        }
    }
}
