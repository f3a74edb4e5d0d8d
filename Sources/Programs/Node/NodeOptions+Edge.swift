import ObjectAccess
import Primitives
import Settings

/// The settings of what an edge remembers of objects.
extension NodeOptions {
    /// Their names, as options, variables and lines of a file.
    package static let edgeSettings = [
        "head-cache-mib", "link-staleness", "domains", "client-requests", "client-mib",
        "client-connections",
    ]

    private static let mebibytes = 1...65_536
    /// Below two seconds edges would ask their groups all the time; a minute is what a link's
    /// answer says of itself at most.
    private static let staleness: ClosedRange<Int64> = 2...60

    package mutating func readEdgeSettings(_ sources: SettingSources) throws(SettingsError) {
        if let mebibytes = try sources.number("head-cache-mib", in: Self.mebibytes) {
            self.access.headCacheBytes = mebibytes << 20
        }
        if let seconds = try sources.seconds("link-staleness", in: Self.staleness) {
            self.access.boundedAge = .seconds(seconds)
        }
        if let requests = try sources.number("client-requests", in: 0...1_000_000) {
            self.clientRequests = requests
        }
        if let mebibytes = try sources.number("client-mib", in: 0...65_536) {
            self.clientBytes = mebibytes << 20
        }
        if let connections = try sources.number("client-connections", in: 0...1_000_000) {
            self.clientConnections = connections
        }
        if let found = sources.find("domains") {
            self.domains = SettingSources.list(found.value).map { $0.lowercased() }
            for domain in self.domains where !Self.isHostName(domain) {
                throw .malformed(
                    found.origin, value: domain, wanted: "a host's name such as s3.example.com")
            }
        }
    }

    /// Labels of letters, digits and dashes (RFC 1123 §2.1), and no address.
    private static func isHostName(_ text: String) -> Bool {
        let labels = text.splitBytes(separator: ".", omittingEmptySubsequences: false)
        return text.utf8.count <= 253
            && labels.allSatisfy { label in
                (1...63) ~= label.utf8.count && !label.hasPrefix("-") && !label.hasSuffix("-")
                    && label.utf8.allSatisfy { byte in
                        byte == UInt8(ascii: "-") || (UInt8(ascii: "0")...UInt8(ascii: "9")) ~= byte
                            || (UInt8(ascii: "a")...UInt8(ascii: "z")) ~= byte
                    }
            } && !labels.allSatisfy { $0.utf8.allSatisfy { $0 < UInt8(ascii: "a") } }
    }
}
