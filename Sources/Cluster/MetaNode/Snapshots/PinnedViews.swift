import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Synchronization
import Wire

/// Serves the `GroupView`s from which backups read rows. A node pins at most one view per group.
///
/// A backup reads a group's rows in many calls, and all must see the same state. So `open` keeps a
/// snapshot of the store, and releases it when the backup closes it or loses its backup hold. A
/// backup that crashes therefore pins nothing beyond its hold.
final class PinnedViews: Sendable {
    private struct Pinned: Sendable {
        let id: UInt64
        let snapshot: any OrderedSnapshot
    }

    private static let readBytes = 1 << 20
    /// Less, because calls to a leader have a short timeout.
    private static let scanBytes = 256 << 10
    /// How often a view's hold is checked.
    private static let checkPeriod = Duration.seconds(2)

    private let views = Mutex<[GroupID: Pinned]>([:])

    func answer(_ call: ViewCall, on meta: MetaNode) async throws -> ViewResponse {
        switch call.action {
        case .open(let holder): return try await self.open(call.group, for: holder, on: meta)
        case .read(let id, let family, let start):
            guard let view = self.view(id, of: call.group), !meta.isFenced(call.group) else {
                throw GroupRefusal.noSuchGroup
            }
            return try await meta.environment.blocking(.scan) {
                try Self.rows(of: view.snapshot, family, KeyRange(start: start, end: nil))
            }
        case .scan(let family, let start, let end):
            _ = try await meta.readIndex(of: call.group).get()
            guard let state = meta.states[call.group], !meta.isFenced(call.group) else {
                throw GroupRefusal.noSuchGroup
            }
            let keys = KeyRange(start: start, end: end.isEmpty ? nil : end)
            return try await meta.environment.blocking(.scan) {
                try Self.rows(of: state.store.snapshot(), family, keys, maxBytes: Self.scanBytes)
            }
        case .close(let id):
            self.close(id, of: call.group)
            return .rows([])
        }
    }

    /// Releases all views, so that the stores can be closed.
    func closeAll() { self.views.withLock { $0 = [:] } }

    private func open(
        _ group: GroupID, for holder: UInt64, on meta: MetaNode
    ) async throws -> ViewResponse {
        guard let state = meta.states[group] else { throw GroupRefusal.noSuchGroup }
        // A replica that lags would otherwise give the backup a view without acknowledged writes.
        _ = try await meta.readIndex(of: group).get()
        let id = meta.environment.randomNumber()
        let (pinned, view) = try await meta.environment.blocking(.scan) {
            () throws(StoreError) -> (Pinned, GroupView) in
            let pinned = Pinned(id: id, snapshot: state.store.snapshot())
            let rows = CatalogView(pinned.snapshot)
            let view = GroupView(
                group: group, node: meta.node, id: id, applied: try rows.applied() ?? .start,
                slots: try Self.ownedSlots(in: rows), masterKeys: try rows.masterKeys())
            return (pinned, view)
        }
        // An attempt that its caller has abandoned must not replace the view of the next.
        guard !Task.isCancelled, meta.states[group]?.generation == state.generation else {
            throw GroupRefusal.timedOut
        }
        self.views.withLock { $0[group] = pinned }
        meta.loop.spawn {
            while self.view(id, of: group) != nil, await Self.holds(holder, state, on: meta) {
                do { try await meta.loop.sleep(for: Self.checkPeriod) } catch { break }
            }
            self.close(id, of: group)
        }
        return .opened(view)
    }

    private func view(_ id: UInt64, of group: GroupID) -> Pinned? {
        self.views.withLock { $0[group]?.id == id ? $0[group] : nil }
    }

    private func close(_ id: UInt64, of group: GroupID) {
        self.views.withLock { if $0[group]?.id == id { $0[group] = nil } }
    }

    /// Returns whether the state is still in use, and gives `holder` a valid hold.
    private static func holds(_ holder: UInt64, _ state: GroupState, on meta: MetaNode) async
        -> Bool
    {
        guard meta.states[state.group]?.generation == state.generation else { return false }
        let now = meta.clock.time
        return await meta.environment.blocking(.metadata) {
            do throws(StoreError) {
                guard let hold = try CatalogView(state.store).backupHold() else { return false }
                return hold.holder == holder && now < hold.expires
            } catch { return false }
        }
    }

    private static func ownedSlots(in view: CatalogView) throws(StoreError) -> [SlotRange] {
        var ranges: [SlotRange] = []
        for case (let slot, .owned) in try view.ownerships(of: .all) {
            if let last = ranges.last, last.last.rawValue == slot.rawValue - 1 {
                ranges[ranges.count - 1] = SlotRange(first: last.first, last: slot)
            } else {
                ranges.append(SlotRange(first: slot, last: slot))
            }
        }
        return ranges
    }

    private static func rows(
        of snapshot: any OrderedSnapshot, _ family: Family, _ keys: KeyRange,
        maxBytes: Int = PinnedViews.readBytes
    ) throws(StoreError) -> ViewResponse {
        let cursor = snapshot.scan(family, keys)
        var (rows, sizeBytes): ([KeyValue], Int) = ([], 0)
        while sizeBytes < maxBytes, let row = try cursor.next() {
            rows.append(row)
            sizeBytes += row.key.count + row.value.count
        }
        return .rows(rows)
    }
}
