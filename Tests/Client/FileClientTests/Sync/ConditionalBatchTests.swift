import FileClient
import IORuntime
import Primitives
import Synchronization
import Telemetry
import TestSupport
import Testing

/// How the client sends conditions on readers, and atomic batches.
@Suite struct ConditionalBatchTests {
    private static func deletion(_ number: UInt64) -> RemoteChange {
        .deleteFile(number, at: RemotePlace(parent: 1, name: "\(number)"), version: "1")
    }

    private static func run(
        _ world: EdgeWorld,
        _ test: @escaping @Sendable (RemoteFolder, any Environment) async throws -> Void
    ) {
        world.run(configure: { $0.credentials = .session(Redacted("token")) }) {
            try await test(
                RemoteFolder(client: $0, drive: "ada", number: 1, restoreGeneration: "1"), $1)
        }
    }

    private static func codes(_ results: [Result<RemoteItem?, EdgeRefusal>]) -> [String] {
        results.map { if case .failure(let refusal) = $0 { refusal.code } else { "ok" } }
    }

    @Test func `an edge of 0.3.0 gets the changes that have no new field, and no others`() {
        let world = EdgeWorld()
        world.store.state.withLock { $0.unknownFields = ["if_unshared", "atomic"] }
        Self.run(world) { folder, _ in
            let changes = [
                Self.deletion(2), .only(Self.deletion(3), if: .unshared), Self.deletion(4),
            ]
            expectEqual(Self.codes(try await folder.apply(changes)), ["ok", "unsupported", "ok"])
            expectEqual(
                Self.codes(try await folder.apply([Self.deletion(5)], isAtomic: true)),
                ["unsupported"])
        }
        expectEqual(world.store.state.withLock { $0.batchSizes }, [2])
    }

    @Test func `an upload whose condition an edge of 0.3.0 doesn't know is unsupported`() {
        let world = EdgeWorld()
        world.store.state.withLock { $0.unknownFields = ["if_move_keeps_readers"] }
        Self.run(world) { folder, environment in
            try await environment.write("/in/a", [1])
            let files = environment.files
            let file = try await environment.blocking(.disk) { () throws(FileError) in
                try files.open("/in/a", .openOrCreate)
            }
            do throws(FileClientError) {
                _ = try await folder.upload(
                    file, BlockHashes(bytes: [1]), FileAttributes(modifiedNanoseconds: 5),
                    to: .version(of: 2, replacing: "1"), if: .keepsReaders(moving: 2, into: 3))
                Issue.record("the file was stored")
            } catch {
                guard case .refused(let refusal, _) = error else { throw error }
                expectEqual(refusal.code, "unsupported")
            }
        }
    }

    @Test func `an atomic batch stays whole when the edge is overloaded`() {
        let world = EdgeWorld()
        world.store.state.withLock { $0.overloadedBatches = 3 }
        Self.run(world) { folder, _ in
            let results = try await folder.apply((2...1_001).map(Self.deletion), isAtomic: true)
            expectEqual(Set(Self.codes(results)), ["ok"])
        }
        expectEqual(world.store.state.withLock { $0.batchSizes }, [1_000, 1_000, 1_000, 1_000])
    }
}
