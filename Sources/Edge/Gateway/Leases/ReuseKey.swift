import HTTPSyntax
import Primitives
import Signing

/// All that a reusable lease may depend on in a request. It is the cache key of edges and cache
/// nodes.
///
/// Each API builds its keys in `EdgeAPI.classify`. Its operations see only the query parameters
/// that the key has, so no other can poison a cache.
package struct ReuseKey: Hashable, Sendable {
    /// The parameters of a signed URL below `/f/`.
    package static let signedParameters = Self.names(
        SignedURL.policyParameter, SignedURL.signatureParameter, "download")
    private static let policyPrefix = Array("\(SignedURL.policyParameter)=".utf8)
    private static let signaturePrefix = Array("&\(SignedURL.signatureParameter)=".utf8)
    /// The length of an Ed25519 signature in Base64.
    private static let signatureBytes = 86

    private var host: ArraySlice<UInt8>
    private var path: ArraySlice<UInt8>
    /// The part of the query that matters, or `nil` if none does.
    package private(set) var query: ArraySlice<UInt8>?
    private let variant: [UInt8]

    /// Creates a key for a lookup. It shares the memory of the request head.
    ///
    /// - Parameter variant: What the answer depends on in the request's headers.
    package init(_ head: RequestHead, query: ArraySlice<UInt8>?, variant: [UInt8] = []) {
        self.host = head.host ?? []
        self.path = head.path
        self.query = query
        self.variant = variant
    }

    /// Creates the key of one of the cluster's own signed URLs.
    package init(signedURL head: RequestHead) {
        var query = head.query ?? []
        if !query.withUnsafeBytes({ Self.isAsSigned($0) }) {
            query = Self.reduce(query, QueryParameter.split(query), to: Self.signedParameters)
        }
        self.init(head, query: query)
    }

    package static func names(_ names: String...) -> [ArraySlice<UInt8>] {
        names.map { ArraySlice($0.utf8) }
    }

    /// Whether the query begins and ends as the cluster writes it, so that it needs no parsing.
    private static func isAsSigned(_ query: UnsafeRawBufferPointer) -> Bool {
        let download = "&download=true".utf8
        let isDownload = query.suffix(download.count).elementsEqual(download)
        let signed = query.dropLast(isDownload ? download.count : 0)
        return signed.starts(with: Self.policyPrefix)
            && signed.suffix(Self.signaturePrefix.count + Self.signatureBytes)
                .starts(with: Self.signaturePrefix)
    }

    /// Reduces a query with these parameters to `names`, in that order. `flags` lose their values.
    ///
    /// A query stays as it is if an API might refuse it or read it differently. So does one that
    /// CloudFront's signature covers, which may have any path if the host names a bucket.
    package static func reduce(
        _ query: ArraySlice<UInt8>, _ parameters: [QueryParameter], to names: [ArraySlice<UInt8>],
        flags: [ArraySlice<UInt8>] = []
    ) -> ArraySlice<UInt8> {
        guard !parameters.isEmpty else { return query }
        let present = Set(parameters.map(\.name))
        guard present.count == parameters.count, !present.contains(ArraySlice("Key-Pair-Id".utf8)),
            !present.contains(where: { $0.contains(UInt8(ascii: "%")) }),
            PercentCoding.decodeText(query) != nil
        else { return query }
        var kept: ArraySlice<UInt8> = []
        for name in names {
            guard let parameter = parameters.first(where: { $0.name == name }) else { continue }
            if !kept.isEmpty { kept.append(UInt8(ascii: "&")) }
            kept += name
            guard let value = parameter.value, !flags.contains(name) else { continue }
            kept.append(UInt8(ascii: "="))
            kept += value
        }
        return kept
    }

    /// A copy to store, which doesn't retain the rest of the request head.
    package var detached: ReuseKey {
        var copy = self
        copy.host = Array(self.host)[...]
        copy.path = Array(self.path)[...]
        copy.query = self.query.map { Array($0)[...] }
        return copy
    }

    package var sizeBytes: Int {
        let queryBytes = self.query?.count ?? 0
        return self.host.count + self.path.count + queryBytes + self.variant.count
    }

    package static func == (a: ReuseKey, b: ReuseKey) -> Bool {
        guard Self.isSame(a.path, b.path), Self.isSame(a.host, b.host), a.variant == b.variant
        else { return false }
        guard let first = a.query, let second = b.query else { return a.query == b.query }
        return Self.isSame(first, second)
    }

    /// Compares eight bytes at a time, whereas an `ArraySlice` compares them one by one.
    private static func isSame(_ a: ArraySlice<UInt8>, _ b: ArraySlice<UInt8>) -> Bool {
        guard a.count == b.count, a.count >= 8 else { return a == b }
        return a.withUnsafeBytes { (first: UnsafeRawBufferPointer) -> Bool in
            b.withUnsafeBytes { (second: UnsafeRawBufferPointer) -> Bool in
                var difference: UInt64 = 0
                for start in stride(from: 0, to: first.count, by: 8) {
                    // The last word overlaps the one before it, rather than read beyond the end.
                    let offset = min(start, first.count - 8)
                    let word = first.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                    let other = second.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                    difference |= word ^ other
                }
                return difference == 0
            }
        }
    }

    /// Hashes all bytes in one call, whereas an array hashes them one by one.
    package func hash(into hasher: inout Hasher) {
        self.host.withUnsafeBytes { hasher.combine(bytes: $0) }
        self.path.withUnsafeBytes { hasher.combine(bytes: $0) }
        self.query?.withUnsafeBytes { hasher.combine(bytes: $0) }
        self.variant.withUnsafeBytes { hasher.combine(bytes: $0) }
    }
}

extension RequestHead {
    /// The `name=value` pairs of all `Cookie` headers, in order.
    package var cookies: [ArraySlice<UInt8>] {
        var cookies: [ArraySlice<UInt8>] = []
        for header in self.headers.all("cookie") {
            for pair in header.split(separator: UInt8(ascii: ";")) {
                cookies.append(pair.drop(while: { $0 == UInt8(ascii: " ") }))
            }
        }
        return cookies
    }

    /// Whether a browser is navigating, so that a share link responds with a page.
    package var acceptsHTML: Bool { self.accepts("text/html") }

    /// Returns whether `Accept` names a media type. Wildcards don't count.
    package func accepts(_ mediaType: String) -> Bool {
        guard let accept = self.headers.first("accept") else { return false }
        return accept.indices.contains { accept[$0...].starts(with: mediaType.utf8) }
    }

    /// Parts of the `User-Agent` of programs that fetch a URL to preview, check or index it.
    private static let robots = [
        "Slackbot", "WhatsApp/", "TelegramBot", "facebookexternalhit", "Twitterbot", "Discordbot",
        "LinkedInBot", "SkypeUriPreview", "MicrosoftPreview", "BingPreview", "Microsoft Office",
        "ms-office", "Mattermost-Bot", "Synapse", "Mastodon/", "Iframely", "Googlebot", "bingbot",
        "Applebot",
    ].map { Array($0.utf8) }

    /// Whether the client is known to fetch share links on its own, such as a chat's preview robot.
    package var isRobot: Bool {
        guard let agent = self.headers.first("user-agent")?.prefix(Self.maxUserAgentBytes) else {
            return false
        }
        return Self.robots.contains { name in
            agent.indices.contains { agent[$0] == name[0] && agent[$0...].starts(with: name) }
        }
    }
}
