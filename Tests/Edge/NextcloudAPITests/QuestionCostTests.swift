import Catalog
import Formats
import IORuntime
import MetaNode
import Node
import SimulatedAPI
import Synchronization
import TestSupport
import Testing

/// The questions that the apps ask all the time cost no more for a large folder or many shares.
@Suite struct QuestionCostTests {
    /// Counts the queries of `dora`'s requests, and the rows that they read.
    private final class Meter: Sendable {
        private let cost = Mutex((queries: 0, rows: 0))

        init(_ testbed: Testbed) throws {
            for index in 0..<3 {
                try #require(try testbed.node(index).meta).costs.observe {
                    [weak self] work, tenant, rows in
                    guard case .query(let query) = work, tenant.name == "dora" else { return }
                    let count = (query.query as? BatchQuery)?.parts.count ?? 1
                    self?.cost.withLock { $0 = ($0.queries + count, $0.rows + rows) }
                }
            }
        }

        func measure(_ work: () async throws -> Void) async throws -> (queries: Int, rows: Int) {
            self.cost.withLock { $0 = (0, 0) }
            try await work()
            return self.cost.withLock { $0 }
        }
    }

    /// Runs a test in which `carl` has shared so many files with `dora`: `f0`, `f1` and so on.
    private static func withShares(
        _ count: Int, _ test: @escaping @Sendable (DAVClient, DAVClient, Meter) async throws -> Void
    ) throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            let names = (0..<count).map { "f\($0)" }
            try await carl.api.create(names, in: "carl/x")
            for name in names { try await carl.share("x/\(name)", with: dora) }
            try await dora.api.eventually { try await dora.list("").count == 1 + names.count }
            try await test(dora, carl, try Meter(dora.api.testbed))
        }
    }

    /// With more than 25 shares in the drive, its shares and the children are read in turns.
    @Test(.ci, arguments: [(300, 1, 1..<250), (3_000, 26, 250..<3_000)])
    func `the shares in a large folder are found without reading it`(
        count: Int, otherLinks: Int, rows: Range<Int>
    ) throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            try await dora.api.create((1_000..<1_000 + count).map { "\($0).bin" }, in: "dora/d")
            try await dora.create("other")
            let children = ["d/1000.bin", "d/\(999 + count).bin"]
            for path in children + Array(repeating: "other", count: otherLinks) {
                _ = try await dora.api.link(dora.id(of: path))
            }
            let cost = try await Meter(dora.api.testbed).measure {
                let shares = try await dora.ocs("GET \(sharing)/shares?path=/d&subfiles=true")
                expectEqual(
                    shares.list("").map { $0.string("path") }.sorted(), children.map { "/\($0)" })
            }
            expectTrue(rows.contains(cost.rows), "\(cost)")
        }
    }

    @Test(.ci, arguments: [18, 180])
    func `an idle poll reads no share, and still notices every change`(count: Int) throws {
        try Self.withShares(count) { dora, carl, meter in
            let (first, second) = (try await carl.id(of: "x/f1"), try await carl.id(of: "x/f2"))
            let changes: [() async throws -> Void] = [
                { try await carl.expect(204, "PUT x/f0", "new") },
                { try await carl.api.grant("viewer", on: first, to: "dora") },
                { try await carl.api.expect(204, "DELETE files/\(second)/grants/dora") },
                { try await dora.at(1).expect(201, "MOVE f3 (carl)", to: "ours (carl)") },
                { try await carl.lock("x/f4") },
                {
                    try await carl.create("new"); try await carl.share("new", with: dora)
                },
                { try await carl.expect(204, "DELETE x/f5") },
            ]
            var known = ""
            for change in changes + [{}] {
                for _ in 0..<2 {
                    try await dora.api.wait(.seconds(2))
                    _ = try await dora.desktop.property("d:getetag", of: "")
                }
                let listed = try await dora.property("d:getetag", of: "")
                expectTrue(listed != known)
                known = listed
                let cost = try await meter.measure {
                    expectEqual(try await dora.desktop.property("d:getetag", of: ""), listed)
                }
                expectTrue((1...3).contains(cost.queries), "\(cost)")
                try await change()
            }
        }
    }

    @Test(.ci, arguments: [12, 120])
    func `a search looks up only the shares whose names match`(count: Int) throws {
        try Self.withShares(count) { dora, _, meter in
            let name = "f\(count - 1)"
            let cost = try await meter.measure {
                try await dora.ocs("GET search/providers/files/search?term=\(name)")
                    .has(["entries": [["title": .text("\(name) (carl)")]]])
            }
            expectTrue((1..<30).contains(cost.queries), "\(cost)")
        }
    }

    @Test(.ci) func `a gallery search reads no row for the files of other types`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            // Only the system's table knows `psd` and `flv`, and only the uploader knows `scan`.
            let media = ["a.JPG", "b.psd", "c.flv", "._d.png", "scan"]
            try await dora.api.create(Array(media.dropLast()) + ["e.pdf"], in: "dora")
            try await dora.expect(201, "PUT scan", "x", headers: ["Content-Type": "image/png"])
            let types = ["image/%", "video/%"].map {
                MobileApp.compare("like", "d:getcontenttype", $0)
            }
            let condition = "<d:or>\(types.joined())</d:or>"
            let meter = try Meter(dora.api.testbed)
            var rows: [Int] = []
            for numbers in [0..<100, 100..<1_000] {
                try await dora.api.create(numbers.map { "\($0).bin" }, in: "dora/d")
                try await dora.api.wait(.seconds(30))
                // The first search brings the index up to date.
                _ = try await MobileApp.iOS.search(dora, condition)
                let cost = try await meter.measure {
                    let found = try await MobileApp.iOS.search(dora, condition)
                    expectEqual(found.map(\.path).sorted(), media.sorted())
                }
                rows.append(cost.rows)
            }
            // Scanning the index in memory is charged too, as a row for about 70 names.
            expectTrue(rows[1] < rows[0] + 90, "\(rows)")
        }
    }

    @Test func `a search finds the newest matches of all alternatives, and each once`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            for name in ["plan.bin", "draft.bin", "plan draft.bin"] {
                try await dora.api.create([name], in: "dora")
                try await dora.api.wait(.seconds(1))
            }
            // These are newer, and the index passes them, but the condition doesn't.
            try await dora.api.create((0..<12).map { "no plan \($0).bin" }, in: "dora")
            let names = ["plan%", "%draft%"].map { MobileApp.compare("like", "d:displayname", $0) }
            let condition = "<d:or>\(names.joined())</d:or>"
            for limit in [1, 2, 3, 4] {
                let found = try await MobileApp.iOS.search(dora, condition, limit: limit)
                let newest = ["plan draft.bin", "draft.bin", "plan.bin"].prefix(limit)
                expectEqual(found.map(\.path), Array(newest))
            }
        }
    }

    @Test(.ci) func `the unified search has further pages`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let names = (100..<230).map { "note\($0)" }
            try await dora.api.create(names, in: "dora/d") { _ in "" }
            let line = "GET search/providers/files/search?term=note"
            let first = try await dora.ocs(line).has(["isPaginated": true, "cursor": 100])
            let rest = try await dora.ocs(line + "&cursor=100").has(["isPaginated": false])
            expectEqual(
                (first.rows("entries", "title") + rest.rows("entries", "title")).sorted(), names)
        }
    }
}
