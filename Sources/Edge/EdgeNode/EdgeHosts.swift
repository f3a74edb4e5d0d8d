import Primitives

/// The names of an edge, by which it finds out whether a request's host names a bucket.
///
/// If the domain is known, `photos.s3.example.com/a.jpg` means the same as
/// `s3.example.com/photos/a.jpg`. If the edge did not know the domain, it would create or delete a
/// bucket `a.jpg`. So it refuses unknown hosts.
package struct EdgeHosts: Sendable {
    /// The meaning of a request's host.
    package enum Meaning: Equatable, Sendable {
        /// The edge. The path names the bucket.
        case edge
        /// A bucket, by the text before the domain, which may be no valid name.
        case bucket(String)
        case unknown(String)
    }

    /// In lower case, the longest first, since a name belongs to the closest domain.
    private let domains: [String]
    private let isOwnName: @Sendable (String) -> Bool

    /// - Parameters:
    ///   - domains: names of the cluster whose subdomains are buckets.
    ///   - isOwnName: whether this is the name of an edge, without a bucket.
    package init(domains: [String], isOwnName: @escaping @Sendable (String) -> Bool) {
        self.domains = domains.map { $0.lowercased() }.sorted { $0.utf8.count > $1.utf8.count }
        self.isOwnName = isOwnName
    }

    /// - Parameter host: the value of the Host field, with or without a port; nil if there is none.
    package func meaning(of host: ArraySlice<UInt8>?) -> Meaning {
        guard let host, !Self.isAddress(host) else { return .edge }
        var name = String(
            decoding: host.prefix { $0 != UInt8(ascii: ":") }, as: UTF8.self
        ).lowercased()
        if name.hasByteSuffix(".") { name.removeLast() }
        for domain in self.domains {
            if name == domain { return .edge }
            guard name.hasSuffix(domain) else { continue }
            let before = name.dropLast(domain.utf8.count)
            if before.hasByteSuffix(".") { return .bucket(String(before.dropLast())) }
        }
        // A name without a dot has no bucket before it.
        return !name.containsByte(".") || self.isOwnName(name) ? .edge : .unknown(name)
    }

    /// `127.0.0.1:9001` and `[::1]:9001`, as most requests have it.
    private static func isAddress(_ host: ArraySlice<UInt8>) -> Bool {
        host.first == UInt8(ascii: "[")
            || host.prefix { $0 != UInt8(ascii: ":") }.allSatisfy {
                $0 == UInt8(ascii: ".") || (UInt8(ascii: "0")...UInt8(ascii: "9")) ~= $0
            }
    }
}
