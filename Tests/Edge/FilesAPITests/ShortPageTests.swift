import Formats
import SimulatedAPI
import TestSupport
import Testing

@Suite(.short) struct ShortPageTests {
    /// A path of 15 kB, so that a page has space for about 135 of its children.
    private static let deep =
        "ada" + String(repeating: "/" + String(repeating: "x", count: 255), count: 60)

    @Test func `a media type of 8,000 bytes is refused, and one of 255 is kept`() throws {
        try APIClient.run { ada, _ in
            let long = ["Content-Type": "a/" + String(repeating: "b", count: 7_998)]
            try await ada.expect(400, "PUT content/ada/a", headers: long).hasCode(
                "media-type-too-long")
            let type = "a/" + String(repeating: "b", count: 253)
            try await ada.expect(201, "PUT content/ada/a", headers: ["Content-Type": type])
                .has(["mime_type": .text(type)])
        }
    }

    @Test(.full) func `large listings and searches come in short pages that miss nothing`() throws {
        try APIClient.run(withSlotsFor: ["crew"]) { ada, _ in
            try await ada.createTeam((ada, "editor"))
            // As the oldest result, it must not end a page on which the other drive fell short.
            try await ada.create("crew/plan")
            try await ada.create("\(Self.deep)/plan0")
            let folder = try await ada.id(Self.deep)
            let names = (0..<140).map { "plan\($0)" }
            for name in names.dropFirst() { try await ada.create("\(folder)/\(name)") }
            for (target, expected) in [
                ("files/\(folder)/children?limit=10000", names),
                ("search?q=plan&order=updated&limit=1000", names + ["plan"]),
            ] {
                let pages = try await ada.at(2).pages(target)
                expectTrue(pages.count > 1, target)
                expectEqual(pages.flatMap { $0.rows("files", "name") }.sorted(), expected.sorted())
            }
        }
    }

    @Test(.full) func `the grants in a deep folder are collected from several pages`() throws {
        try APIClient.run { ada, _ in
            try await ada.create("\(Self.deep)/a")
            let folder = try await ada.id(Self.deep)
            for number in 0..<140 {
                try await ada.grant(
                    "viewer", on: try await ada.create("\(folder)/\(number)"), to: "ben")
            }
            let pages = try await ada.pages("shares/by-me?limit=1000")
            expectEqual(pages.flatMap { $0.list("grants") }.count, 140)
        }
    }
}
