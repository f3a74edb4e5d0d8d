import Primitives

/// The limits of the transport between nodes. The budgets follow from a node's memory. For the
/// rest, all nodes of a cluster use the same values.
package struct PeerLimits: Sendable {
    /// The maximum size of a request or response head.
    package static let headLimitBytes = 192 << 10
    /// The maximum size of a request or response body. It comfortably fits a chunk with its
    /// framing.
    package static let bodyLimitBytes = 32 << 20
    /// The maximum size of a message.
    package static let messageLimitBytes = 8 << 20
    /// Requests with a body of at least this size use the bulk lane.
    package static let bulkSizeBytes = 64 << 10
    /// The maximum part of a body or message per frame, which bounds the delay for other calls.
    /// It fits two frames of a chunk with their tags, so that a reader needn't join them.
    package static let partSizeBytes = (128 << 10) + 32
    /// Bodies up to this size may be sent eagerly. Larger ones wait for the receiver's credit.
    package static let eagerBodyBytes = 256 << 10
    /// The largest eager sealed response: one block, for which its reader has reserved memory.
    static let eagerSealedBytes = 8 * Self.partSizeBytes

    /// The maximum total size of eager bodies without a response, per connection.
    package var eagerWindowBytes = 4 << 20
    /// The maximum calls in flight or waiting per connection. Further calls fail as `overloaded`.
    package var callsInFlight = 4_096
    /// The maximum bytes of calls in a connection's write queue. Further calls wait.
    package var writeQueueBytes = 16 << 20
    /// The maximum bytes of messages in a connection's write queue. Further messages are dropped.
    package var messageQueueBytes = 16 << 20
    /// The memory for request bodies that a node has granted credit for or is serving.
    package var requestBudgetBytes = 64 << 20
    /// The memory for response bodies that a node has granted credit for.
    package var responseBudgetBytes = 64 << 20

    /// The maximum incoming connections that have yet to prove a node's identity.
    package var maxUnauthenticated = 1_000
    /// The timeout for connecting, including the TLS handshake and the hello.
    package var handshakeTimeout: Duration = .seconds(3)
    /// A ping is sent after this long without a write.
    package var pingInterval: Duration = .seconds(1)
    /// A connection is closed if nothing is received, or a write is blocked, for this long.
    package var idleTimeout: Duration = .seconds(3)
    /// The backoff after the first failed dial. It doubles with each failure, up to the ceiling.
    package var backoffFloor: Duration = .milliseconds(50)
    package var backoffCeiling: Duration = .seconds(2)

    package init() {}

    /// Returns the backoff before dial number `failures + 1`. Half of it is jitter from `random`.
    func backoff(failures: Int, random: UInt64) -> Duration {
        let doubled = self.backoffFloor * (1 << min(failures, 16))
        let whole = min(doubled, self.backoffCeiling).wholeNanoseconds
        return .nanoseconds(whole / 2 + Int64(random % UInt64(whole / 2 + 1)))
    }
}
