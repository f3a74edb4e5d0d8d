import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite struct SearchTests {
    /// Runs a test in which `ben` has a file of his own, one in a share, and one in a team drive.
    private static func run(
        _ test:
            @escaping @Sendable (_ ada: APIClient, _ ben: APIClient, _ share: String) async throws
            -> Void
    ) throws {
        try APIClient.run(withSlotsFor: ["crew"]) { ada, ben in
            try await ada.createTeam((ben, "editor"))
            try await ada.create("ada/secret plan.txt")
            try await ada.create("ada/open/Plan Müller.pdf")
            let share = try await ada.id("ada/open")
            try await ada.grant("viewer", on: share, to: "ben")
            try await ben.accept(share)
            try await ben.create("crew/plan b.jpg")
            try await ben.create("ben/plan c.txt")
            try await ben.eventually { try await ben.get("search?q=plan").list("files").count == 3 }
            try await test(ada, ben, share)
        }
    }

    @Test func `one search covers the user's drive, shares and team drives, page by page`() throws {
        try Self.run { ada, ben, share in
            let pages = try await ben.at(2).pages("search?q=plan&limit=1")
            expectEqual(
                pages.flatMap { $0.rows("files", "path") },
                ["ben/plan c.txt", "crew/plan b.jpg", "\(share)/Plan Müller.pdf"])
            for page in pages { page.has(["total": 3, "unavailable": []]) }
            try await ben.get("search?q=muller%20PLAN").has(["total": 1])
            try await ben.get("search?q=open").has([
                "files": [["path": .text(share)], ["name": "Plan Müller.pdf"]]
            ])
            try await ben.get("search?q=plan&folder=crew:1").has(["total": 1])
            try await ben.get("photos").has(["total": 0])
            try await ben.expect(204, "PUT me/photo-folders", ["included": ["crew:1"]])
            let photos = try await ben.get("photos").has(["total": 1])
            expectEqual(photos.rows("files", "taken_at"), photos.rows("files", "modified_at"))
            try await ben.get("search?after=2200-01-01T00:00:00Z").has(["total": 0])

            try await ada.expect(204, "DELETE files/\(share)/grants/ben")
            try await ben.get("search?q=plan").has(["total": 2])
        }
    }

    @Test func `a team's title is part of the path`() throws {
        try Self.run { ada, ben, _ in
            try await ada.expect(204, "PATCH teams/crew", ["display_name": "Sales Team"])
            for text in ["sales%20plan", "Sales%20Team/plan"] {
                try await ben.get("search?q=\(text)").has(["files": [["path": "crew/plan b.jpg"]]])
            }
            for text in ["sales%20team", "sales%20plan&type=pdf"] {
                try await ben.get("search?q=\(text)").has(["total": 0])
            }
        }
    }

    @Test func `invalid parameters are named`() throws {
        try APIClient.run { _, ben in
            for field in ["type", "order", "after", "before", "cursor", "folder"] {
                try await ben.expect(400, "GET search?\(field)=x").has(["field": .text(field)])
            }
        }
    }

    @Test func `favorites are per user, and vanish with access`() throws {
        try Self.run { ada, ben, share in
            let (own, secret) = (
                try await ben.id("ben/plan c.txt"), try await ada.id("ada/secret plan.txt")
            )
            for id in [share, own, own] { try await ben.expect(204, "PUT favorites/\(id)") }
            try await ben.expect(404, "PUT favorites/\(secret)")
            expectEqual(try await ben.at(2).get("favorites").rows("files", "id"), [own, share])
            try await ada.get("favorites").has(["files": []])

            try await ada.expect(204, "DELETE files/\(share)/grants/ben")
            expectEqual(try await ben.get("favorites").rows("files", "id"), [own])
            try await ben.expect(204, "DELETE favorites/\(own)")
            try await ben.get("favorites").has(["files": []])
        }
    }

    @Test func `a file's activity begins when the user got access`() throws {
        try Self.run { ada, ben, share in
            let id = try await ada.id("\(share)/Plan%20M%C3%BCller.pdf")
            try await ada.put(id, "new")
            expectEqual(
                try await ada.get("files/\(id)/activity").rows("entries", "action", "username"),
                ["changed ada", "created ada"])
            expectEqual(
                try await ben.get("files/\(id)/activity").rows("entries", "action"), ["changed"])
        }
    }
}
