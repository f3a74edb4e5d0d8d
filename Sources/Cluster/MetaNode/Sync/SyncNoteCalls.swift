import Catalog
import ClusterClient
import Consensus
import PeerTransport
import Primitives
import Wire

/// Serves a group's `SyncNoteTable` on its leader.
enum SyncNoteCalls {
    static func answer(_ call: SyncNotesCall, on meta: MetaNode) async -> PeerReply {
        // A listing that a deposed leader took would be a gap in its successor's table. A transfer
        // may be lost, so it doesn't wait for a quorum.
        let isTransfer = call.request.notes.contains(where: \.isTransfer)
        let found = await meta.query(
            QueryRequest(
                group: call.group, freshness: isTransfer ? .leaderLocal : .linearizable,
                query: AnyQuery(SlotQuery(of: call.request.drive.slot))))
        let response: SyncNotesResponse
        switch found {
        case .success(.answer(let answer, _)):
            if case .owned(let epoch, _) = answer.found(by: SlotQuery.self) {
                response = await self.answer(call, in: epoch, on: meta)
            } else {
                response = .slotNotOwned
            }
        case .success(.refused(let refusal)): response = .refused(refusal)
        case .failure(let error):
            return .refused(
                code: MetaCallRefusal.state, message: "cannot read the group's state: \(error)")
        }
        return .response(PeerResponse(fitting: response.encoded))
    }

    private static func answer(
        _ call: SyncNotesCall, in epoch: Epoch, on meta: isolated MetaNode
    ) -> SyncNotesResponse {
        // The table is replaced at the end of the turn in which the role changes.
        guard let driver = meta.groups[call.group], let term = driver.syncNotes?.term,
            meta.leads(call.group, in: term),
            let page = driver.syncNotes?.answer(call.request, in: epoch)
        else { return .refused(.notLeader(hint: nil)) }
        return .page(page)
    }
}

extension SyncNote {
    fileprivate var isTransfer: Bool {
        if case .transferred = self { true } else { false }
    }
}
