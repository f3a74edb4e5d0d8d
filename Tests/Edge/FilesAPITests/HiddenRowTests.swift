import Formats
import SimulatedAPI
import TestSupport
import Testing

/// A cursor names only an entry that was returned, and there is one only if another follows.
@Suite struct HiddenRowTests {
    private static func counts(
        of list: String, at target: String, _ user: APIClient
    ) async throws -> [Int] {
        try await user.pages(target).map { $0.list(list).count }
    }

    @Test(.ci) func `the cursors of a large trash name no hidden item`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            // Each item in so deep a folder takes over 100 lookups, so that reads end early.
            let deep = "ada" + String(repeating: "/x", count: 60)
            let names = (0..<200).map { "\($0)" }
            let old = try await ada.create("ada/shared/old")
            let new = try await ada.create("ada/shared/new")
            try await ada.create("\(deep)/a")
            let folder = try await ada.id(deep)
            try await ada.create(names, in: folder)
            let hidden = try await ada.get("files/\(folder)/children").rows("files", "id")
            try await ada.grant("editor", on: try await ada.id("ada/shared"), to: "ben")
            for id in [hidden[0], old] + hidden.dropFirst() + [new] {
                try await ada.expect(200, "DELETE files/\(id)")
            }
            for limit in [1, 100] {
                let pages = try await ben.pages("trash?drive=ada&limit=\(limit)")
                expectEqual(pages.flatMap { $0.rows("files", "id") }, [new, old])
                for page in pages.dropLast() {
                    let item = page.value("next_cursor").text?.split(separator: "-").last ?? ""
                    expectEqual(page.rows("files", "id").last, "ada:\(item)")
                }
                expectEqual(pages.last?.rows("files", "id").last, old)
            }
        }
    }

    @Test func `a cursor doesn't show that a file has hidden versions`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            let id = try await ada.create("ada/a")
            try await ada.expect(200, "PUT content/ada/a", text: "before")
            try await ada.grant("editor", on: id, to: "ben")
            for text in ["1", "2"] { try await ada.expect(200, "PUT content/ada/a", text: text) }
            let pages = try await ben.pages("files/\(id)/versions?limit=1")
            expectEqual(pages.count, 2)
        }
    }

    @Test func `an administrator gets no cursors of an account's entries about files`() throws {
        try APIClient.run(nodeCount: 1) { ada, ben in
            try await ben.signIn().create("ben/a")
            for number in 0..<45 { try await ben.create("ben/\(number)") }
            let target = "audit?drive=ben&about=account"
            try await ada.eventually { try await !ada.get(target).list("entries").isEmpty }
            let count = try await ada.get(target).list("entries").count
            let counts = try await Self.counts(of: "entries", at: "\(target)&limit=1", ada)
            expectEqual(counts, Array(repeating: 1, count: count))
        }
    }
}
