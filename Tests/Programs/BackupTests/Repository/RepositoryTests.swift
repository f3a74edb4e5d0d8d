import Backup
import Catalog
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

@Suite struct RepositoryTests {
    /// Creates two backups, of which the second needs a third of the first one's chunks.
    private static func createHistory(_ world: BackupWorld) async throws {
        try await world.put("kept", 100 << 10)
        try await world.put("deleted", 200 << 10)
        try await world.create()
        try await world.delete("deleted")
        try await world.create()
    }

    @Test func `a backup that stops at any write leaves the history intact`() throws {
        try BackupWorld.run { world in
            try await Self.createHistory(world)
            try await world.put("new", 100 << 10)
            let before = world.storage.files
            // The rows twice, the chunks, the backup's file twice, and its name.
            for changes in 0..<6 {
                world.storage.files = before
                world.storage.fail(after: changes)
                await #expect(throws: BackupError.storage("the disk failed")) {
                    try await world.create()
                }
                let history = changes < 4 ? [2, 1] : [2, 1, 2]
                try await world.expectChunks(history)

                world.storage.fail(after: .max)
                let created = try await world.create()
                #expect((created.writtenBytes < 100 << 10) == (changes >= 3))
                #expect(created.foreign == nil)
                try await world.expectChunks(history + [2])
            }
        }
    }

    @Test func `a prune frees what only old backups need, and may stop at any change`() throws {
        try BackupWorld.run { world in
            try await Self.createHistory(world)
            let before = world.storage.files
            for changes in 0..<20 {
                world.storage.files = before
                world.storage.fail(after: changes)
                let isDone = (try? await world.prune(keeping: 1)) != nil
                try await world.expectChunks(changes < 2 ? [2, 1] : [1])

                world.storage.fail(after: .max)
                try await world.prune(keeping: 1)
                try await world.expectChunks([1])
                #expect(world.storage.sizeBytes < 120 << 10)
                if isDone { return #expect(changes >= 3) }
            }
            Issue.record("the prune never finished")
        }
    }

    @Test func `a prune can't run during a backup, and fails one that has stalled`() throws {
        try BackupWorld.run { world in
            try await Self.createHistory(world)
            try await world.put("new", 100 << 10)
            let machine = world.testbed[0]
            let run = BackupRun(
                cluster: try world.testbed.node(0).cluster, id: world.id, storage: world.storage,
                masterKeys: world.keys, environment: machine.environment)
            func prune() async -> Bool? {
                await world.testbed.cluster.run(on: machine) {
                    (try? await run.prune(keeping: .init(newest: 1))) != nil
                }
            }
            await #expect(throws: BackupError.holdLost) {
                try await world.stalling(at: "/packs/", { try await world.create() }) {
                    #expect(await prune() == false)
                    world.testbed.cluster.clientMachine.pause()
                    try await world.sleep(61)
                    #expect(await prune() == true)
                    world.testbed.cluster.clientMachine.resume()
                }
            }
            try await world.expectChunks([1])
        }
    }

    @Test(.ci) func `a flipped bit in any file is found, and the next backup repairs it`() throws {
        try BackupWorld.run { world in
            try await world.put("large", 100 << 10)
            try await world.create()
            let intact = world.storage.files
            #expect(intact.count == 8)
            for (path, file) in intact.sorted(by: { $0.key < $1.key }) {
                for offset in [0, file.count / 2, file.count - 1] {
                    world.storage.files = intact
                    world.storage.files[path]?[offset] ^= 1
                    #expect(try await world.verify()[0].problemCount != 0, "\(path) at \(offset)")
                    #expect(try await world.savedObjects() == world.liveObjects())
                    try await world.create()
                    try await world.expectChunks([1, 1])
                }
                world.storage.files = intact
                world.storage.files[path] = nil
                try await world.create()
                let newest = try #require(try await world.verify().last)
                #expect(newest.problems == [] && newest.chunkCount == 1)
            }
        }
    }

    @Test func `a backup replaces truncated chunks and corrupt rows, and a prune keeps those`()
        throws
    {
        try BackupWorld.run { world in
            try await world.put("large", 100 << 10)
            try await world.create()
            let packs = world.storage.files.filter { $0.key.contains("/packs/") }
            let (rows, chunks) = (
                try #require(packs.min { $0.value.count < $1.value.count }),
                try #require(packs.max { $0.value.count < $1.value.count })
            )
            world.storage.files[chunks.key]?.removeLast()
            for offset in stride(from: rows.value.count / 2, to: rows.value.count, by: 16) {
                world.storage.files[rows.key]?[offset] ^= 1
            }
            try await world.create()
            try await world.prune(keeping: 1)
            try await world.expectChunks([1])
        }
    }

    @Test func `a prune deletes nothing while the newest backup lacks a chunk`() throws {
        try BackupWorld.run { world in
            try await world.create()
            try await world.put("large", 100 << 10)
            try await world.create()
            let chunks = try #require(world.storage.files.max { $0.value.count < $1.value.count })
            world.storage.files[chunks.key] = nil
            let before = world.storage.files
            await #expect(throws: BackupError.self) { try await world.prune(keeping: 1) }
            #expect(world.storage.files == before)
        }
    }

    @Test(arguments: [
        ("s3://", "invalid location"), ("gs://bucket/x", "invalid location"),
        ("s3://bucket", "needs AWS_ACCESS_KEY_ID"),
    ])
    func `a location that can't work is refused`(text: String, message: String) {
        let error = #expect(throws: BackupError.self) {
            try RepositoryLocation(text, variables: [:])
        }
        #expect(error?.description.contains(message) == true)
    }
}
