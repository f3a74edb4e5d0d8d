import PeerTransport
import Primitives
import Wire

/// A request to a group's leader. `ClusterClient.callLeader` sends it and returns the typed answer.
package protocol LeaderCall: WireMessage, Equatable {
    associatedtype Answer: WireMessage, Equatable

    /// A `MetaCallKind`.
    static var kind: UInt16 { get }

    /// Returns whether an answer can belong to this request. If not, it counts as malformed.
    func matches(_ answer: Answer) -> Bool
}

extension LeaderCall {
    package typealias Response = LeaderResponse<Answer>

    package func matches(_ answer: Answer) -> Bool { true }
    package var peerRequest: PeerRequest { PeerRequest(kind: Self.kind, head: self.encoded) }
}

/// The response to any `LeaderCall`.
@Wire package enum LeaderResponse<Answer: WireMessage & Equatable>: WireMessage, Equatable {
    @Tag(1) case answer(Answer)
    @Tag(2) case refused(GroupRefusal)

    package func get() throws(GroupRefusal) -> Answer {
        switch self {
        case .answer(let answer): return answer
        case .refused(let refusal): throw refusal
        }
    }
}
