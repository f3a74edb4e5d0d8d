import Primitives
import Signing
import Wire

/// The operator's settings for a cache node. They are part of its `NodeRecord`, so the node can't
/// change them.
@Wire package struct CacheSite: WireMessage, Equatable {
    /// Enough for a scheme, a host name and a port.
    package static let urlLimitBytes = 300
    package static let maxNetworks = 256
    package static let defaultStaleness: Duration = .seconds(5)
    /// The valid values of `maxStaleness`. The lower bound covers one poll of the feed.
    package static let stalenessSeconds: ClosedRange<Int64> = 2...7 * 86_400

    /// The scheme and host at which clients reach the node, such as `https://cache.example.net`.
    @Limit(Self.urlLimitBytes) package var url: String
    /// The clients whose download URLs name this node.
    @Limit(Self.maxNetworks) package var networks: [IPNetwork] = []
    /// How long the node may serve cached files without hearing from the cluster.
    package var maxStaleness: Duration = Self.defaultStaleness
    /// Whether the node may pass on any request, including its clients' credentials.
    package var allowsForwarding = false
    /// Whether all clients in `networks` can reach the node, so edges may redirect downloads to it.
    package var redirectsLinks = false

    /// Returns the length of the longest prefix that contains an address, or `nil` if none does.
    package func matchingBits(of address: IPAddress) -> Int? {
        self.networks.lazy.filter { $0.contains(address) }.map(\.prefixBits).max()
    }

    private var isWellFormed: Bool { self.maxStaleness <= .milliseconds(UInt32.max) }
}

extension IPNetwork: WireMessage {
    package func encode(into writer: inout ByteWriter) { self.write(to: &writer) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self = try Self.read(&reader)
    }
}
