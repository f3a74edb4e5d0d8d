import ClusterClient
import Synchronization

/// The way back to a proposal's caller, which waits until all proposals of its call are answered.
struct ProposalReply: Sendable {
    private final class Call: Sendable {
        let caller: UnsafeContinuation<[ProposeResponse?], Never>
        let count: Int
        let state: Mutex<(responses: [ProposeResponse?], answered: Int)>

        init(count: Int, _ caller: UnsafeContinuation<[ProposeResponse?], Never>) {
            (self.caller, self.count) = (caller, count)
            self.state = Mutex((Array(repeating: nil, count: count), 0))
        }
    }

    private let call: Call
    private let index: Int

    /// Returns one reply for each of a call's proposals. There must be at least one.
    static func make(count: Int, to caller: UnsafeContinuation<[ProposeResponse?], Never>) -> [Self]
    {
        let call = Call(count: count, caller)
        return (0..<count).map { Self(call: call, index: $0) }
    }

    var isShared: Bool { self.call.count > 1 }

    /// Whether another proposal of the call has been answered.
    var isAwaited: Bool { self.call.state.withLock { $0.answered > 0 } }

    /// Answers the proposal. Call it exactly once. `nil` means that the outcome is unknown.
    func send(_ response: ProposeResponse?) {
        let all = self.call.state.withLock { state -> [ProposeResponse?]? in
            state.responses[self.index] = response
            state.answered += 1
            return state.answered == self.call.count ? state.responses : nil
        }
        if let all { self.call.caller.resume(returning: all) }
    }
}
