import HTTPSyntax
import IORuntime

/// The limits and timeouts of an `HTTPServer`.
public struct HTTPServerSettings: Sendable {
    public var limits = HeadLimits()

    /// The time allowed for a request head, from its first byte or from the start of a new
    /// connection. The server then responds with 408.
    public var headTimeout: Duration = .seconds(10)
    /// How long a connection may be idle between requests.
    public var idleTimeout: Duration = .seconds(60)
    /// The timeout for the PROXY header and the TLS handshake.
    public var handshakeTimeout: Duration = .seconds(10)

    /// The minimum rate at which a client must send a body and read a response.
    public var minBytesPerSecond = 1024
    /// The window of waiting time over which the rate is measured.
    public var rateWindow: Duration = .seconds(30)
    /// Returns whether others wait for memory that the current tenant's uploads hold.
    public var blocksUploads: (@Sendable () -> Bool)?
    /// The window for the rate of a request whose memory others wait for.
    public var stallWindow: Duration = .seconds(2)
    /// How long a client may read below that rate while the server has spare capacity. Users pause
    /// downloads and videos.
    public var maxPause: Duration = .seconds(3_600)

    /// The maximum connections over all loops. `ConnectionTable` says who gives way.
    public var connectionLimit = 10_000
    /// The maximum connections from one `ClientNetwork`, or 0 for no limit. Each user there may
    /// have as many besides. Loopback addresses are exempt. A trusted proxy's connection counts for
    /// the client that it last served.
    public var maxConnectionsPerClient = 1_000
    /// The maximum concurrent requests of an HTTP/2 connection. Each also counts as a connection
    /// for the two limits above, because it can hold as much memory as one.
    public var maxStreams = 128
    /// The maximum connections for which there are file descriptors. Streams need none.
    public var socketLimit = Int.max
    /// The table with those limits, if several servers share it.
    public var table: ConnectionTable?
    public var trustedProxies = TrustedProxies()
    public var memory = MemoryPools.Sizes()
    /// The pools of those sizes, if several servers share them.
    public var pools: MemoryPools?
    /// Records handshakes, and the connections that are refused or evicted.
    public var meter: (any UsageMeter)?

    /// How much of an unread request body is discarded to keep the connection alive.
    public var discardLimitBytes = 262_144
    /// How much input a lingering close discards, so that a reset does not destroy the last
    /// response. For a trusted proxy, only the timeout applies.
    public var lingerLimitBytes = 1_048_576
    public var lingerTimeout: Duration = .seconds(2)

    public init() {}

    public func makeTable() -> ConnectionTable {
        ConnectionTable(
            limit: self.connectionLimit, socketLimit: self.socketLimit,
            clientLimit: self.maxConnectionsPerClient, meter: self.meter)
    }
}
