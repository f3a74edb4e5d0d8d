import Catalog
import ChunkProtocol
import ClusterClient
import MetaNode
import Node
import OrderedStorage
import Placement
import Primitives
import SimulatedRuntime
import Wire

/// Checks P1 whenever entries are applied or a segment is synced: the durable bytes on the disks
/// must give back each referenced chunk without any two nodes, less those that have lost their part
/// of it to an injected fault. It stops the run at the first violation.
///
/// Rows say which chunks to check and whose loss excuses one, but never that a record exists.
final class DurabilityChecker: DiskObserver {
    private struct WatchedChunk {
        let key: ChunkKey
        var row: ChunkRow
        /// The losses that it must survive. A small cluster may acknowledge only two copies.
        var margin = -1
        /// All its holders since it last needed no repair.
        var holders: Set<RecordLocation> = []
    }

    /// The number of times that a chunk's fragments have replaced its copies.
    private(set) var conversionCount = 0
    private let cluster: SimulatedCluster
    /// The referenced chunks, by the keys of their rows.
    private var chunks: [[UInt8]: WatchedChunk] = [:]
    private var applied: [GroupID: LogIndex] = [:]
    private var disks: [ObjectIdentifier: DurableRecords] = [:]

    private static let forms: [FragmentID?] = [nil] + ErasureCode.allCases.flatMap(\.fragments)

    /// Returns a cluster's checker. The first call starts it, and needs a current replica of each
    /// group to be running.
    @discardableResult
    static func watching(_ cluster: SimulatedCluster) -> DurabilityChecker {
        for case let known as DurabilityChecker in cluster.simulator.observers
        where known.cluster === cluster { return known }
        return DurabilityChecker(cluster)
    }

    private init(_ cluster: SimulatedCluster) {
        self.cluster = cluster
        cluster.simulator.observers.append(self)
        for state in cluster.machines.flatMap({ cluster.node(on: $0)?.meta?.states.all ?? [] }) {
            guard let store = state.store.base as? SimulatedStore else { continue }
            self.load([BackupRows.chunks], of: state.group, from: store)
        }
    }

    func synced(_ path: String, on disk: SimulatedDisk) {
        if path.hasByteSuffix(".segment") { self.check([], synced: disk) }
    }

    func wrote(
        _ batch: WriteBatch, to store: SimulatedStore, in directory: String, on disk: SimulatedDisk
    ) {
        var rows: [KeyRange] = []
        for case .put(let family, let key, _) in batch.changes
        where BackupRows.chunks.contains(key) && family == CatalogFamilies.rows {
            rows.append(KeyRange(prefix: key))
        }
        guard !rows.isEmpty, let name = directory.splitBytes(separator: "/").last,
            let group = GroupState.parse(name: String(name))?.group,
            self.cluster.machines.contains(where: { $0.disk === disk })
        else { return }
        let changed = self.load(rows, of: group, from: store)
        if !changed.isEmpty { self.check(changed, synced: nil) }
    }

    /// Reads rows if this replica is ahead of all others, and returns their chunks.
    @discardableResult
    private func load(_ ranges: [KeyRange], of group: GroupID, from store: SimulatedStore) -> Set<
        ChunkName
    > {
        var names: Set<ChunkName> = []
        do {
            try store.inspect { snapshot in
                let view = CatalogView(snapshot)
                guard let index = try view.applied()?.index, index > self.applied[group] ?? .zero
                else { return }
                self.applied[group] = index
                for cursor in ranges.map({ snapshot.scan(CatalogFamilies.rows, $0) }) {
                    while let pair = try cursor.next() {
                        let known = self.chunks[pair.key]
                        guard let key = try known?.key ?? BackupRows.referencedChunk(pair)?.key,
                            case .owned = try view.ownership(of: key.slot)
                        else { continue }
                        let row = try ChunkRow(decoding: pair.value)
                        self.chunks[pair.key] = self.updated(
                            known ?? WatchedChunk(key: key, row: row), to: row)
                        names.insert(key.name)
                    }
                }
            }
        } catch { self.cluster.simulator.fail(.violated("unreadable chunk row: \(error)")) }
        return names
    }

    private func updated(_ old: WatchedChunk, to row: ChunkRow) -> WatchedChunk? {
        guard row.references > 0 else { return nil }
        if old.row.verifiedCoding == nil, row.verifiedCoding != nil { self.conversionCount += 1 }
        let isSettled = row.records.allSatisfy { $0.repair == nil }
        return WatchedChunk(
            key: old.key, row: row, margin: max(old.margin, min(row.margin, 2)),
            holders: row.heldRecords.union(isSettled ? [] : old.holders))
    }

    /// Checks these chunks, and those of which a disk has lost or replaced a record.
    private func check(_ names: Set<ChunkName>, synced: SimulatedDisk?) {
        var names = names
        for disk in self.cluster.machines.flatMap(\.disks) {
            let old = self.disks[ObjectIdentifier(disk)]
            guard disk === synced || old?.isStale != false else { continue }
            var new = old ?? DurableRecords(disk)
            new.update()
            self.disks[ObjectIdentifier(disk)] = new
            for (name, extent) in old?.live ?? [:] where new.live[name] != extent {
                names.insert(name.whole)
            }
        }
        guard !names.isEmpty else { return }
        let due = self.chunks.values.filter { names.contains($0.key.name) }
        for chunk in due.sorted(by: { $0.key < $1.key }) { self.check(chunk) }
    }

    private func check(_ chunk: WatchedChunk) {
        let (name, checksum) = (chunk.key.name, chunk.row.checksum)
        let names = Self.forms.map { name.with($0) }
        var stored: [(node: NodeID, record: StoredRecord)] = []
        var lost = chunk.holders
        for (machine, identity) in zip(self.cluster.machines, self.cluster.identities) {
            let node = identity.configuration.node
            var records = machine.disks.compactMap { self.disks[ObjectIdentifier($0)] }.flatMap {
                names.compactMap($0.read)
            }
            records.removeAll { $0.name == name && $0.frames.checksum != checksum }
            stored += records.map { (node, $0) }
            let isDamaged = machine.disks.contains { $0.damageCount > 0 }
            lost = lost.filter { held in
                held.node != node
                    || isDamaged && !records.contains { $0.name.fragment == held.fragment }
            }
        }
        let margin = chunk.margin - Set(lost.map(\.node)).count
        guard margin >= 0 else { return }
        for loss in DiskSurvey.choices(of: margin, among: Set(stored.map(\.node))) {
            let rest = stored.filter { !loss.contains($0.node) }.map(\.record)
            if rest.contains(where: { $0.name == name }) { continue }
            var reassembly = ChunkReassembly(name, checksum: checksum)
            for record in rest { reassembly.add(StoredCopy(record)) }
            if let body = reassembly.chunk()?.body,
                StoredRecord(name, body: body).frames.checksum == checksum
            {
                continue
            }
            let found = stored.map {
                "\($0.record.name.fragment?.index.description ?? "copy") on \($0.node)"
            }
            return self.cluster.simulator.fail(
                .violated(
                    "\(chunk.key) can't be read without nodes \(loss): \(found), \(chunk.row)"))
        }
    }
}

extension ChunkRow {
    /// The copies and fragments that the row counts on.
    var heldRecords: Set<RecordLocation> {
        Set(self.locations.filter { self[$0.fragment].holders.contains($0.node) })
    }
}
