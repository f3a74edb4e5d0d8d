import Catalog
import ClusterClient
import Health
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
/// backup that crashes therefore pins nothing beyond its hold. The view's `Witness` reads it at the
/// same time, and in the end tells the backup whether it has got every row.
final class PinnedViews: Sendable {
    private struct Pinned: Sendable {
        let id: UInt64
        let witness: Witness
    }

    private static let readBytes = 1 << 20
    /// Less, because calls to a leader have a short timeout.
    private static let scanBytes = 256 << 10
    /// How often a view's hold is checked.
    private static let checkPeriod = Duration.seconds(2)

    /// How often, and how many times, one call looks for the witness's verdict.
    private static let verdictPolls = (period: Duration.milliseconds(10), count: 100)

    private let views = Mutex<[GroupID: Pinned]>([:])

    func answer(_ call: ViewCall, on meta: MetaNode) async throws -> ViewResponse {
        switch call.action {
        case .open(let holder): return try await self.open(call.group, for: holder, on: meta)
        case .read(let id, let family, let start):
            guard let view = self.view(id, of: call.group), !meta.isFenced(call.group) else {
                throw GroupRefusal.noSuchGroup
            }
            return try await meta.environment.blocking(.scan) {
                try Self.rows(of: view.witness.view, family, KeyRange(start: start, end: nil))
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
        case .confirm(let id, let digest):
            guard let view = self.view(id, of: call.group) else { throw GroupRefusal.noSuchGroup }
            return try await Self.verdict(of: view.witness, on: digest, meta)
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
        let witness = try await Witness.open(RowInterval.all, of: group, on: meta)
        let (id, state) = (meta.environment.randomNumber(), witness.state)
        let view = try await meta.environment.blocking(.scan) { () throws(StoreError) in
            let rows = CatalogView(witness.view)
            return GroupView(
                group: group, node: meta.node, id: id, applied: try rows.applied() ?? .start,
                slots: try Self.ownedSlots(in: rows), masterKeys: try rows.masterKeys())
        }
        // An attempt that its caller has abandoned must not replace the view of the next.
        guard !Task.isCancelled, meta.states[group]?.generation == state.generation else {
            throw GroupRefusal.timedOut
        }
        self.views.withLock { $0[group] = Pinned(id: id, witness: witness) }
        meta.loop.spawn { await witness.run() }
        meta.loop.spawn {
            while self.view(id, of: group) != nil, await Self.holds(holder, state, on: meta) {
                do { try await meta.loop.sleep(for: Self.checkPeriod) } catch { break }
            }
            witness.cancel()
            self.close(id, of: group)
        }
        return .opened(view)
    }

    private static func verdict(
        of witness: Witness, on digest: RowDigest, _ meta: MetaNode
    ) async throws -> ViewResponse {
        for _ in 0..<Self.verdictPolls.count {
            do { if try await witness.confirms(digest) { return .confirmed } } catch {
                return .unconfirmed(reason: NodeReport.text("\(error)"))
            }
            try await meta.loop.sleep(for: Self.verdictPolls.period)
        }
        return .pending(pagesRead: witness.pagesRead)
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
