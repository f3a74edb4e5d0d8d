import Synchronization

/// Has consecutive requests for listings and changes answered from one state of the drive.
///
/// Each names the snapshot of the previous response. A server that has lost it takes a new one, so
/// the requests never see the drive go back in time, provided that they don't overlap. The caller
/// must handle `RemoteItem.isPlaceholder`.
package final class PassSnapshot: Sendable {
    private struct State {
        /// Most passes end within a few requests, and need no snapshot.
        var plainRequestsLeft = 3
        var current: UInt64?
        /// The snapshot of an earlier pass, which the server may still keep.
        var finished: UInt64?
    }

    private let state = Mutex(State())

    package init() {}

    /// Begins another pass, whose snapshot replaces the last one. Otherwise a co-editor could cause
    /// so many passes that their snapshots evict that of the user's slower device.
    package func restart() {
        self.state.withLock { $0 = State(finished: $0.current ?? $0.finished) }
    }

    /// Uses a snapshot from the next request on.
    func require() { self.state.withLock { $0.plainRequestsLeft = 0 } }

    var query: [(String, String)] {
        let state = self.state.withLock { $0 }
        // The complement of an ID releases that snapshot, and asks for a new one.
        let id = state.current ?? state.finished.map { ~$0 } ?? 0
        let snapshot = state.plainRequestsLeft > 0 ? [] : [("snapshot", "\(id)")]
        // A listing gets placeholders only if it has asked for them since its first page.
        return snapshot + [("placeholders", "true")]
    }

    func received(_ id: String?) {
        self.state.withLock { state in
            state.plainRequestsLeft -= 1
            state.current = id.flatMap { UInt64($0) }
        }
    }
}
