import Catalog
import ChunkStore
import ClusterClient
import Cryptography
import Export
import Formats
import IORuntime
import Node
import OrderedStorage
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// The result of an export from the disk of one machine, after all nodes were killed.
struct Exported {
    /// The content of each file, by path. A folder's path ends with a slash.
    var files: [String: [UInt8]] = [:]
    var problems: [String] = []

    init(
        _ testbed: Testbed, from machine: SimulatedNode, keys: MasterKeyRing? = nil,
        disks: [Int] = [], setAside: String? = nil, damage: () throws -> Void = {}
    ) async throws {
        let keys = try keys ?? #require(testbed.cluster.node(on: machine)?.identity.masterKeys)
        try await testbed.simulator.loop.sleep(for: .milliseconds(200))
        for machine in testbed.cluster.machines { machine.crash() }
        try damage()
        let (environment, stores) = (machine.restart(), SimulatedStoreFactory(machine))
        for index in disks {
            let (disk, files) = (testbed[index].disk, machine.externalFiles)
            for path in ["/\(index)", "/\(index)/segments"] { try files.makeDirectory(path) }
            for path in disk.filePaths where path.hasSuffix(".segment") {
                let name = try #require(path.split(separator: "/").last)
                try files.replace(
                    "/\(index)/segments/\(name)",
                    with: testbed[index].externalFiles.contents(of: path))
            }
        }
        let directories = [SimulatedCluster.dataDirectory] + disks.map { "/\($0)" }
        let origin = ExportOrigin.nodes(directories, keys, setAside: setAside) {
            path, options, _ throws(StoreError) in try stores.open(path, options)
        }
        let problems = await testbed.cluster.run(on: machine) { () -> [String] in
            let problems = Mutex<[String]>([])
            do {
                try await origin.export(to: "/out", in: environment, stores: stores) { event in
                    if case .unreadable(let what, _) = event {
                        problems.withLock { $0.append(what) }
                    }
                }
            } catch { return ["\(error)"] }
            return problems.withLock { $0 }
        }
        self.problems = try #require(problems)
        try self.read(try machine.openFolder("/out"), "")
    }

    private mutating func read(_ tree: any FolderTree, _ prefix: String) throws {
        for entry in try tree.list(Array(prefix.utf8.dropLast())) {
            let path = prefix + String(decoding: entry.name, as: UTF8.self)
            if entry.status.kind == .directory {
                self.files[path + "/"] = []
                try self.read(tree, path + "/")
            } else {
                self.files[path] = try tree.open(Array(path.utf8), .read)
                    .read(Int(entry.status.sizeBytes), at: 0)
            }
        }
    }

    /// The files that were set aside in a folder, by their original paths.
    func setAside(in folder: String) -> [String: [UInt8]] {
        var found: [String: [UInt8]] = [:]
        for (path, name) in self.files where path.hasPrefix(folder) && path.hasSuffix(".name") {
            found[String(decoding: name, as: UTF8.self)] = self.files[String(path.dropLast(5))]
        }
        return found
    }
}

extension Testbed {
    fileprivate static func run(
        nodes: Int, _ test: @escaping @Sendable (Testbed) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.nodeCount = nodes
        try Testbed(settings).run(test)
    }

    fileprivate func convert() async throws {
        try await self.cluster.codeEverything()
        try await self.cluster.waitForConversions()
    }

    /// Flips a bit in each of a machine's fragments or whole copies, at offsets into the record.
    fileprivate func corrupt(_ index: Int, fragments: Bool, at offsets: [UInt64]) throws {
        let machine = self[index]
        let store = StoppedStore(SimulatedCluster.dataDirectory + "/chunks", machine.externalFiles)
        let paths = machine.disk.filePaths.filter { $0.hasSuffix(".segment") }.sorted()
        for (segment, path) in zip(try store.segments(), paths) {
            for (name, start) in try store.chunks(in: segment)
            where (name.fragment != nil) == fragments {
                for offset in offsets {
                    #expect(machine.disk.flipBits(1, in: path, at: start + offset))
                }
            }
        }
    }

    /// Destroys the four frames of each whole copy, since an export finds even deleted ones.
    fileprivate func destroyCopies() throws {
        for index in 0..<5 {
            try self.corrupt(index, fragments: false, at: (0..<4).map { $0 << 16 + 1000 })
        }
    }

    fileprivate func store(_ name: String, _ body: [UInt8]) async throws {
        let key = try key(name)
        try await self.retry { await $0.put(key, body, through: self[0]) }
    }
}

struct ExportScenarioTests {
    @Test(.ci, arguments: 0..<3)
    func `any one of three nodes has the current files`(survivor: Int) throws {
        try APIClient.run { ada, _ in
            let testbed = ada.testbed
            try await ada.put("ada/notes/plan?parents=true", "first")
            try await ada.put("ada/notes/plan", "second")
            try await ada.put("ada/empty", "")
            try await ada.call("POST", "/v1/folders", ["path": "ada/folder"])
            let deleted = try await ada.put("ada/deleted", "x")
            try await ada.call("DELETE", "/v1/files/\(try #require(deleted["id"]?.text))")
            try await ada.send("PUT", "/v1/content/ada/large", body: bytes(700_000))
            let compressible = [UInt8](repeating: 7, count: 300_000)
            try await testbed.store("a/zeros", compressible)
            let (parts, etag) = (try key("parts"), try #require(ObjectETag("parts-2")))
            let upload = try await testbed.retry {
                await $0.openUpload(of: parts, through: testbed[0])
            }
            for number in [1, 3] {
                let part = try #require(PartNumber(number))
                try await testbed.retry {
                    await $0.putPart(
                        part, of: upload, of: parts, bytes(9000, UInt64(number)),
                        through: testbed[0])
                }
            }
            try await testbed.retry {
                await $0.completeUpload(upload, of: parts, etag: etag, through: testbed[0])
            }

            let exported = try await Exported(testbed, from: testbed[survivor])

            #expect(exported.problems == [])
            let expected: [String: [UInt8]] = [
                "drives/": [], "drives/ada/": [], "drives/ben/": [], "drives/ada/notes/": [],
                "drives/ada/notes/plan": Array("second".utf8), "drives/ada/empty": [],
                "drives/ada/folder/": [], "drives/ada/large": bytes(700_000), "buckets/": [],
                "buckets/photos/": [], "buckets/photos/a/": [],
                "buckets/photos/a/zeros": compressible,
                "buckets/photos/parts": bytes(9000, 1) + bytes(9000, 3),
            ]
            #expect(exported.files.keys.sorted() == expected.keys.sorted())
            #expect(expected.filter { exported.files[$0.key] != $0.value }.keys.sorted() == [])
        }
    }

    @Test(.long, arguments: 0..<5, 1...2)
    func `any three of five nodes have a coded file`(first: Int, step: Int) throws {
        try Testbed.run(nodes: 5) { testbed in
            try await testbed.store("coded", bytes(250_000))
            try await testbed.convert()
            let disks = [1, 2].map { (first + $0 * step) % 5 }
            let exported = try await Exported(testbed, from: testbed[first], disks: disks) {
                try testbed.destroyCopies()
            }
            #expect(exported.problems == [])
            #expect(exported.files["buckets/photos/coded"] == bytes(250_000))
        }
    }

    @Test(.ci) func `fragments are found by a state from before the conversion`() throws {
        try Testbed.run(nodes: 5) { testbed in
            try await testbed.store("coded", bytes(250_000))
            try await testbed.simulator.loop.sleep(for: .seconds(1))
            let before = testbed[0].snapshotDisk()
            try await testbed.convert()
            let exported = try await Exported(testbed, from: testbed[0], disks: [2, 3, 4]) {
                testbed[0].restoreDisk(before)
                try testbed.destroyCopies()
            }
            #expect(exported.problems == [])
            #expect(exported.files["buckets/photos/coded"] == bytes(250_000))
        }
    }

    @Test(.ci) func `verification names a corrupt fragment`() throws {
        try Testbed.run(nodes: 5) { testbed in
            try await testbed.store("coded", bytes(250_000))
            try await testbed.convert()
            // A corrupt record at the very end would count as a torn write.
            try await testbed.store("later", bytes(250_000, 2))
            try await testbed.convert()
            let (machine, data) = (testbed[0], SimulatedCluster.dataDirectory)
            machine.crash()
            let environment = machine.restart()
            try testbed.corrupt(0, fragments: true, at: [1000])
            let report = try await environment.blocking(.disk) {
                let list = try DiskList(of: data, environment.files)
                return try StoreVerification.run(
                    list.entries[0].path, index: list.indexDirectory + "/" + list.entries[0].id,
                    environment.files, openIndex: SimulatedStoreFactory(machine).open)
            }
            #expect(report.bad.first?.name.fragment?.code == .threePlusTwo)
            #expect(report.bad.first?.frames == [1])
        }
    }

    @Test func `a lost stripe costs only its own frames`() throws {
        try Testbed.run(nodes: 5) { testbed in
            try await testbed.store("coded", bytes(250_000))
            try await testbed.convert()
            let exported = try await Exported(testbed, from: testbed[0], disks: [1, 2]) {
                try testbed.destroyCopies()
                for index in 0..<3 { try testbed.corrupt(index, fragments: true, at: [1000]) }
            }
            // The runs have two, one and one frames, so only frame 1 is in the second stripe.
            let rest = bytes(250_000).enumerated().map { $0 >> 16 == 1 ? $1 : 0 }
            #expect(exported.setAside(in: "incomplete/") == ["buckets/photos/coded": rest])
        }
    }

    @Test func `keys that aren't paths are exported under other names`() throws {
        try Testbed.run(nodes: 1) { testbed in
            let hostile = [
                "../../../data/node", "/root", "a//b", ".", "b/",
                String(repeating: "x", count: 300),
            ]
            for name in hostile + ["c", "c/d"] { try await testbed.store(name, Array(name.utf8)) }

            let exported = try await Exported(testbed, from: testbed[0])

            #expect(exported.problems == [])
            let renamed = exported.setAside(in: "renamed/")
            // Only one of `c` and `c/d` can keep its name.
            #expect(renamed.count == hostile.count + 1)
            for name in hostile + ["c", "c/d"] {
                let path = "buckets/photos/" + name
                #expect(renamed[path] ?? exported.files[path] == Array(name.utf8))
            }
        }
    }

    @Test func `a corrupt frame is listed, and the rest of its file is kept`() throws {
        try Testbed.run(nodes: 1) { testbed in
            try await testbed.store("hit", bytes(200_000))
            try await testbed.store("intact", bytes(200_000, 2))
            let disk = testbed[0].disk

            let exported = try await Exported(testbed, from: testbed[0]) {
                let segment = try #require(disk.filePaths.first { $0.hasSuffix(".segment") })
                #expect(disk.flipBits(1, in: segment, at: 1000))
            }

            #expect(exported.problems == ["buckets/photos/hit"])
            #expect(exported.files["buckets/photos/hit"] == nil)
            #expect(exported.files["buckets/photos/intact"] == bytes(200_000, 2))
            let rest = [UInt8](repeating: 0, count: 65_536) + bytes(200_000).dropFirst(65_536)
            #expect(exported.setAside(in: "incomplete/") == ["buckets/photos/hit": rest])
        }
    }

    @Test func `another cluster's master key exports nothing, and says so`() throws {
        try Testbed.run(nodes: 1) { testbed in
            let keys = MasterKeyRing(MasterKey(try #require(SymmetricKey(bytes: bytes(32, 9)))))
            let exported = try await Exported(testbed, from: testbed[0], keys: keys)
            #expect(exported.problems.contains("buckets/photos"))
            #expect(exported.files.isEmpty)
        }
    }

    @Test func `a bucket is exported from the group that its slot has moved to`() throws {
        try Testbed.run(nodes: 1) { testbed in
            try await testbed.store("before", [1])
            let (cluster, slot) = (try testbed.node(0).cluster, testbed.client.bucket.slot)
            let other = try #require(cluster.dataGroups.first { $0 != cluster.group(owning: slot) })
            _ = await testbed.cluster.moveSlots(SlotRange(first: slot, last: slot), to: other)
            try await testbed.wait("the slot moves") { _ in cluster.group(owning: slot) == other }
            try await testbed.store("after", [2])

            let exported = try await Exported(testbed, from: testbed[0])

            #expect(exported.problems == [])
            #expect(exported.files["buckets/photos/before"] == [1])
            #expect(exported.files["buckets/photos/after"] == [2])
        }
    }
}
