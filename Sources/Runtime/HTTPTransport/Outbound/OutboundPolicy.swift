import IORuntime
import Primitives
import Signing

/// Where the server may connect on behalf of a user or an administrator.
@Memberwise public struct OutboundPolicy: Equatable, Sendable {
    /// The exceptions. A name allows whatever it resolves to, and an address any name for it.
    public var allowed: [SocketAddress] = []
    /// CA certificates in PEM that are trusted in addition to the system's.
    public var authorities: String = ""
    /// The names or addresses of the cluster's nodes, whose admin ports have no authentication.
    public var nodeHosts: [String] = []

    /// The special-purpose ranges of RFC 6890 and its IANA registries, multicast, and the address
    /// of Azure's host agent. In IPv6, 2001::/23 contains Teredo, and 2002::/16 is 6to4.
    private static let reserved = [
        "0.0.0.0/8", "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "168.63.129.16",
        "169.254.0.0/16", "172.16.0.0/12", "192.0.0.0/24", "192.0.2.0/24", "192.88.99.0/24",
        "192.168.0.0/16", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "224.0.0.0/3",
        "2001::/23", "2001:db8::/32", "2002::/16", "3fff::/20",
    ].compactMap { IPNetwork($0) }

    /// Returns whether an address is on the internet. Of IPv6 only 2000::/3 can be, which excludes
    /// loopback, local and multicast addresses, and NAT64. `IPAddress` has unmapped ::ffff:0:0/96.
    public static func isPublic(_ address: IPAddress) -> Bool {
        (address.bytes.count == 4 || address.bytes[0] >> 5 == 1)
            && !Self.reserved.contains { $0.contains(address) }
    }

    /// Returns whether an exception covers `server` at one of its addresses.
    func hasException(for server: SocketAddress, at address: IPAddress) -> Bool {
        self.allowed.contains {
            $0.port == server.port
                && ($0.host.lowercased() == server.host.lowercased()
                    || IPAddress($0.host) == address)
        }
    }
}

/// Why an outbound call failed. The description says what to do, and is safe to show to whoever
/// chose the URL: it has nothing from the response or the URL's path, and no resolved address.
public enum OutboundError: Error, Equatable, Sendable, CustomStringConvertible {
    case unknownHost(String)
    /// The server has no address that the policy allows. Nothing was sent.
    case forbidden(SocketAddress)
    /// No connection was accepted. Nothing was sent.
    case unreachable(SocketAddress)
    case insecure(SocketAddress, reason: String)
    case timedOut(SocketAddress)
    /// The connection broke, or the response isn't HTTP.
    case badResponse(SocketAddress)
    case responseTooLarge(SocketAddress, limitBytes: Int)
    /// `OutboundPolicy.authorities` can't be read.
    case badAuthorities

    public var description: String {
        switch self {
        case .unknownHost(let name): "Couldn't resolve \(name). Check the host name"
        case .forbidden(let server):
            "\(server) has a private address, or that of a node. The operator can allow it with: "
                + "holdfast config set network allow+=\(server)"
        case .unreachable(let server):
            "Couldn't connect to \(server). Check the port, and that the server is running"
        case .insecure(let server, let reason):
            "TLS with \(server) failed: \(reason). If it has a private CA, the operator can trust "
                + "that with: holdfast config set network ca+=@FILE"
        case .timedOut(let server): "\(server) didn't respond in time. Check firewalls on the way"
        case .badResponse(let server):
            "\(server) sent no valid HTTP response. Check the port, and http or https"
        case .responseTooLarge(let server, let limit):
            "The response of \(server) is larger than \(limit) bytes. Check the URL"
        case .badAuthorities:
            "The certificates in the setting network ca are malformed. The operator must fix them"
        }
    }
}
