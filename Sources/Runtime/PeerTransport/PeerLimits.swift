import Primitives

/// The limits of the transport between nodes. The budgets follow from a node's memory. For the
/// rest, all nodes of a cluster use the same values.
public struct PeerLimits: Sendable {
    /// The maximum size of a request or response head.
    public static let headLimitBytes = 192 << 10
    /// The maximum size of a request or response body. It comfortably fits a chunk with its
    /// framing.
    public static let bodyLimitBytes = 32 << 20
    /// The maximum size of a message.
    public static let messageLimitBytes = 8 << 20
    /// Requests with a body of at least this size use the bulk lane.
    public static let bulkSizeBytes = 64 << 10
    /// The maximum part of a body or message per frame, which bounds the delay for other calls.
    /// It fits two frames of a chunk with their tags, so that a reader needn't join them.
    public static let partSizeBytes = (128 << 10) + 32
    /// The maximum part of a sealed body on a bulk lane: one slice, which is 16 frames of a chunk.
    public static let largePartBytes = 8 * Self.partSizeBytes
    /// The maximum number of bulk connections to a peer.
    static let maxBulkLanes = 4
    /// The bulk connections that all peers share, though each gets one. This bounds the descriptors
    /// and eager windows in a large cluster, whose many peers keep all loops busy anyway.
    static let sharedBulkLanes = 64
    /// Bodies up to this size may be sent eagerly. Larger ones wait for the receiver's credit.
    public static let eagerBodyBytes = 256 << 10
    /// The largest eager sealed response: one slice, for which its reader has reserved memory.
    static let eagerSealedBytes = Self.largePartBytes
    /// The lowest rate of the line to a peer at which its calls don't time out.
    static let minBytesPerSecond = 8 << 10
    /// The longest that a call may take because its line is slow. It is far below the hours after
    /// which stores delete chunks that were never committed.
    public static let maxTransferTime = Duration.seconds(3_600)

    /// The maximum total size of eager bodies without a response, per connection.
    public var eagerWindowBytes = 4 << 20
    /// The maximum calls in flight or waiting per connection. Further calls fail as `overloaded`.
    public var callsInFlight = 4_096
    /// The maximum bytes of calls in a connection's write queue. Further calls wait.
    public var writeQueueBytes = 16 << 20
    /// The maximum bytes of messages in a connection's write queue. Further messages are dropped.
    public var messageQueueBytes = 16 << 20
    /// The memory for request bodies that a node has granted credit for or is serving.
    public var requestBudgetBytes = 64 << 20
    /// The memory for response bodies that a node has granted credit for.
    public var responseBudgetBytes = 64 << 20

    /// The maximum incoming connections that have yet to prove a node's identity.
    public var maxUnauthenticated = 1_000
    /// The timeout for connecting, including the TLS handshake and the hello.
    public var handshakeTimeout: Duration = .seconds(3)
    /// A ping is sent after this long without a write.
    public var pingInterval: Duration = .seconds(1)
    /// A connection is closed if nothing is received for this long.
    public var idleTimeout: Duration = .seconds(3)
    /// How long a write may block, or a bulk connection be silent while another hears the peer.
    /// A few lost packets stall TCP for seconds, which must not cost a minute's transfer.
    public var stallTimeout: Duration = .seconds(10)
    /// A connection is closed after this many pings without a call or message, about 30 seconds.
    ///
    /// A ping is itself a write, so an idle connection sends one only every other `pingInterval`.
    public var maxUnusedPings = 15
    /// A cluster of up to this many nodes keeps unused connections, which saves handshakes.
    public static let maxMeshNodes = 9
    /// The backoff after the first failed dial. It doubles with each failure, up to the ceiling.
    public var backoffFloor: Duration = .milliseconds(50)
    public var backoffCeiling: Duration = .seconds(2)

    public init() {}

    /// Returns the backoff before dial number `failures + 1`. Half of it is jitter from `random`.
    func backoff(failures: Int, random: UInt64) -> Duration {
        let whole = Backoff(from: self.backoffFloor, upTo: self.backoffCeiling)
            .delay(afterDoublings: failures).wholeNanoseconds
        return .nanoseconds(whole / 2 + Int64(random % UInt64(whole / 2 + 1)))
    }
}
