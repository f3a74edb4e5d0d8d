import HTTPSyntax
import Primitives
import Signing

/// A CloudFront-style signed URL.
package struct CloudFrontURL: Sendable {
    /// The edge in the URL.
    package let edge: EdgeAddress
    let parsed: ParsedCloudFrontSignature
    let policy: CloudFrontPolicy
    private let rawPath: [UInt8]
    private let rawQuery: [UInt8]

    /// Returns `nil` if the text is not such a URL.
    package init?(_ text: String) {
        guard let scheme = ["http://", "https://"].first(where: { text.hasPrefix($0) }) else {
            return nil
        }
        let rest = text.utf8.dropFirst(scheme.utf8.count)
        let host = rest.prefix { $0 != .slash }
        let target = rest[host.endIndex...].prefix { $0 != UInt8(ascii: "#") }
        guard let edge = EdgeAddress(scheme + String(repairing: host)),
            let mark = target.firstIndex(of: UInt8(ascii: "?"))
        else { return nil }
        self.edge = edge
        self.rawPath = Array(target[..<mark])
        self.rawQuery = Array(target[target.index(after: mark)...])
        do {
            guard let parsed = try ParsedCloudFrontSignature.read(rawQuery: self.rawQuery) else {
                return nil
            }
            self.parsed = parsed
            self.policy = try parsed.policy()
        } catch { return nil }
    }

    /// The decoded `BUCKET/KEY` of the URL.
    var target: String {
        let name = PercentCoding.decode(self.rawPath.dropFirst()) ?? []
        return String(repairing: name)
    }

    /// Returns the request that a client sends when it opens the URL.
    func request(now: Timestamp) -> CloudFrontRequest {
        CloudFrontRequest(
            method: "GET", host: Array(self.edge.host.utf8), rawPath: self.rawPath[...],
            client: nil, now: now)
    }

    /// Returns a GET request for the first byte. A HEAD response would lack the reason for a
    /// refusal.
    func firstByte() throws(HeaderError) -> OutgoingRequest {
        var headers = HeaderBlock()
        try headers.add("Range", "bytes=0-0")
        return try OutgoingRequest(
            .get,
            target: String(repairing: self.rawPath + [UInt8(ascii: "?")] + self.rawQuery),
            host: self.edge.host, headers: headers)
    }
}
