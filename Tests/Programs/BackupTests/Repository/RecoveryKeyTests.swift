import Backup
import Catalog
import ClusterClient
import Cryptography
import Health
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// Backups that open without the cluster's keys, and no longer with those that it has dropped.
@Suite struct RecoveryKeyTests {
    /// Verifies all backups with the recovery key, and returns their numbers of chunks.
    private static func chunks(in world: BackupWorld, with key: RecoveryKey) async throws -> [Int] {
        try await world.operate {
            let repository = try await Repository.open(
                world.storage, with: .recoveryKey(key), environment: world.environment)
            var counts: [Int] = []
            for name in try await repository.backupNames() {
                let result = try await BackupVerification(of: try await repository.reader(of: name))
                #expect(result.problems == [])
                counts.append(result.chunkCount)
            }
            return counts
        }
    }

    private static func summary(_ world: BackupWorld) async throws -> ClusterStatus.Backup {
        try await world.operate {
            let status = try #require(try await world.makeRun().clusterState().status)
            return HealthMonitor.summary(of: status, at: status.time)
        }
    }

    /// Rotates the master key, and returns the world in which the old one is dropped.
    private static func rotate(_ old: BackupWorld) async throws -> BackupWorld {
        let key = MasterKey(try #require(SymmetricKey(bytes: bytes(32))))
        var (both, new) = (old, old)
        both.keys = try #require(old.keys.adding(key))
        new.keys = MasterKeyRing(key)
        let meta = try #require(try old.testbed.node(0).meta)
        let (environment, text) = (old.testbed[0].environment, both.keys.text)
        try await environment.blocking(.disk) {
            try environment.files.replace("/identity/master.keys", with: Array(text.utf8))
        }
        while await meta.masterKeys.report().system.retired.isEmpty { try await old.sleep(1) }
        try await both.create()
        return new
    }

    @Test func `it opens older backups too, and those after a rotation`() throws {
        try BackupWorld.run { world in
            let key = RecoveryKey(generatingIn: world.environment)
            try await world.put("old", 100 << 10)
            try await world.create()
            await #expect(throws: BackupError.wrongRecoveryKey) {
                try await Self.chunks(in: world, with: key)
            }
            try await world.create { $0.newRecoveryKey = key.recipient }
            let rotated = try await Self.rotate(world)
            try await world.put("new", 100 << 10, seed: 2)
            #expect(try await rotated.create().damage == [])
            try await rotated.prune(keeping: 4)
            #expect(try await Self.chunks(in: world, with: key) == [1, 1, 1, 2])
            try await rotated.expectChunks([1, 1, 1, 2])
        }
    }

    @Test(arguments: [true, false])
    func `a dropped key opens nothing later, even with the key files of its time`(isMaster: Bool)
        throws
    {
        try BackupWorld.run { world in
            let (old, new) = (
                RecoveryKey(generatingIn: world.environment),
                RecoveryKey(generatingIn: world.environment)
            )
            try await world.create { $0.newRecoveryKey = old.recipient }
            let stolen = world.storage.files.filter { $0.key.contains("/keys/") }
            let later = isMaster ? try await Self.rotate(world) : world
            let last = try await later.create {
                $0.newRecoveryKey = (isMaster ? old : new).recipient
            }
            world.storage.files = world.storage.files.filter { !$0.key.contains("/keys/") }
                .merging(stolen) { $1 }
            let error = await #expect(throws: BackupError.self) {
                try await world.operate {
                    try await Repository.open(
                        world.storage, with: isMaster ? .masterKeys(world.keys) : .recoveryKey(old),
                        environment: world.environment
                    ).backup(named: last.backup.name)
                }
            }
            #expect(error?.description.hasSuffix("corrupt") == true)
        }
    }

    @Test func `no backup that the old master key opens has the new one`() throws {
        try BackupWorld.run { old in
            var early = old
            let key = MasterKey(try #require(SymmetricKey(bytes: bytes(32))))
            early.keys = try #require(old.keys.adding(key))
            let first = try await early.create().backup
            #expect(first.masterKeys.ids == old.keys.ids)
            _ = try await Self.rotate(old)
            let error = await #expect(throws: BackupError.self) {
                try await old.operate { try await old.repository().backup() }
            }
            #expect(error?.description.contains("newer than this key") == true)
            // A cluster that has gone back to the old key must not drop the later backups' keys.
            let files = old.storage.files
            await #expect(throws: BackupError.laterMasterKey(key.id)) {
                try await old.create()
            }
            #expect(old.storage.files == files)
        }
    }

    @Test func `a change of the keys may stop at any write`() throws {
        try BackupWorld.run { world in
            var key = RecoveryKey(generatingIn: world.environment)
            try await world.put("large", 100 << 10)
            try await world.create { [key] in $0.newRecoveryKey = key.recipient }
            for writes in 0..<8 {
                key = RecoveryKey(generatingIn: world.environment)
                world.storage.fail(after: writes)
                _ = try? await world.create { [key] in $0.newRecoveryKey = key.recipient }
                world.storage.fail(after: .max)
                #expect(try await world.create().damage == [])
                #expect(try await Self.chunks(in: world, with: key).allSatisfy { $0 == 1 })
            }
        }
    }

    @Test func `a replaced key opens its backups until the new one is typed back`() throws {
        try BackupWorld.run { world in
            let keys = (0..<2).map { _ in RecoveryKey(generatingIn: world.environment) }
            let first = try await world.create { $0.newRecoveryKey = keys[0].recipient }.backup
            func openFirst() async throws -> String {
                try await world.operate {
                    try await Repository.open(
                        world.storage, with: .recoveryKey(keys[0]), environment: world.environment
                    ).backup(named: first.name).name
                }
            }
            let second = try await world.create { $0.newRecoveryKey = keys[1].recipient }.backup
            #expect(try await openFirst() == first.name)
            try await world.operate {
                try await world.makeRun().tryRestore(of: second, with: keys[1])
            }
            try await world.create()
            await #expect(throws: BackupError.wrongRecoveryKey) { try await openFirst() }
        }
    }

    @Test func `a reader follows a key that is added while it reads`() throws {
        try BackupWorld.run { world in
            let keys = (0..<2).map { _ in RecoveryKey(generatingIn: world.environment) }
            try await world.create { $0.newRecoveryKey = keys[0].recipient }
            let repository = try await world.operate { try await world.repository() }
            let last = try await world.create { $0.newRecoveryKey = keys[1].recipient }
            #expect(
                try await world.operate { try await repository.backup() }.name == last.backup.name)
        }
    }

    @Test func `a key doesn't silently open older backups beside another cluster's`() throws {
        try BackupWorld.run { world in
            let key = RecoveryKey(generatingIn: world.environment)
            let time = try await world.create { $0.newRecoveryKey = key.recipient }.backup.time
            let other = try #require(ClusterID(bytes: bytes(16)))
            world.storage.files["\(other)/keys/recovery-00"] = [1]
            world.storage.files[
                "\(other)/backups/\(BackupRecord.name(1, at: time + .seconds(-9)))"] = [1]
            #expect(try await Self.chunks(in: world, with: key) == [0])
            world.storage.files[
                "\(other)/backups/\(BackupRecord.name(2, at: time + .seconds(9)))"] = [1]
            let error = await #expect(throws: BackupError.self) {
                try await Self.chunks(in: world, with: key)
            }
            #expect(error?.description.contains("several clusters") == true)
        }
    }

    @Test func `a corrupt file of the key is reported and repaired`() throws {
        try BackupWorld.run { world in
            let key = RecoveryKey(generatingIn: world.environment)
            try await world.create { $0.newRecoveryKey = key.recipient }
            let paths = world.storage.files.keys.filter { $0.contains("recovery-") }
            for path in paths { world.storage.files[path]?[40] ^= 1 }
            #expect(try await world.create().damage.count == 2)
            #expect(try await Self.chunks(in: world, with: key) == [0, 0])
        }
    }

    @Test func `the check warns until the key has opened a backup`() throws {
        try BackupWorld.run { world in
            let key = RecoveryKey(generatingIn: world.environment)
            try await world.create()
            #expect(
                try await Self.summary(world).recoveryKeyProblem
                    == "the cluster has no recovery key")
            let backup = try await world.create { $0.newRecoveryKey = key.recipient }.backup
            for typed in [nil, key] {
                #expect(try await Self.summary(world).hasRecoveryKey == false)
                try await world.operate {
                    try await world.makeRun().tryRestore(of: backup, with: typed)
                }
                #expect(try await Self.summary(world).trialAgeSeconds != nil)
            }
            try await world.create()
            #expect(try await Self.summary(world).recoveryKeyProblem == nil)
        }
    }

    @Test func `a later backup than the cluster knows is reported once`() throws {
        try BackupWorld.run { world in
            let name = try await world.create().backup.name
            for path in world.storage.files.keys where path.contains(name) {
                let later = path.replacing("000000001-", with: "000000002-")
                world.storage.files[later] = world.storage.files[path]
            }
            final class Calls: Sendable { let count = Atomic(0) }
            let calls = Calls()
            for _ in 0..<2 {
                try await world.create {
                    $0.didGoBackInTime = { calls.count.add(1, ordering: .relaxed) }
                }
            }
            let count = calls.count.load(ordering: .relaxed)
            #expect(count == 1)
        }
    }

    @Test func `a key is read however it is typed, and a wrong character is noticed`() throws {
        try BackupWorld.run { world in
            for round in 0..<50 {
                let key = RecoveryKey(generatingIn: world.environment)
                let forms = [
                    key.text.lowercased(), key.text.replacing("-", with: "") + "\r\n",
                    " " + key.text.replacing("-", with: "\u{2013}"),
                    key.text.replacing("O", with: "0").replacing("-", with: "\u{a0}"),
                ]
                for form in forms {
                    let typed = try RecoveryKey(text: form)
                    #expect(typed.recipient == key.recipient)
                }
                var typed = Array(key.text.replacing("-", with: ""))
                typed[round % 32] = typed[round % 32] == "A" ? "C" : "A"
                for text in [
                    String(typed), String(key.text.dropLast()), "é" + key.text.dropFirst(),
                ] {
                    #expect(throws: BackupError.self) { try RecoveryKey(text: text) }
                }
            }
        }
    }
}
