import Catalog
import IORuntime
import Primitives

/// Adding entries to the global index, and building it.
///
/// An entry's list may be in another group than its row. So a command that changes the row queues
/// an `IndexNotice`, which the leader delivers later. `preregister` and `expedite` add an entry
/// without waiting for that.
extension ClusterIndex {
    /// How long a request waits for a preregistration that only saves a delay.
    private static let briefTimeout: Duration = .seconds(1)

    /// Adds entries before their rows are written, so that no reader can miss those.
    package func preregister(_ entries: [GlobalEntry]) async throws(ClusterError) {
        guard !entries.isEmpty else { return }
        try await self.send(entries, to: { $0.list.slot }) { PreregisterEntries($0) }
    }

    /// Adds entries after their rows were written, so that the client's next listing has them. It
    /// doesn't fail, since the rows' notices follow anyway.
    package func expedite(_ entries: [GlobalEntry]) async {
        let end = min(self.deadline, self.cluster.environment.now + Self.briefTimeout)
        do throws(ClusterError) {
            try await self.cluster.index(deadline: end).preregister(entries)
        } catch {
            // The entries appear once their notices are delivered.
        }
    }

    /// Applies notices to their lists.
    package func record(_ notices: [IndexNotice]) async throws(ClusterError) {
        try await self.send(notices, to: { $0.entry.list.slot }) { RecordIndexNotices($0) }
    }

    /// Returns whether the build of every group is at one of these stages.
    package func isEveryBuild(at stages: IndexBuild.Stage...) async throws(ClusterError) -> Bool {
        try await self.cluster.gatherPages(deadline: self.deadline, onlyFirst: true) { _ in
            IndexBuildQuery()
        }
        .allSatisfy { $0.contains { stages.contains($0.stage) } }
    }

    /// Makes every group add the entries of its rows again. Until then, the index is incomplete.
    package func rebuild() async throws(ClusterError) {
        for group in self.cluster.dataGroups {
            // A build that is under way may advance in between. The deadline bounds the attempts.
            while let old = try await self.cluster.query(
                IndexBuildQuery(), in: group, freshness: .linearizable, deadline: self.deadline
            ).found?.rows.first {
                let restart = SetIndexBuild(.start(after: old), replacing: old)
                let result = try await self.cluster.propose(
                    restart, in: group, deadline: self.deadline)
                if result == .success(.indexBuildSet) { break }
            }
        }
    }

    /// Submits commands for elements to the groups that own their slots, following slot moves.
    private func send<Element: Sendable, C: Command>(
        _ elements: [Element], to slot: @escaping @Sendable (Element) -> Slot,
        _ command: @escaping @Sendable ([Element]) -> C
    ) async throws(ClusterError) where C.Outcome == IndexOutcome {
        // A node that has just started may lead a group before it knows who owns the other slots.
        // Its elements would all be skipped below, and the caller would take them for delivered.
        if self.cluster.groupTable == nil {
            try await self.cluster.refreshTables(by: self.deadline)
        }
        guard self.cluster.groupTable != nil else { throw .unavailable("the groups are unknown") }
        var rest = elements
        while true {
            // A simulated cluster may lack a slot. Its lists are then never read.
            let batches = self.cluster.split(rest, by: slot).flatMap { group, own in
                own.batches(of: IndexNotice.maxPerCommand).compactMap { batch in
                    group.map { (group: $0, elements: batch) }
                }
            }
            let results = await batches.concurrentResults(limit: ClusterClient.maxGroupsAtOnce) {
                (batch) async throws(ClusterError) -> [Element] in
                let command = command(batch.elements)
                switch try await self.cluster.propose(
                    command, in: batch.group, deadline: self.deadline)
                {
                case .success(.indexUpdated): return []
                case .success(.slotsMoved): return batch.elements
                case .failure(let refusal): throw ClusterError(refusal: refusal)
                }
            }
            rest = []
            for result in results { rest += try result.get() }
            if rest.isEmpty { return }
            try await self.cluster.slotMoved(deadline: self.deadline)
        }
    }
}
