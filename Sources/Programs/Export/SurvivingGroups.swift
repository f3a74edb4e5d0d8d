import Catalog
import OrderedStorage
import Primitives

/// Finds the drives and buckets in states that may have ended at different times. Blocking.
struct SurvivingGroups {
    private let groups: [(id: GroupID, state: any OrderedReader)]
    private let report: FileExport.Report

    init(_ groups: [GroupID: any OrderedReader], report: @escaping FileExport.Report) {
        self.groups = groups.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        self.report = report
    }

    /// Reports the time that each group has reached, and returns the buckets in order of name.
    func buckets(expectingAllGroups: Bool) -> [(bucket: Bucket, state: any OrderedReader)] {
        self.checkCoverage(expectingAllGroups)
        var buckets: [(bucket: Bucket, state: any OrderedReader)] = []
        for (id, state) in self.groups {
            var scan = RowScan<Bucket>(state, CatalogFamilies.rows, BackupRows.buckets)
            while let (_, bucket) = scan.next() {
                if self.isLatestOwner(id, of: bucket.name.slot) { buckets.append((bucket, state)) }
            }
            if let error = scan.error {
                self.report(.unreadable("some drives or buckets of group \(id)", reason: error))
            }
        }
        return buckets.sorted { $0.bucket.name < $1.bucket.name }
    }

    /// Reports if a group is missing, or if two groups ended on different sides of a slot move.
    private func checkCoverage(_ expectsAllGroups: Bool) {
        var (expected, owned) = (SlotTally(.all), SlotTally())
        for (id, state) in self.groups {
            let view = CatalogView(state)
            do {
                if let last = try view.applied() {
                    self.report(.reached(id, last.index, last.time))
                }
                if let table = try view.groupTable() { expected = table.tally }
                owned = try owned + view.ownedSlots()
            } catch { self.report(.unreadable("group \(id)", reason: "\(error)")) }
        }
        guard expectsAllGroups, owned != expected else { return }
        self.report(
            .unreadable(
                "some drives or buckets",
                reason: "the groups that were found own \(owned.count) of \(expected.count) "
                    + "slots: a group is missing, or slots were being moved"))
    }

    /// Returns whether no group has owned a slot later. During a move, two groups have its rows.
    private func isLatestOwner(_ group: GroupID, of slot: Slot) -> Bool {
        var latest: (group: GroupID, rank: (Epoch, Int))?
        for (id, state) in self.groups {
            let rank: (Epoch, Int)
            do {
                switch try CatalogView(state).ownership(of: slot) {
                // In a move's epoch, the new group owns the slot and the old one has released it.
                // The owner wins. If its state ended before that, the old group's rows are used.
                case .owned(let epoch, _): rank = (epoch, 1)
                case .released(let epoch, _): rank = (epoch, 0)
                case nil: continue
                }
            } catch { continue }
            if latest.map({ $0.rank < rank }) ?? true { latest = (id, rank) }
        }
        // If the owner's row is unreadable, any rows are better than none.
        return latest.map { $0.group == group } ?? true
    }
}
