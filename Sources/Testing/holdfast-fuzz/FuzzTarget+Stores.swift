import Catalog
import ChunkStore
import Consensus
import MetaNode
import OrderedStorage
import Primitives
@_spi(Testing) import SyncPlan

extension FuzzTarget {
    private typealias Row = (family: Int, key: [UInt8], value: [UInt8])

    /// The readers of key-value stores. The catalog's values are messages, and have other targets.
    static let stores: [FuzzTarget] = [
        Self.store("store.chunk-index", ChunkIndex.options, Self.chunkIndexSample) {
            let index = ChunkIndex(store: $0)
            _ = try (index.watermark(), index.totals(), index.usages())
            return try (index.locations(after: nil, limit: 9), index.dead(limit: 9).map(\.range))
        },
        Self.store("store.raft-log", RaftLogTables.options, Self.raftLogSample, Self.raftLog),
        Self.store("store.sync-state", SyncTrees.storeOptions, Self.syncStateSample) {
            let trees = try SyncTrees($0)
            for id in trees.openIDs + trees.children(of: .root, on: .remote).map(\.id) {
                _ = (trees.path(of: id, on: .local), trees.create(isFolder: true))
                trees.update(id) { _ in }
            }
            try trees.commit()
        },
        Self("store.catalog-keys", bytes: Self.keySamples) { key in
            let parsers = RowSchema.keyParsers + [{ try BackupRows.manifest(ofKey: $0) }]
            return parsers.compactMap { try? $0(key) }.first
        },
    ]

    /// Makes a target whose input lists the rows of a store.
    private static func store<Value>(
        _ name: String, _ options: StoreOptions, _ rows: [Row],
        _ read: @escaping @Sendable (MemoryStore) throws -> Value
    ) -> FuzzTarget {
        var writer = ByteWriter()
        for (family, key, value) in rows {
            writer.writeRaw([UInt8(family), UInt8(key.count), UInt8(value.count)] + key + value)
        }
        return Self(name, bytes: [writer.bytes]) { bytes in
            var (reader, batch) = (ByteReader(bytes), WriteBatch())
            while reader.remaining > 0 {
                let head = try reader.readRaw(3).map { Int($0) }
                let family = options.families[head[0] % options.families.count]
                let key = Array(try reader.readRaw(head[1]))
                var value = Array(try reader.readRaw(head[2]))
                if family == RaftLogTables.hard {
                    value = Self.appendingChecksum(to: value.dropLast(4))
                }
                batch.put(family, key, value)
            }
            let store = MemoryStore(families: options.families, isLogged: options.isLogged)
            try store.write(batch, options.isLogged ? .synced : .unlogged)
            return try read(store)
        }
    }

    /// Returns the rows that `write` leaves in an empty store.
    private static func rows(_ options: StoreOptions, write: (MemoryStore) throws -> Void) -> [Row]
    {
        let store = MemoryStore(families: options.families, isLogged: true)
        sample(try? write(store))
        return options.families.flatMap { family in
            let cursor = store.scan(family, .all)
            return AnyIterator { try? cursor.next() }.map { (family.index, $0.key, $0.value) }
        }
    }

    private static var chunkIndexSample: [Row] {
        func ones(_ count: Int) -> [UInt8] { Array(repeating: 1, count: count) }
        return [
            (0, ones(16), ones(33)), (1, Array("watermark".utf8), [2] + ones(16)),
            (1, Array("totals".utf8), ones(17)), (2, ones(8), ones(30)), (3, ones(32), ones(5)),
        ]
    }

    private static var raftLogSample: [Row] {
        Self.rows(RaftLogTables.options) { store in
            var (metadata, batch) = (RaftLogTables.Metadata.initial, WriteBatch())
            for kind in [EntryKind.noop, .command, .command] {
                let entry = Consensus.Entry(
                    after: metadata.last, term: Term(1), kind: kind, payload: [])
                RaftLogTables.put(entry, of: .system, to: &batch)
                metadata.last = entry.anchor
            }
            RaftLogTables.put(metadata, of: .system, to: &batch)
            try store.write(batch, .synced)
        }
    }

    private static func raftLog(_ store: MemoryStore) throws -> Any {
        let tables = RaftLogTables(store: store)
        _ = try tables.restore(.system, applied: .zero, stateError: "")
        _ = try tables.restore(.system, applied: LogIndex(2))
        let request = LoadRequest(
            peer: NodeID(1), from: LogIndex(2), through: LogIndex(3), limitBytes: 1_000)
        return try (tables.allMetadata(), tables.load(request, of: .system))
    }

    /// A settled file, and a folder that exists only locally.
    private static var syncStateSample: [Row] {
        Self.rows(SyncTrees.storeOptions) { store in
            let trees = try SyncTrees(store)
            let node = TreeNode(Place(.root, "a"), content: Content(hash: [1], sizeBytes: 2_000))
            trees.update(trees.create(isFolder: false)) {
                ($0.local, $0.synced, $0.remote) = (node, node, node)
                $0.localStamp = LocalStamp(inode: 1, created: 2, modified: 3, changed: 4)
                $0.remoteStamp = RemoteStamp(
                    number: 1, version: "v", change: ChangeNumber(rawValue: 2), modified: 3,
                    updated: Timestamp(milliseconds: 4), updatedBy: "ada")
            }
            trees.update(trees.create(isFolder: true)) { $0.local = TreeNode(Place(.root, "b")) }
            try trees.commit()
        }
    }

    /// Keys without a bucket, and with one at each offset where it occurs.
    private static var keySamples: [[UInt8]] {
        var bucket = KeyWriter()
        bucket.write(sample(BucketName("photos")).slot.rawValue)
        bucket.writeEscaped("photos".utf8)
        let number = [UInt8](repeating: 1, count: 8)
        let prefixed = [1] + bucket.key
        return [
            number + number + number, bucket.key + number, prefixed + number + Array("ada".utf8),
            prefixed + [97, 0, 1] + number, [1] + number + bucket.key + number,
        ]
    }
}
