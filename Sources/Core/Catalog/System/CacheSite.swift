import Primitives
import Signing
import Wire

/// The operator's settings for a cache node. They are part of its `NodeRecord`, so the node can't
/// change them.
package struct CacheSite: Equatable, Sendable {
    /// Enough for a scheme, a host name and a port.
    package static let urlLimitBytes = 300
    package static let maxNetworks = 256
    package static let defaultStaleness: Duration = .seconds(5)
    /// The valid values of `maxStaleness`. The lower bound covers one poll of the feed.
    package static let stalenessSeconds: ClosedRange<Int64> = 2...7 * 86_400

    /// The scheme and host at which clients reach the node, such as `https://cache.example.net`.
    package var url: String
    /// The clients whose download URLs name this node.
    package var networks: [IPNetwork]
    /// How long the node may serve cached files without hearing from the cluster.
    package var maxStaleness: Duration
    /// Whether the node may pass on any request, including its clients' credentials.
    package var allowsForwarding: Bool

    package init(
        url: String, networks: [IPNetwork] = [], maxStaleness: Duration = Self.defaultStaleness,
        allowsForwarding: Bool = false
    ) {
        self.url = url
        self.networks = networks
        self.maxStaleness = maxStaleness
        self.allowsForwarding = allowsForwarding
    }

    /// Returns the length of the longest prefix that contains an address, or `nil` if none does.
    package func matchingBits(of address: IPAddress) -> Int? {
        self.networks.lazy.filter { $0.contains(address) }.map(\.prefixBits).max()
    }
}

extension CacheSite: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeString(self.url)
        writer.writeArray(self.networks) { $1.write(to: &$0) }
        writer.write(UInt32(clamping: self.maxStaleness.wholeNanoseconds / 1_000_000))
        writer.write(self.allowsForwarding)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            url: try reader.readString(field: "url", limit: Self.urlLimitBytes),
            networks: try reader.readArray(field: "networks", limit: Self.maxNetworks) {
                (reader) throws(FormatError) in try IPNetwork.read(&reader)
            },
            maxStaleness: .milliseconds(try reader.read(UInt32.self)),
            allowsForwarding: try reader.readBool())
    }
}
