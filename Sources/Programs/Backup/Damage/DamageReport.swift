import Catalog
import ClusterClient
import Health
import IORuntime
import Primitives

/// The files that a running cluster can't read.
package struct DamageReport: Sendable {
    /// Where a backup has a file's content.
    package struct Copy: Equatable, Sendable {
        package let backup: String
        /// Its path at that time, or `nil` if it was only in the trash or an old version.
        package let path: String?
    }

    private static let callTimeout = Duration.seconds(30)

    package private(set) var files: [(file: DamagedFile, copy: Copy?)] = []
    /// Includes the files beyond the limit.
    package private(set) var fileCount = 0
    package private(set) var chunkCount = 0
    /// The stores that are silent or lack a disk. A chunk without a known copy may be there.
    package let absent: [UInt32]
    /// The stores that still count as holders of chunks that they can't read.
    package let uncounted: [UInt32]
    /// The details of `replica_damaged`. Files whose rows are damaged may be missing from the list.
    package let damagedReplicas: [String]
    private let rows: LiveRows

    /// Scans the cluster for damaged files, and lists up to `limit` of them.
    ///
    /// - Throws: `.cluster` if metadata is unavailable, or `.restoreRefused(.slotsBusy)` during a
    ///   slot move or a restore.
    package init(of cluster: ClusterClient, skipping: [GroupID] = [], limit: Int) async throws {
        let rows = try await LiveRows(cluster, skipping: skipping)
        let epoch = cluster.groupTable?.epoch
        let status = await HealthMonitor(cluster).checkOnceConnected()
        let stores = status.nodes.filter { $0.roles.contains("store") }
        self.damagedReplicas = status.problems.filter { $0.check == .replicaDamaged }.flatMap(
            \.details)
        func unusable(_ node: ClusterStatus.Member) -> [NodeReport.ChunkDisk] {
            node.report?.store?.disks.filter { $0.state == .offline || $0.state == .opening } ?? []
        }
        self.rows = rows
        self.absent = stores.filter { node in
            !node.isResponding || node.report?.store?.disks.isEmpty == true
                || !unusable(node).isEmpty
        }.map(\.id)
        self.uncounted = stores.filter { node in
            node.report?.hasLostChunks == true || unusable(node).contains { $0.chunks > 0 }
        }.map(\.id)
        let canAskAll = self.absent.isEmpty
        var silent: Set<NodeID> = []
        let running = Set(stores.filter(\.isResponding).map { NodeID($0.id) })
        self.chunkCount = try await DamageScan(rows: rows).run { key, row in
            guard row.margin(counting: running.contains) < 0 else { return .readable }
            guard canAskAll else { return .unavailable }
            return try await Self.search(for: key, row, in: cluster, avoiding: &silent)
        } visit: { file in
            self.fileCount += 1
            if self.files.count < limit { self.files.append((file, nil)) }
        }
        // This refreshes the group table, and throws during a slot move. If a slot has moved since
        // the scan began, its rows may have been missed, and the report would be incomplete.
        _ = try await LiveRows(cluster)
        guard cluster.groupTable?.epoch == epoch, !cluster.isRestoring else {
            throw BackupError.restoreRefused(.slotsBusy)
        }
    }

    /// Reads whatever any store has of a chunk whose row lists too few holders.
    private static func search(
        for key: ChunkKey, _ row: ChunkRow, in cluster: ClusterClient,
        avoiding silent: inout Set<NodeID>
    ) async throws -> DamageVerdict {
        var fetch = ChunkFetch(cluster, timeout: Self.callTimeout, avoiding: silent)
        let chunk = await fetch.chunk(
            key.name, checksum: row.checksum, from: [], coding: row.verifiedCoding,
            searching: key.slot)
        silent = fetch.silent
        guard chunk == nil else { return .recovering }
        guard fetch.isConclusive else { return .unavailable }
        // A repair may have moved the records between the search and the reads.
        let state = try await BackupError.mapping {
            try await cluster.state(of: key, deadline: cluster.loop.now + Self.callTimeout)
        }
        guard case .present(let current) = state, current.isLive else { return .readable }
        let margin = current.margin(counting: { !cluster.isRemoved($0) })
        return margin < 0 ? .lost : .readable
    }

    /// Finds the newest backup with all of each file, preferring one in which it was current.
    ///
    /// - Throws: `BackupError` if the backups can't be listed, or reading one fails for a reason
    ///   other than damage.
    package mutating func findCopies(in repository: Repository) async throws {
        var first: BackupReader?
        var wanted = Array(self.files.indices)
        for name in try await repository.backupNames().reversed() where !wanted.isEmpty {
            do {
                if first == nil {
                    let reader = try await repository.reader(of: name)
                    (first, wanted) = (reader, try await self.filesWithAllChunks(in: reader))
                }
                guard let reader = first?.reading(try await repository.backup(named: name)) else {
                    continue
                }
                for index in wanted {
                    let (file, known) = self.files[index]
                    let copy = try await Self.copy(of: file, in: reader)
                    if known == nil || copy?.path != nil { self.files[index].copy = copy }
                }
            } catch let error as BackupError where error.isDamage {
                // An older backup may still have the files.
            }
            wanted.removeAll { self.files[$0].copy?.path != nil }
        }
    }

    /// Returns the positions of the files whose chunks are all in the repository.
    ///
    /// All backups share their chunks, so one reader answers for all of them.
    private func filesWithAllChunks(in reader: BackupReader) async throws -> [Int] {
        var complete: [Int] = []
        files: for (index, (file, _)) in self.files.enumerated() {
            let content = try await self.rows.content(file.head.manifest, in: file.bucket.name)
            for chunk in content.chunks {
                if try await !reader.has(chunk.name, checksum: chunk.checksum) { continue files }
            }
            if content.root != nil { complete.append(index) }
        }
        return complete
    }

    private static func copy(of file: DamagedFile, in reader: BackupReader) async throws -> Copy? {
        let (bucket, id) = (file.bucket.name, file.head.manifest)
        guard try await reader.content(id, in: bucket).root != nil else { return nil }
        var path: String?
        switch file.entry {
        case .object(let key):
            let head = try await reader.all(FileRows.object(key, in: bucket)).first
            if head?.manifest == id { path = file.path }
        case .item(let number):
            guard try await reader.item(number, in: bucket)?.file?.head.manifest == id,
                let place = try await reader.place(of: number, in: bucket), place.isPresent
            else { break }
            path = place.path
        }
        return Copy(backup: reader.backup.name, path: path)
    }
}

extension HealthMonitor {
    /// Returns the status. It asks twice, because the first call also has to connect.
    func checkOnceConnected() async -> ClusterStatus {
        _ = await self.check()
        return await self.check()
    }
}
