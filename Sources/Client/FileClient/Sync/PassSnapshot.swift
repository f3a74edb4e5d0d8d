import Synchronization

/// Has consecutive requests for listings and changes answered from one state of the drive.
///
/// Each names the snapshot of the previous response. A server that has lost it takes a new one, so
/// the requests never see the drive go back in time, provided that they don't overlap.
package final class PassSnapshot: Sendable {
    /// Most passes end within this many requests, and need no snapshot.
    private static let plainRequests = 3

    private let state = Mutex((responses: 0, id: "0"))

    package init() {}

    var query: [(String, String)] {
        self.state.withLock { $0.responses < Self.plainRequests ? [] : [("snapshot", $0.id)] }
    }

    func received(_ id: String?) { self.state.withLock { $0 = ($0.responses + 1, id ?? "0") } }
}
