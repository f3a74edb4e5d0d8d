import Synchronization

/// The fencing token of a client that syncs a folder, and whether it needs a new one.
///
/// A request that has timed out isn't gone: it may wait in a proxy or an edge, and be applied much
/// later. Until that is impossible, the drive's change feed can't show whether it has failed. So
/// each change carries a token, with the client's random *writer* number and an epoch. To *fence*
/// is to ask the drive for a new token (`RemoteFolder.fence`), after which it refuses that writer's
/// older ones. This has nothing to do with the glossary's fenced replica.
///
/// For example, Ada deletes `a.txt`, and the request, with epoch 900, times out. She puts the file
/// back. The feed shows `a.txt` unchanged, so the agent would consider all done. Then the deletion
/// would arrive, look like another user's, and remove her file. Instead, the timeout sets
/// `hasUnknownOutcome`, and the agent fences before it reads the feed, which gives it epoch 950.
/// The deletion has either been applied by then, and is in the feed, or will be refused.
///
/// What must stay true:
///
/// - A change that ends without a definite answer makes `isDue` true. Only a fence that begins
///   afterwards clears that, and one that fails sets it again. The agent checks it before each
///   reading of the feed.
/// - A refusal that the client's own fence has caused is never taken for the work of a clone: a
///   copy of this device that has the same writer number.
///
/// This type only keeps the state. `EdgeClient` sends the token and reports timeouts, and the drive
/// enforces the fence (`FenceWriter`).
final class WriteFence: Sendable {
    private struct State {
        var token: String?
        var hasUnknownOutcome = false
        /// The last token that the drive has refused. Here and in `retired`, `nil` means that there
        /// was no such event, and `.some(nil)` that the client had no token at the time.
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

    /// Whether the client needs a new token.
    ///
    /// Only a refusal of the current token counts. After the fence that gave epoch 950, refusals of
    /// 900 are intended, and if they counted, each fence could cause another.
    var isDue: Bool {
        self.state.withLock { $0.hasUnknownOutcome || $0.refused == .some($0.token) }
    }

    /// Whether the drive refuses the token because another client has fenced the same writer.
    ///
    /// The agent then takes a new writer number and device name. Otherwise the two would keep
    /// cancelling each other's changes.
    var isTakenOver: Bool {
        self.state.withLock { $0.refused == .some($0.token) && $0.retired != $0.refused }
    }

    /// Notes that the client is about to ask for a new token.
    ///
    /// If the drive grants epoch 950 but its response is late or lost, the client still has 900,
    /// which is now refused. Only this note distinguishes that from a clone's fence.
    func retire() { self.state.withLock { $0.retired = .some($0.token) } }

    /// Notes the refusal of a change that was sent with `token`.
    ///
    /// - Parameter token: The token from before the request. The current one may be newer.
    func note(_ refusal: EdgeRefusal, of token: String?) {
        if refusal.code == "fenced" { self.state.withLock { $0.refused = .some(token) } }
        // A server error may only mean that the edge has stopped waiting for a command that will
        // still be applied. 507 (no space) is a definite refusal, like those below 500.
        if refusal.status >= 500, refusal.status != 507 { self.hasUnknownOutcome = true }
    }
}

extension EdgeRequest {
    /// Whether the request may store, move or delete an item for a sync client.
    var isFenced: Bool {
        ["/v1/batch", "/v1/uploads"].contains { self.rawPath.starts(with: $0.utf8) }
    }
}
