import Foundation
import OrderedStorage
import RocksStore
import TestSupport
import Testing

/// Damages the tables of a real store. Every read must return what was stored, or throw.
@Suite struct RocksDamageTests {
    private let directory: TestDirectory

    init() throws { self.directory = try TestDirectory(prefersMemory: true) }

    @Test(arguments: LayeredStore.Shape.allCases)
    func `an intact store with several levels returns every row`(
        shape: LayeredStore.Shape
    ) throws {
        for opening in [.unlogged, .readOnlyLogged] as [LayeredStore.Opening] {
            let layers = try LayeredStore(shape, opening, in: self.directory)
            #expect(try TableDamage.tables(in: layers.path).count == 5)
            let store = try layers.open(layers.path)
            defer { store.close() }
            var check = ReadCheck(layers)
            check.readAll(store)
            #expect(check.errors == [])
            #expect(check.wrongAnswers == [])
        }
    }

    @Test func `a flipped bit in the first block of a level's second table fails a scan`() throws {
        let layers = try LayeredStore(.noRangeDeletions, .unlogged, in: self.directory)
        let table = try TableDamage.tables(in: layers.path)[1]
        try TableDamage(table: table, part: "data", kind: .flip(offset: 20)).apply(in: layers.path)
        let store = try layers.open(layers.path)
        defer { store.close() }
        var check = ReadCheck(layers)
        check.scan(store, from: 0)
        #expect(check.wrongAnswers == [])
        #expect(check.errors.first?.isCorrupt == true)
    }

    @Test(.ci, arguments: LayeredStore.Shape.allCases)
    func `no damage to a table changes an answer of a read-only store`(
        shape: LayeredStore.Shape
    ) throws {
        try self.checkEachDamage(shape, .readOnlyLogged)
    }

    @Test(
        .full, arguments: LayeredStore.Shape.allCases,
        LayeredStore.Opening.allCases.filter { $0 != .readOnlyLogged })
    func `no damage to a table changes an answer, however the store is opened`(
        shape: LayeredStore.Shape, opening: LayeredStore.Opening
    ) throws {
        try self.checkEachDamage(shape, opening)
    }

    private func checkEachDamage(
        _ shape: LayeredStore.Shape, _ opening: LayeredStore.Opening
    ) throws {
        let layers = try LayeredStore(shape, opening, in: self.directory)
        let damages = try TableDamage.all(in: layers.path, minBlockBytes: LayeredStore.valueBytes)
        #expect(
            damages.contains { $0.part.hasSuffix("range_del") }
                == (shape == .rangeDeletionsInTables))
        var failures: [String] = []
        for damage in damages {
            let copy = try self.directory.crashed(layers.path)
            try damage.apply(in: copy)
            var check = ReadCheck(layers)
            if let store = check.attempt({ try layers.open(copy) }) {
                check.readAll(store)
                store.close()
            }
            try FileManager.default.removeItem(atPath: copy)
            // A node replaces a corrupt replica, but takes any other error for one of its disk.
            let misnamed = check.errors.filter { damage.failsChecksum && !$0.isCorrupt }
            if let failure = check.wrongAnswers.first ?? misnamed.first?.description {
                failures.append("\(damage): \(failure)")
            }
        }
        #expect(failures == [], "\(failures.count) of \(damages.count) cases")
    }

    /// A snapshot's sender relies on this, or it would pass the damage on.
    @Test func `a read-only checkpoint is read from the disk, not from its store's cache`() throws {
        let (factory, family) = (RocksStoreFactory(), Family(index: 0, name: "rows"))
        let options = StoreOptions(families: [family], isLogged: false)
        let (store, path) = (try factory.open(directory.fresh(), options), directory.fresh())
        defer { store.close() }
        var batch = WriteBatch()
        batch.put(family, [1], Array(0..<200))
        try store.write(batch, .unlogged)
        try store.checkpoint(into: path)
        #expect(try store.scan(family, .all).next() != nil)
        let table = URL(fileURLWithPath: "\(path)/\(try TableDamage.tables(in: path)[0])")
        var bytes = try Data(contentsOf: table)
        bytes[20] ^= 1
        try bytes.write(to: table)
        let copy = try factory.openReadOnly(path, options)
        defer { copy.close() }
        #expect(throws: StoreError.self) { try copy.scan(family, .all).next() }
    }

    /// If a compaction skipped what it can't read, it would delete the only copy of those rows.
    @Test(.full, arguments: LayeredStore.Shape.allCases, [LayeredStore.Opening.logged, .unlogged])
    func `a compaction and a checkpoint of a damaged table lose nothing`(
        shape: LayeredStore.Shape, opening: LayeredStore.Opening
    ) throws {
        let layers = try LayeredStore(shape, opening, in: self.directory)
        var (failures, compactedCount) = ([String](), 0)
        // RocksDB pauses for a second after each failed compaction, so damage only one table.
        let table = try TableDamage.tables(in: layers.path)[1]
        let damages = try TableDamage.all(in: layers.path, minBlockBytes: LayeredStore.valueBytes)
            .filter { $0.table == table }
        for damage in Tier.sample(damages) + damages.filter({ $0.part.contains("filter") }) {
            let (copy, checkpoint) = (try self.directory.crashed(layers.path), directory.fresh())
            try damage.apply(in: copy)
            var check = ReadCheck(layers)
            guard let store = check.attempt({ try layers.open(copy) }) else { continue }
            let hasCheckpoint = check.attempt { try store.checkpoint(into: checkpoint) } != nil
            _ = check.attempt(store.reclaim)
            store.close()
            if try !TableDamage.tables(in: copy).contains(damage.table) { compactedCount += 1 }
            for path in hasCheckpoint ? [copy, checkpoint] : [copy] {
                let repaired = try self.reopen(path, of: layers, undoing: damage)
                let problems = repaired.wrongAnswers + repaired.errors.map(\.description)
                if let problem = problems.first { failures.append("\(damage): \(problem)") }
            }
        }
        #expect(failures == [])
        // Damage to a filter doesn't stop a compaction, which shows that one was attempted.
        #expect(compactedCount > 0)
    }

    /// Puts the intact table back if the store still has it, and reads everything.
    private func reopen(
        _ path: String, of layers: LayeredStore, undoing damage: TableDamage
    ) throws -> ReadCheck {
        if try TableDamage.tables(in: path).contains(damage.table) {
            try Data(contentsOf: URL(fileURLWithPath: "\(layers.path)/\(damage.table)"))
                .write(to: URL(fileURLWithPath: "\(path)/\(damage.table)"))
        }
        var check = ReadCheck(layers)
        let store = try layers.opening.open(path)
        check.scan(store, from: 0)
        store.close()
        try FileManager.default.removeItem(atPath: path)
        return check
    }
}
