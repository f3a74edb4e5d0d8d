import PeerTransport

extension CallError {
    /// Whether the call failed on this node, which says nothing about the store.
    var isLocal: Bool {
        switch self {
        case .cancelled, .shuttingDown, .tooLarge, .responseTooLarge: true
        case .unreachable, .deadlineExceeded, .refused, .connectionLost, .overloaded, .malformed:
            false
        }
    }
}
