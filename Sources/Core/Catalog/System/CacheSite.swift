import Primitives
import Signing
import Wire

/// The operator's settings for a cache node. They are part of its `NodeRecord`, so the node can't
/// change them.
@Wire public struct CacheSite: WireMessage, Equatable {
    /// Enough for a scheme, a host name and a port.
    public static let urlLimitBytes = 300
    public static let maxNetworks = 256
    public static let defaultStaleness: Duration = .seconds(5)
    /// The valid values of `maxStaleness`. The lower bound covers one poll of the feed.
    public static let stalenessSeconds: ClosedRange<Int64> = 2...7 * 86_400

    /// The scheme and host at which clients reach the node, such as `https://cache.example.net`.
    @Limit(Self.urlLimitBytes) public var url: String
    /// The clients whose download URLs name this node.
    @Limit(Self.maxNetworks) public var networks: [IPNetwork] = []
    /// How long the node may serve cached files without hearing from the cluster.
    public var maxStaleness: Duration = Self.defaultStaleness
    /// Whether the node may pass on any request, including its clients' credentials.
    public var allowsForwarding = false
    /// Whether all of its clients can reach the node, so edges may redirect downloads to it.
    public var redirectsLinks = false
    /// Where a public node is. Clients near it are sent there for links and public objects.
    public var location: GeoLocation?
    /// Whether `location` also attracts signed-in users, whose private files the node then sees.
    public var attractsUsers = false

    /// Returns the length of the longest prefix that contains an address, or `nil` if none does.
    public func matchingBits(of address: IPAddress) -> Int? {
        self.networks.lazy.filter { $0.contains(address) }.map(\.prefixBits).max()
    }

    private var isWellFormed: Bool { self.maxStaleness <= .milliseconds(UInt32.max) }
}
