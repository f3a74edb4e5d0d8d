import Synchronization

/// The fencing token of a client that syncs a folder. See `RemoteFolder.fence`.
final class WriteFence: Sendable {
    private struct State {
        var token: String?
        var hasUnknownOutcome = false
        /// The last token that the drive has refused.
        var refused: String??
        /// The last token that the client itself has asked to replace.
        var retired: String??
    }

    private let state = Mutex(State())

    /// The token to send with every change, or `nil` if the client has none.
    var token: String? {
        get { self.state.withLock { $0.token } }
        set { self.state.withLock { $0.token = newValue } }
    }

    /// Whether a change may still be on its way although its request has ended.
    var hasUnknownOutcome: Bool {
        get { self.state.withLock { $0.hasUnknownOutcome } }
        set { self.state.withLock { $0.hasUnknownOutcome = newValue } }
    }

    /// Whether the client needs a new token. The changes that its own fence has cancelled don't
    /// count, or each fence would cause another.
    var isDue: Bool {
        self.state.withLock { $0.hasUnknownOutcome || $0.refused == .some($0.token) }
    }

    /// Whether the drive refuses the token because another client has fenced the same writer.
    var isTakenOver: Bool {
        self.state.withLock { $0.refused == .some($0.token) && $0.retired != $0.refused }
    }

    /// Notes that the client is about to ask for a new token.
    func retire() { self.state.withLock { $0.retired = .some($0.token) } }

    /// Notes the refusal of a change that was sent with `token`.
    func note(_ refusal: EdgeRefusal, of token: String?) {
        if refusal.code == "fenced" { self.state.withLock { $0.refused = .some(token) } }
        if refusal.status >= 500, refusal.status != 507 { self.hasUnknownOutcome = true }
    }
}

extension EdgeRequest {
    /// Whether the request may store, move or delete an item for a sync client.
    var isFenced: Bool {
        ["/v1/batch", "/v1/uploads"].contains { self.rawPath.starts(with: $0.utf8) }
    }
}
