import Catalog
import ClusterClient
import Consensus
import IORuntime
import Primitives
import Synchronization
import Wire

/// Serves a group's `SyncNoteTable` on its leader.
///
/// A `SyncNote` records what a sync client has seen of a drive: a *listing* of a folder, or a
/// *transfer* (download, upload or move) of an item. Edges let a device delete only what it has
/// seen. Its requests may go to any edge, so the notes are kept in the leader's memory.
enum SyncNoteCalls {
    static func answer(
        _ call: SyncNotesCall, on meta: MetaNode, by deadline: Instant? = nil
    ) async throws -> SyncNotesPage {
        // A listing must reach the real leader, so a quorum confirms the leadership. If a deposed
        // leader accepted it, its successor would take the folder for one that the client had no
        // need to list, and let the client delete files in it that it has never seen.
        //
        // A lost transfer only makes its item count as unseen, so it doesn't wait for a quorum.
        // Edges never send transfers and listings in the same request, so one note decides.
        let isTransfer = call.request.notes.contains(where: \.isTransfer)
        // A client that listed its files before the drive is marked as restored would delete those
        // that the copy lacks. After this refusal the edge retries.
        guard !meta.states.mayBeRolledBack.load(ordering: .relaxed) else {
            throw GroupRefusal.notLeader(hint: nil)
        }
        let ownership = try await meta.read(
            SlotQuery(of: call.request.drive.slot), of: call.group,
            isTransfer ? .leaderLocal : .linearizable, by: deadline)
        guard case .owned(let epoch, _) = ownership else { throw GroupRefusal.slotNotOwned }
        return try await self.answer(call, in: epoch, on: meta)
    }

    private static func answer(
        _ call: SyncNotesCall, in epoch: Epoch, on meta: isolated MetaNode
    ) throws(GroupRefusal) -> SyncNotesPage {
        // The table is replaced at the end of the turn in which the role changes.
        guard let driver = meta.groups[call.group], let term = driver.syncNotes?.term,
            meta.leads(call.group, in: term),
            let page = driver.syncNotes?.answer(
                call.request, of: TenantContext.current.tenant, in: epoch, at: meta.environment.now)
        else { throw .notLeader(hint: nil) }
        return page
    }
}

extension SyncNote {
    fileprivate var isTransfer: Bool {
        if case .transferred = self { true } else { false }
    }
}
