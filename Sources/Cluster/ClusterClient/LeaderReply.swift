import PeerTransport
import Primitives
import Wire

/// The response to one attempt at a `LeaderCall`.
enum LeaderReply<Call: LeaderCall> {
    case encoded(PeerResponse)
    /// The value from this node's own replica.
    case local(Call.Response)

    /// The size of the encoding, or `nil` if there was none.
    var sizeBytes: Int? {
        guard case .encoded(let response) = self else { return nil }
        return response.body.reduce(response.head.count) { $0 + $1.count }
    }

    /// Returns the response, after checking that it can belong to the call.
    func response(
        to call: Call, from node: NodeID, _ onError: (CallError) -> Void
    ) throws(ClusterError) -> Call.Response {
        let response: PeerResponse
        switch self {
        case .local(let local): return local
        case .encoded(let encoded): response = encoded
        }
        do throws(FormatError) {
            let decoded = try Call.Response(decoding: response.fittedMessage)
            guard case .answer(let answer) = decoded, !call.matches(answer) else { return decoded }
            throw .invalid(field: "answer", offset: 0)
        } catch {
            // The call was executed, but its answer is lost.
            onError(.malformed(error))
            throw .malformed("cannot decode the response of node \(node): \(error)")
        }
    }
}
