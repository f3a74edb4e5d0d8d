import Primitives

/// An absolute `http` or `https` URL without credentials or a fragment (RFC 9110 §4.2).
///
/// The parser accepts only what every other parser reads in the same way.
public struct HTTPURL: Hashable, Sendable, CustomStringConvertible {
    public static let maxBytes = 2_048
    public static let rule = "a URL such as https://example.com/path, without a password or #"

    public let isSecure: Bool
    /// The name or IP address, in lower case and without brackets.
    public let host: String
    public let port: UInt16
    /// The path and query, still percent-encoded. It begins with a slash.
    public let target: String

    public init?(_ text: String) {
        let parts = text.splitBytes(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
        guard text.utf8.count <= Self.maxBytes, parts.count == 3, parts[1].isEmpty,
            ["http:", "https:"].contains(parts[0].lowercased()),
            text.utf8.allSatisfy({ (0x21...0x7e).contains($0) && !"#\\".utf8.contains($0) })
        else { return nil }
        self.isSecure = parts[0].lowercased() == "https:"
        var host = Substring(parts[2].utf8.prefix { !"/?".utf8.contains($0) })
        let rest = parts[2][host.endIndex...]
        self.target = (rest.hasBytePrefix("/") ? "" : "/") + rest
        if host.last != "]", let colon = host.lastByteIndex(of: ":") {
            let digits = host[colon...].dropFirst()
            guard digits.first != "+", let port = UInt16(digits), port > 0 else { return nil }
            (host, self.port) = (host[..<colon], port)
        } else {
            self.port = self.isSecure ? 443 : 80
        }
        let isIPv6 = host.first == "[" && host.last == "]" && host.containsByte(":")
        self.host = (isIPv6 ? host.dropFirst().dropLast() : host).lowercased()
        let allowed = isIPv6 ? "0123456789abcdef:." : "0123456789abcdefghijklmnopqrstuvwxyz-._"
        guard (1...253).contains(self.host.utf8.count),
            self.host.utf8.allSatisfy(allowed.utf8.contains)
        else { return nil }
    }

    /// The value of the `Host` header. It omits the scheme's default port.
    public var authority: String {
        let host = self.host.containsByte(":") ? "[\(self.host)]" : self.host
        return self.port == (self.isSecure ? 443 : 80) ? host : "\(host):\(self.port)"
    }

    /// The scheme and authority. Unlike the target, they are safe to log.
    public var origin: String { (self.isSecure ? "https://" : "http://") + self.authority }
    public var description: String { self.origin + self.target }
}
