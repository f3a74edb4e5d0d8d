import IORuntime
import Signing

/// The header with which a TCP proxy begins a connection: version 2 of the PROXY protocol
/// (https://www.haproxy.org/download/2.6/doc/proxy-protocol.txt, §2.2).
public enum ProxyHeader: Equatable, Sendable {
    /// Parse again with this many bytes in total. None of them lies beyond a header's end.
    case incomplete(neededBytes: Int)
    /// The connection doesn't begin with the signature.
    case absent
    /// The proxy speaks for itself, as in a health check, or its client has no IP address.
    case local
    /// The proxy relays a connection from this client.
    case client(SocketAddress)
    case malformed

    /// The maximum size of the addresses and the TLVs after them, which are ignored.
    private static let maxPayloadBytes = 4_096
    private static let signature = Array("\r\n\r\n\0\r\nQUIT\n".utf8)
    /// The signature, the version and command, the family and transport, and the payload's size.
    private static let fixedBytes = 16

    /// Parses the first bytes of a connection.
    public init(_ bytes: [UInt8]) {
        guard zip(bytes, Self.signature).allSatisfy({ $0 == $1 }) else {
            self = .absent
            return
        }
        guard bytes.count >= Self.fixedBytes else {
            self = .incomplete(neededBytes: Self.fixedBytes)
            return
        }
        let payloadBytes = Int(bytes[14]) << 8 | Int(bytes[15])
        guard payloadBytes <= Self.maxPayloadBytes else {
            self = .malformed
            return
        }
        let end = Self.fixedBytes + payloadBytes
        guard bytes.count >= end else {
            self = .incomplete(neededBytes: end)
            return
        }
        let payload = Array(bytes[Self.fixedBytes..<end])
        self =
            switch (bytes[12], bytes[13]) {
            // LOCAL, or PROXY with an unspecified or a Unix address.
            case (0x20, _), (0x21, 0x00), (0x21, 0x31): .local
            // PROXY with TCP over IPv4 or IPv6.
            case (0x21, 0x11): Self.source(in: payload, addressBytes: 4)
            case (0x21, 0x21): Self.source(in: payload, addressBytes: 16)
            default: .malformed
            }
    }

    /// The payload has the source and destination addresses, then the two ports.
    private static func source(in payload: [UInt8], addressBytes: Int) -> Self {
        let ports = 2 * addressBytes
        guard payload.count >= ports + 4,
            let address = IPAddress(bytes: Array(payload[..<addressBytes]))
        else { return .malformed }
        let port = UInt16(payload[ports]) << 8 | UInt16(payload[ports + 1])
        return .client(SocketAddress(host: address.canonicalText, port: port))
    }
}
