import Cryptography
import HTTPSyntax
import HTTPTransport
import Primitives

/// The cache key of a download that a session authorizes. Only an edge builds one.
///
/// An API's `ReuseKey` lists what its answer depends on. This key is a hash of the whole request
/// and of where it came from, apart from the headers that `ReadyResponse` evaluates each time. So
/// it has the token, a header that an API begins to read can't be forgotten, and the table keeps no
/// secret. A client that numbers its requests in a header merely gets no lease.
package struct SessionKey: Sendable {
    /// How long its lease lasts. What an API does for a session without an invalidation, such as
    /// recording its use, is put off by no more.
    static let lifetime: Duration = .seconds(3)

    private static let varyingHeaders = ReuseKey.names(
        "range", "if-range", "if-match", "if-none-match", "if-modified-since",
        "if-unmodified-since", "cache-control")

    let key: ReuseKey
    /// A short hash, by which the table notices that a request is repeated.
    let digest: UInt64

    /// Returns `nil` unless the request is a GET with a credential, from the edge's own client.
    init?(_ request: HTTPRequest) {
        let (head, headers) = (request.head, request.head.headers)
        guard head.method == .get, request.peer == nil,
            headers.contains("authorization") || headers.contains("cookie")
        else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(head.sizeBytes + 64)
        for flag in [request.isSecure, request.isExposed, request.isFromUnlistedProxy] {
            bytes.append(flag ? 1 : 0)
        }
        // No part of a head has a line feed, so different requests have different bytes.
        func add(_ line: some Sequence<UInt8>) {
            bytes.append(contentsOf: line)
            bytes.append(UInt8(ascii: "\n"))
        }
        add(request.clientAddress.utf8)
        add(head.path)
        add(head.query ?? [])
        for index in 0..<headers.count {
            let name = headers.name(at: index)
            guard !Self.varyingHeaders.contains(name) else { continue }
            add(name)
            add(headers.value(at: index))
        }
        let hash = SHA256.hash(bytes)
        self.key = ReuseKey(head, query: nil, variant: hash)
        self.digest = hash.withUnsafeBytes { $0.loadUnaligned(as: UInt64.self) }
    }
}
