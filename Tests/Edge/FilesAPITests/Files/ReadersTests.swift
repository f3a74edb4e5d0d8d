import Catalog
import FileClient
import Formats
import Primitives
import SimulatedAPI
import Simulation
import TestSupport
import Testing

private let plain = FileAttributes(modifiedNanoseconds: 5)

extension RemoteFolder {
    /// Applies changes, and returns the code of each refusal, or `ok`.
    fileprivate func codes(_ changes: [RemoteChange], isAtomic: Bool = false) async throws
        -> [String]
    {
        try await self.apply(changes, isAtomic: isAtomic).map {
            if case .failure(let refusal) = $0 { refusal.code } else { "ok" }
        }
    }

    fileprivate func add(_ name: String, in parent: UInt64 = 1) async throws -> RemoteItem {
        let place = RemotePlace(parent: parent, name: name)
        let item = try await self.apply([.put(.new(place), bytes: [1], plain)])[0].get()
        return try #require(item)
    }
}

extension RemoteItem {
    fileprivate var version: String { self.file?.version ?? "" }
    fileprivate var next: Destination { .version(of: self.number, replacing: self.version) }
    fileprivate var deletion: RemoteChange {
        .deleteFile(self.number, at: self.place, version: self.version)
    }

    fileprivate func move(to name: String, in parent: UInt64 = 1) -> RemoteChange {
        .move(self.number, from: self.place, to: RemotePlace(parent: parent, name: name))
    }
}

extension APIClient {
    /// Creates the folder `shared`, which Ada can read, and returns its ID and number.
    fileprivate func sharedFolder() async throws -> (id: String, number: UInt64) {
        try await self.create("ben/shared/first")
        let id = try await self.id("ben/shared")
        try await self.grant("viewer", on: id, to: "ada")
        return (id, try #require(ItemNumber(text: id.dropFirst("ben:".count))).rawValue)
    }
}

/// The conditions on readers and shares, and atomic batches.
@Suite struct ReadersTests {
    @Test func `a change is refused with what it would do to readers`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let shared = try await ben.sharedFolder().number
            try await ben.withFolder("ben") { root in
                let (outer, inner) = (try await root.add("a"), try await root.add("b", in: shared))
                let out = ChangeCondition.keepsReaders(moving: inner.number, into: 1)
                let refused = try await root.codes([
                    .only(outer.move(to: "a", in: shared), if: .noNewReaders),
                    .only(inner.move(to: "b"), if: .sameReaders),
                    .only(.put(inner.next, bytes: [2], plain), if: out),
                    .only(
                        .copy(outer.number, version: outer.version, to: inner.next, plain), if: out),
                ])
                expectEqual(refused, ["readers-added"] + Array(repeating: "readers-lost", count: 3))

                let into = ChangeCondition.keepsReaders(moving: outer.number, into: shared)
                let put = RemoteChange.only(.put(outer.next, bytes: [2], plain), if: into)
                let leave = RemoteChange.only(inner.move(to: "b"), if: .noNewReaders)
                expectEqual(try await root.codes([put, leave]), ["ok", "ok"])
                let stale = RemoteChange.only(
                    .only(outer.move(to: "a", in: shared), if: .noNewReaders),
                    if: .unchanged(since: outer.change))
                expectEqual(try await root.codes([stale]), ["changed"])
            }
        }
    }

    @Test func `a file with a link isn't deleted as unshared`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let ids = [try await ben.create("ben/a"), try await ben.create("ben/b")]
            _ = try await ben.link(ids[0])
            let changes = ids.map { id -> JSONValue in
                ["action": "delete", "id": .text(id), "if_unshared": true]
            }
            let response = try await ben.expect(200, "POST batch", ["changes": .array(changes)])
            expectEqual(response.value("results.0.problem.status"), 412)
            expectTrue(response.string("results.0.problem.type").hasSuffix("/shared"))
            expectEqual(try await ben.names(in: ben.id("ben")), ["a"])
        }
    }

    @Test func `opening and completing an upload each check their own condition`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let (folder, root) = (try await ben.sharedFolder().id, try await ben.id("ben"))
            let file = try await ben.create("ben/later/a", "old")
            let move: JSONValue = ["id": .text(file), "parent_id": .text(folder)]
            let plan: JSONValue = [
                "file_id": .text(file), "size": 3, "if_move_keeps_readers": move,
            ]
            let upload = try await ben.expect(201, "POST uploads", plan).string("id")
            try await ben.expect(200, "PUT uploads/\(upload)/chunks/1?complete=false", text: "new")
            _ = try await ben.link(try await ben.id("ben/later"))
            let complete = "POST uploads/\(upload)/complete"
            try await ben.expect(412, complete, ["if_move_keeps_readers": move])
                .hasCode("readers-added-and-lost")

            // The drive has this content, so opening the upload would store it.
            let known: JSONValue = [
                "file_id": .text(file), "size": 1,
                "content_hash": .text(Array("x".utf8).contentHash),
                "if_move_keeps_readers": ["id": .text(file), "parent_id": .text(root)],
            ]
            try await ben.expect(412, "POST uploads", known).hasCode("readers-lost")
            expectEqual(try await ben.content("ben/later/a"), "old")
            try await ben.expect(200, complete, [:])
            expectEqual(try await ben.content("ben/later/a"), "new")
        }
    }

    @Test func `an atomic batch is applied whole, or names the changes at fault`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let shared = try await ben.sharedFolder().number
            try await ben.withFolder("ben") { root in
                let (a, b) = (try await root.add("a"), try await root.add("b"))
                let (c, d) = (try await root.add("c"), try await root.add("d"))
                let swap = [a.move(to: "b"), b.move(to: "a")]
                let exposed = [c, d].map {
                    RemoteChange.only($0.move(to: $0.place.name, in: shared), if: .sameReaders)
                }
                expectEqual(
                    try await root.codes(swap + exposed, isAtomic: true),
                    ["not-applied", "not-applied", "readers-added", "readers-added"])
                expectEqual(
                    try await root.codes([a.move(to: "x"), b.move(to: "y/z")], isAtomic: true),
                    ["not-applied", "invalid"])

                let below = RemotePlace(parent: 1, name: "e", newFolders: ["d", "x"])
                let results = try await root.apply(
                    [d.deletion] + swap + [.move(c.number, from: c.place, to: below)],
                    isAtomic: true)
                expectEqual(try results.map { try $0.get()?.place.name }, [nil, "b", "a", "e"])
            }
            try await ben.get("content/ben/d/x/e")
        }
    }

    @Test(.full, arguments: [(30, "ok"), (250, "too-many")])
    func `a cycle of 1,000 names is applied whole, or refused whole if they are long`(
        length: Int, code: String
    ) throws {
        try APIClient.run(nodeCount: 3) { _, ben in
            try await ben.withFolder("ben/a/b/c/d/e/f/g/h") { folder in
                let names = (0..<1_000).map { "\($0)" + String(repeating: "N", count: length) }
                let places = names.map { RemotePlace(parent: folder.number, name: $0) }
                let items = try await folder.apply(places.map { .put(.new($0), bytes: [], plain) })
                    .compactMap { try $0.get() }
                let moves = zip(items, names.dropFirst() + names.prefix(1)).map {
                    RemoteChange.only($0.move(to: $1, in: folder.number), if: .sameReaders)
                }
                expectEqual(Set(try await folder.codes(moves, isAtomic: true)), [code])
            }
        }
    }

    @Test func `a field that would have no effect fails the whole batch`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let id = JSONValue.text(try await ben.create("ben/a"))
            let root = JSONValue.text(try await ben.id("ben"))
            let move: JSONValue = ["action": "move", "id": id, "parent_id": root, "name": "b"]
            let delete: JSONValue = ["action": "delete", "id": id]
            let batches: [(isAtomic: Bool, changes: [JSONValue])] = [
                (false, [delete.with(["if_readers": "same"])]),
                (false, [move.with(["if_readers": "fewer"])]),
                (false, [move.with(["if_readers": "same", "replace": true])]),
                (false, [move.with(["if_unshared": true])]),
                (false, [move.with(["if_move_keeps_readers": ["id": id, "parent_id": root]])]),
                (false, [move.with(["new_folders": ["x"]])]),
                (true, [move.with(["replace": true])]),
                (true, [["action": "move", "id": id, "path": "ben/b"]]),
                (true, [["action": "create-folder", "path": "ben/b"]]),
                (true, [move, delete]),
                (true, [move, ["action": "delete", "id": "ada:2"]]),
            ]
            for (isAtomic, changes) in batches {
                try await ben.expect(
                    400, "POST batch", ["atomic": .bool(isAtomic), "changes": .array(changes)])
            }
        }
    }

    @Test func `before the upgrade is confirmed, only changes with a new field are refused`() throws
    {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasAllSlots, settings.release) = (1, true, .release03)
        try Testbed(settings).run { testbed in
            let ben = try await APIClient(testbed, "ben")
            try await ben.withFolder("ben") { root in
                let (a, b) = (try await root.add("a"), try await root.add("b"))
                let keeps = ChangeCondition.keepsReaders(moving: a.number, into: 1)
                expectEqual(
                    try await root.codes([a.move(to: "x"), b.deletion], isAtomic: true),
                    ["unsupported", "unsupported"])
                let codes = try await root.codes([
                    .only(a.move(to: "x"), if: .sameReaders), .only(a.deletion, if: .unshared),
                    .only(.put(a.next, bytes: [2], plain), if: keeps),
                    .only(b.move(to: "y"), if: .unchanged(since: b.change)),
                ])
                expectEqual(codes, ["unsupported", "unsupported", "unsupported", "ok"])
            }
            let file = JSONValue.text(try await ben.id("ben/a"))
            let move: JSONValue = ["id": file, "parent_id": .text(try await ben.id("ben"))]
            try await ben.expect(
                501, "POST uploads", ["file_id": file, "size": 1, "if_move_keeps_readers": move])
        }
    }
}
