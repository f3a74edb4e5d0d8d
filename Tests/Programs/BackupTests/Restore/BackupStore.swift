import Backup
import Cryptography
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// A repository in memory, which outlives a simulation, and the master keys that open it.
final class BackupStore: RepositoryStorage {
    let steps = StepCounter()
    let location = "memory"
    private let files = Mutex<[String: [UInt8]]>([:])
    private let masterKeys = Mutex<MasterKeyRing?>(nil)
    private let isUnplugged = Mutex(false)
    let garblesNextChunk = Mutex(false)

    func backUp(_ testbed: Testbed) async throws {
        let identity = try testbed.node(0).identity
        let keys = try #require(identity.masterKeys)
        self.masterKeys.withLock { $0 = keys }
        _ = try await self.operate(testbed) { admin in
            try await BackupRun(
                cluster: admin.cluster, id: identity.configuration.cluster, storage: self,
                masterKeys: keys, environment: admin.environment
            ).create()
        }.get()
    }

    func restore(
        into testbed: Testbed, failsAfterFirstBatch: Bool = false
    ) async throws -> Result<RestoreRun.Totals?, BackupError> {
        let keys = try #require(self.masterKeys.withLock { $0 })
        self.isUnplugged.withLock { $0 = false }
        return try await self.operate(testbed) { admin in
            let environment = admin.environment
            let reader = try await Repository.open(
                self, with: .masterKeys(keys), environment: environment
            )
            .reader()
            return try await RestoreRun(
                reader, into: admin.cluster, build: "test", environment: environment
            ).run { _ in self.isUnplugged.withLock { $0 = failsAfterFirstBatch } }
        }
    }

    private func operate<Value: Sendable>(
        _ testbed: Testbed,
        _ work: @escaping @Sendable (ClusterOperator) async throws -> Value
    ) async throws -> Result<Value, BackupError> {
        let cluster = testbed.cluster
        let result = await cluster.run(on: cluster.clientMachine, timeout: .seconds(120)) {
            () -> Result<Value, any Error> in
            do { return .success(try await work(cluster.makeOperator())) } catch {
                return .failure(error)
            }
        }
        do { return .success(try #require(result).get()) } catch let error as BackupError {
            return .failure(error)
        }
    }

    func entries(in directory: String) -> [RepositoryEntry] {
        let prefix = directory.isEmpty || directory.hasSuffix("/") ? directory : directory + "/"
        let paths = self.files.withLock { $0.keys.filter { $0.hasPrefix(prefix) } }
        return Set(paths.map { String($0.dropFirst(prefix.count).prefix { $0 != "/" }) }).sorted()
            .map { name in
                let size = self.files.withLock { $0[prefix + name]?.count ?? 0 }
                return RepositoryEntry(name: name, sizeBytes: UInt64(size))
            }
    }

    func read(_ path: String, _ range: Range<Int>) throws -> [UInt8] {
        guard !self.isUnplugged.withLock({ $0 }) else { throw BackupError.storage("unplugged") }
        guard let file = self.files.withLock({ $0[path] }) else {
            throw BackupError.notFound(path: path)
        }
        let isChunk = range.lowerBound > 0 && self.files.withLock { $0[path + ".copy"] == nil }
        if isChunk, self.garblesNextChunk.withLock({ exchange(&$0, with: false) }) { return [] }
        return Array(file[range.clamped(to: file.indices)])
    }

    func write(_ path: String, _ bytes: [UInt8]) { self.files.withLock { $0[path] = bytes } }
    func remove(_ path: String) { self.files.withLock { $0[path] = nil } }
}
