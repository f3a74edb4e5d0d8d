import FileClient
import Formats
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

extension APIClient {
    /// Sends a batch, and returns the status of each change.
    fileprivate func statuses(_ changes: JSONValue, content: [UInt8]) async throws -> [Int] {
        let body = (["changes": changes] as JSONValue).line + content
        return try await self.expect(
            200, "POST batch", body: body, headers: ["Content-Type": "application/octet-stream"]
        ).list("results").map { $0["problem"]?["status"]?.integer(as: Int.self) ?? 200 }
    }

    /// Each node's metric of the chunks that it has stored.
    fileprivate var storedChunks: [String] {
        let cluster = self.testbed.cluster
        return cluster.machines.flatMap { machine in
            (cluster.node(on: machine)?.registry.exposition ?? "").splitBytes(separator: "\n")
                .filter { $0.hasPrefix("holdfast_store_chunks_stored_total") }.map(String.init)
        }
    }
}

extension RemoteFolder {
    fileprivate func item(_ change: RemoteChange) async throws -> RemoteItem {
        let item = try await self.apply([change])[0].get()
        return try #require(item)
    }

    fileprivate func status(_ change: RemoteChange) async throws -> UInt16 {
        if case .failure(let refusal) = try await self.apply([change])[0] {
            refusal.status
        } else {
            200
        }
    }
}

extension RemoteItem {
    fileprivate var version: String { self.file?.version ?? "" }
    fileprivate var next: Destination { .version(of: self.number, replacing: self.version) }
}

/// `/v1/batch` and `/v1/fetch`, mostly through the client that the sync agent uses.
@Suite struct BatchTests {
    private static let plain = FileAttributes(modifiedNanoseconds: 1_700_000_000_123_456_789)

    private static func place(_ name: String, in parent: UInt64 = 1) -> RemotePlace {
        RemotePlace(parent: parent, name: name)
    }

    @Test(.ci) func `files that go up in one batch come down in one fetch`() throws {
        try APIClient.run { _, ben in
            try await ben.withFolder("ben") { root in
                let contents = [[], bytes(40_000)] + (0..<260).map { Array("\($0)\n".utf8) }
                let link = FileAttributes(modifiedNanoseconds: 5, isSymbolicLink: true)
                let results = try await root.apply(
                    contents.enumerated().map {
                        .put(.new(Self.place("\($0)")), bytes: $1, $0 == 2 ? link : Self.plain)
                    })
                let items = try results.compactMap { try $0.get() }
                expectEqual(items.map(\.place), contents.indices.map { Self.place("\($0)") })
                expectEqual(items[1...2].map(\.file?.attributes), [Self.plain, link])
                let fetched = try await root.fetch(
                    [(9_999, "1", 0)] + items.map { ($0.number, $0.version, 0) })
                expectEqual(fetched.map { try? $0.get() }, [nil] + contents)
            }
            try await ben.wait(.seconds(11))
            expectEqual(try await ben.auditLog("ben").count { $0.hasPrefix("read") }, 1)
        }
    }

    @Test func `a put by ID follows a rename, can be retried, and loses to another edit`() throws {
        try APIClient.run { _, ben in
            try await ben.withFolder("ben") { root in
                let create = RemoteChange.put(.new(Self.place("a")), bytes: [1], Self.plain)
                let first = try await root.item(create)
                expectEqual(try await root.item(create), first)
                expectEqual(
                    try await root.status(.put(.new(Self.place("A")), bytes: [1], Self.plain)), 412)
                _ = try await root.item(.move(first.number, from: first.place, to: Self.place("b")))
                let second = try await root.item(.put(first.next, bytes: [2], Self.plain))
                expectEqual(second.place, Self.place("b"))
                expectEqual(try await root.item(.put(first.next, bytes: [2], Self.plain)), second)
                expectEqual(try await root.status(.put(first.next, bytes: [3], Self.plain)), 412)
                let copy = try await root.item(
                    .copy(
                        first.number, version: first.version, to: .new(Self.place("c")), Self.plain)
                )
                expectEqual(copy.file?.contentHash, first.file?.contentHash)
                let flagged = FileAttributes(
                    modifiedNanoseconds: 7, isExecutable: true, isOwnerOnly: true)
                let marked = try await root.item(
                    .setAttributes(
                        second.number, version: second.version, from: Self.plain, to: flagged))
                expectEqual(marked.version, second.version)
                expectEqual(marked.file?.attributes, flagged)
                // A version keeps the flags that it doesn't state, also when it is sent twice.
                for _ in 0..<2 {
                    let third = try await root.item(
                        .put(second.next, bytes: [4], FileAttributes(modifiedNanoseconds: 7)))
                    expectEqual(third.file?.attributes, flagged)
                }
            }
        }
    }

    @Test func `moves and deletions are refused unless the item is as expected`() throws {
        try APIClient.run { _, ben in
            try await ben.withFolder("ben") { root in
                let folder = try await root.item(.createFolder(Self.place("f")))
                let file = try await root.item(
                    .put(.new(Self.place("a", in: folder.number)), bytes: [1], Self.plain))
                for stale in [
                    RemoteChange.deleteFolder(
                        folder.number, at: folder.place, change: folder.change),
                    .deleteFile(file.number, at: Self.place("a"), version: file.version),
                    .deleteFile(file.number, at: file.place, version: "1"),
                    .move(folder.number, from: Self.place("F"), to: Self.place("g")),
                ] { expectEqual(try await root.status(stale), 412, "\(stale)") }
                expectEqual(
                    try await root.status(
                        .deleteFolder(folder.number, at: folder.place, change: file.change)), 200)
                expectEqual(
                    try await root.status(
                        .move(file.number, from: file.place, to: Self.place("a"))), 404)
                let restored = RemoteFolder(
                    client: root.client, drive: "ben", number: 1, restoreGeneration: "1")
                await #expect(throws: FileClientError.self) {
                    try await restored.apply([.createFolder(Self.place("g"))])
                }
            }
            expectEqual(try await ben.names(in: "ben:1"), [])
        }
    }

    @Test func `a rename to a backup name doesn't make conditional changes exchange IDs`() throws {
        try APIClient.run { _, ben in
            var ids: [String] = []
            for name in ["a", "b"] {
                let id = try await ben.create("ben/\(name)")
                ids.append(id)
                try await ben.expect(200, "PATCH files/\(id)", ["name": "\(name)~"])
            }
            try await ben.withFolder("ben") { [ids] root in
                let new = try await root.item(.put(.new(Self.place("a")), bytes: [1], Self.plain))
                let moved = try await root.item(
                    .move(new.number, from: new.place, to: Self.place("b")))
                expectEqual(moved.number, new.number)
                expectTrue(!ids.contains(root.id(new.number)))
            }
        }
    }

    @Test func `a lock, a missing role or an invalid name fails only its own change`() throws {
        try APIClient.run { ada, ben in
            try await ben.create("ben/locked")
            try await DAVClient(ben, root: "/dav/ben/").lock("locked")
            let paths = ["ben/locked", "ada/a", "ben/..", "ben/new/a"]
            let puts = paths.map { ["action": "put", "path": "\($0)", "size": 1] as JSONValue }
            expectEqual(
                try await ben.statuses(.array(puts), content: Array("wxyz".utf8)),
                [423, 404, 400, 200])
            expectEqual(try await ben.content("ben/new/a"), "z")
            try await ben.expect(400, "POST batch", ["changes": [puts[3]]])
            let id = try await ben.id("ben/new/a")
            try await ada.expect(200, "POST fetch", ["files": [["id": "\(id)"]]])
                .has(["problem": ["status": 404]])
        }
    }

    @Test func `the paths of a large batch are parsed on a compute thread`() throws {
        try APIClient.run { _, ben in
            for machine in ben.testbed.cluster.machines {
                machine.durations.lanes[.compute] = .seconds(2)
            }
            let change: JSONValue = ["action": "create-folder", "path": "ben/.."]
            let began = ben.testbed.simulator.now
            expectEqual(
                try await ben.statuses(
                    .array([JSONValue](repeating: change, count: 5)), content: []),
                [400, 400, 400, 400, 400])
            #expect(ben.testbed.simulator.now - began >= .seconds(1))
        }
    }

    @Test func `a put that is bound to fail, or is a retry, writes no content`() throws {
        try APIClient.run { _, ben in
            let size = 100_000
            func put(_ path: String) -> JSONValue {
                ["action": "put", "path": "\(path)", "size": .integer(size), "if_absent": true]
            }
            func statuses(_ paths: [String], seed: UInt64) async throws -> [Int] {
                try await ben.statuses(
                    .array(paths.map(put)), content: bytes(size * paths.count, seed))
            }
            expectEqual(try await statuses(["ben/a"], seed: 1), [200])
            try await ben.wait(.seconds(2))
            let before = ben.storedChunks
            expectEqual(
                try await statuses(["ada/x", "ben/a", "ben/a/b"], seed: 2), [404, 412, 409])
            expectEqual(try await statuses(["ben/a"], seed: 1), [200])
            expectEqual(ben.storedChunks, before)
            expectEqual(try await statuses(["ben/a", "ben/b"], seed: 3), [412, 200])
            expectTrue(ben.storedChunks != before)
        }
    }

    @Test(.long) func `no put fails while the edges learn of a drain`() throws {
        try APIClient.run(nodeCount: 5) { _, ben in
            let cluster = ben.testbed.cluster
            let (admin, node) = (cluster.makeOperator(), cluster.nodeID(of: ben.testbed[4]))
            try await cluster.operate { try await admin.beginDrain(of: node) }
            let size = 100_000
            for round in 0..<80 {
                let put: JSONValue = [
                    "action": "put", "path": "ben/\(round)", "size": .integer(size),
                    "if_absent": true,
                ]
                let statuses = try await ben.at(round % 4).statuses(
                    .array([put]), content: bytes(size, UInt64(round)))
                expectEqual(statuses, [200])
                try await ben.wait(.milliseconds(250))
            }
        }
    }

    @Test func `batches that are only declared hold no memory`() throws {
        try APIClient.run { ada, ben in
            var stalled: [OpenRequest] = []
            for _ in 0..<8 {
                let headers = ["Content-Type: application/octet-stream", "Content-Length: 8388608"]
                stalled.append(try await OpenRequest(ben, "POST batch", headers: headers))
            }
            try await ben.wait(.milliseconds(100))
            try await ada.expect(200, "POST batch", ["changes": []])
            try await ben.expect(200, "POST batch", ["changes": []])
            for request in stalled { try await request.close() }
        }
    }

    @Test func `a large file is streamed until its share is revoked`() throws {
        try APIClient.run { ada, ben in
            let content = [UInt8].large(3 << 20)
            let file = try await ben.expect(201, "PUT content/ben/a", body: content)
            let id = file.string("id")
            try await ben.grant("viewer", on: id, to: "ada")
            ben.testbed.simulator.network.streamBufferBytes = Testbed.socketBufferBytes
            let body = (["files": [["id": "\(id)"]]] as JSONValue).bytes
            let request = try await OpenRequest(
                ada, "POST fetch", headers: ["Connection: close", "Content-Length: \(body.count)"],
                body: body)
            try await ben.wait(.milliseconds(300))
            try await ben.call("DELETE", "/v1/files/\(id)/grants/ada")
            try await ben.waitForRevocation()
            let response = try await request.read()
            expectTrue(response.status == 200 && response.bytes.count < 1 << 20)
        }
    }
}
