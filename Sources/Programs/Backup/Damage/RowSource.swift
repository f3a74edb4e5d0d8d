import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// The rows of a backup or of a running cluster.
protocol RowSource: Sendable {
    var owners: [(slots: SlotRange, group: GroupID)] { get }

    /// Returns the first rows of a range, and none only if it is empty.
    func page(_ keys: KeyRange, in family: Family, of group: GroupID) async throws -> [KeyValue]
}

extension RowSource {
    func forPages<Row>(of span: RowSpan<Row>, _ visit: ([Row]) async throws -> Void) async throws {
        guard let owner = self.owners.first(where: { $0.slots.contains(span.slot) }) else { return }
        var keys = span.keys
        while keys.start != keys.end {
            let page = try await self.page(keys, in: span.family, of: owner.group)
            guard let last = page.last else { return }
            keys = KeyRange(start: last.key + [0], end: keys.end)
            let rows: [Row]
            do { rows = try page.map(span.decode) } catch {
                throw BackupError.restoreRefused(.unknownRow("\(error)"))
            }
            try await visit(rows)
        }
    }

    func forEach<Row>(_ span: RowSpan<Row>, _ visit: (Row) async throws -> Void) async throws {
        try await self.forPages(of: span) { rows in for row in rows { try await visit(row) } }
    }

    func all<Row>(_ span: RowSpan<Row>) async throws -> [Row] {
        var rows: [Row] = []
        try await self.forPages(of: span) { rows += $0 }
        return rows
    }

    func item(_ number: ItemNumber, in drive: BucketName) async throws -> Item? {
        guard let row = try await self.all(FileRows.location(of: number, in: drive)).first else {
            return nil
        }
        return try await self.all(row).first
    }

    /// Returns an item's path, and whether it is outside the trash. It is `nil` once purged.
    func place(
        of number: ItemNumber, in drive: BucketName
    ) async throws -> (path: String, isPresent: Bool)? {
        var (next, path, isPresent) = (number, "", true)
        // Moves during the walk could form a cycle.
        for _ in 0...2 * CatalogLimits.itemDepth where next != .root {
            guard let item = try await self.item(next, in: drive) else { return nil }
            if case .purged = item.state { return nil }
            (next, path) = (item.folder, "/\(item.name)" + path)
            isPresent = isPresent && item.isPresent
        }
        return (drive.text + path, isPresent)
    }

    func content(_ id: ManifestID, in bucket: BucketName) async throws -> StoredContent {
        try await StoredContent.read(id) { id in
            try await self.all(FileRows.manifest(id, in: bucket)).map { $0.row }
        }
    }
}

extension ManifestRow {
    /// Returns whether the row belongs to its manifest's content.
    ///
    /// Call it for rows in key order: it keeps the last root in `root`, to judge the parts that
    /// follow. A part that was left out when the upload was completed may still have a row, but its
    /// chunks belong to no file.
    func follow(_ root: inout Manifest?) -> Bool {
        switch self {
        case .root(let manifest):
            root = manifest
            return true
        case .part(let part):
            guard case .parts(let table) = root else { return false }
            return table.runs.contains { $0.first <= part.number && part.number <= $0.last }
        }
    }

    var nested: ManifestID? {
        if case .part(let part) = self, case .manifest(let id) = part.content { id } else { nil }
    }
}

/// The rows of a running cluster. Each page is current when it is read.
struct LiveRows: RowSource {
    private static let callTimeout = Duration.seconds(30)

    let cluster: ClusterClient
    let owners: [(slots: SlotRange, group: GroupID)]

    /// - Throws: `RestoreRefusal.slotsBusy` during a slot move, which would hide rows.
    init(_ cluster: ClusterClient, skipping: [GroupID] = []) async throws {
        do { try await cluster.refreshTables(by: cluster.loop.now + Self.callTimeout) } catch {
            throw BackupError.cluster(error)
        }
        guard let table = cluster.groupTable, table.moves.isEmpty else {
            throw BackupError.restoreRefused(.slotsBusy)
        }
        self.cluster = cluster
        self.owners = table.slots.filter { !skipping.contains($0.group) }.map {
            ($0.slots, $0.group)
        }
    }

    func page(_ keys: KeyRange, in family: Family, of group: GroupID) async throws -> [KeyValue] {
        let deadline = self.cluster.loop.now + Self.callTimeout
        do {
            return try await GroupView.scan(keys, in: family, of: group, self.cluster, by: deadline)
        } catch { throw BackupError.cluster(error) }
    }
}
