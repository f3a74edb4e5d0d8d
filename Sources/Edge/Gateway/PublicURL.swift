import Primitives

/// The scheme and host at which users reach the cluster, such as `https://files.example.com`.
package struct PublicURL: Equatable, Sendable, CustomStringConvertible {
    package let isSecure: Bool
    /// The host as browsers serialize it: in lower case, and with a port unless it is the default.
    package let host: ArraySlice<UInt8>
    /// The host without its port.
    package let name: String

    /// Parses `http[s]://HOST[:PORT][/]`. The APIs have fixed paths, so there can be no prefix.
    package init?(_ text: String) {
        let parts = text.lowercased().splitBytes(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 3 || parts.count == 4 && parts[3].isEmpty,
            parts[0] == "http:" || parts[0] == "https:", parts[1].isEmpty
        else { return nil }
        self.isSecure = parts[0] == "https:"
        let defaultPort: UInt16 = self.isSecure ? 443 : 80
        var (name, port) = (parts[2], defaultPort)
        if !name.hasByteSuffix("]"), let colon = name.lastByteIndex(of: ":") {
            guard let number = UInt16(name[colon...].dropFirst()), number > 0 else { return nil }
            (name, port) = (name[..<colon], number)
        }
        let isIPv6 = name.hasBytePrefix("[") && name.hasByteSuffix("]")
        let allowed = isIPv6 ? "0123456789abcdef:." : "0123456789abcdefghijklmnopqrstuvwxyz-_."
        let bytes = (isIPv6 ? name.dropFirst().dropLast() : name).utf8
        guard (1...253).contains(bytes.count), bytes.allSatisfy({ allowed.utf8.contains($0) })
        else { return nil }
        self.name = String(name)
        self.host = Array((port == defaultPort ? self.name : "\(name):\(port)").utf8)[...]
    }

    package var description: String {
        (self.isSecure ? "https://" : "http://") + String(repairing: self.host)
    }
}
