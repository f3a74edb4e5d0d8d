import Catalog
import HTTPSyntax
import ObjectAccess
import Primitives

/// A cross-origin request or its preflight (Fetch Standard, "CORS protocol").
@Memberwise package struct CrossOriginRequest: Equatable, Sendable {
    package let origin: String
    package let method: String
    /// The lowercased names in `Access-Control-Request-Headers`. Only a preflight has them.
    package private(set) var headers: [String] = []

    /// Returns `nil` if the request has no `Origin`, or is a preflight that names no method.
    package init?(_ head: RequestHead) {
        guard let origin = head.headers.text("origin") else { return nil }
        guard head.method == .options else {
            self.init(origin: origin, method: head.method.description)
            return
        }
        guard let method = head.headers.text("access-control-request-method") else { return nil }
        let names = head.headers.joined("access-control-request-headers") ?? []
        self.init(
            origin: origin, method: method,
            headers: names.split(separator: UInt8(ascii: ",")).map { name in
                String(decoding: name.filter { $0 != UInt8(ascii: " ") }, as: UTF8.self)
                    .lowercased()
            })
    }
}

extension CrossOriginRule {
    /// Returns whether the rule allows the request's origin, method and headers.
    package func allows(_ request: CrossOriginRequest) -> Bool {
        self.origins.contains { Self.matches(request.origin, $0) }
            && self.methods.contains(request.method)
            && request.headers.allSatisfy { header in
                self.requestHeaders.contains { Self.matches(header, $0.lowercased()) }
            }
    }

    /// Returns whether `text` matches `pattern`, whose first `*` is a wildcard.
    private static func matches(_ text: String, _ pattern: String) -> Bool {
        guard let star = pattern.utf8.firstIndex(of: UInt8(ascii: "*")) else {
            return text == pattern
        }
        let start = pattern.utf8[..<star]
        let end = pattern.utf8[star...].dropFirst()
        return text.utf8.count >= start.count + end.count && text.utf8.starts(with: start)
            && text.utf8.suffix(end.count).elementsEqual(end)
    }

    /// Adds the headers that let the origin read the response.
    package func addAllowHeaders(for request: CrossOriginRequest, to headers: inout HeaderBlock) {
        if self.origins.contains("*") {
            headers.addChecked("Access-Control-Allow-Origin", "*")
        } else {
            headers.addChecked("Access-Control-Allow-Origin", request.origin)
            headers.addChecked("Access-Control-Allow-Credentials", "true")
        }
        headers.addChecked("Access-Control-Allow-Methods", self.methods.joined(separator: ", "))
        if !self.exposedHeaders.isEmpty {
            headers.addChecked(
                "Access-Control-Expose-Headers", self.exposedHeaders.joined(separator: ", "))
        }
    }

    /// Responds to a preflight, or adds the CORS headers to the response of any other request.
    ///
    /// - Returns: Whether a response was sent.
    package func apply(to exchange: APIExchange, for request: CrossOriginRequest) async -> Bool {
        guard exchange.head.method == .options else {
            exchange.extendHeaders { self.addAllowHeaders(for: request, to: &$0) }
            return false
        }
        var headers = exchange.makeHeaders()
        self.addPreflightHeaders(for: request, to: &headers)
        await exchange.respond(.ok, headers)
        return true
    }

    private static let anyOrigin = CrossOriginRule(
        origins: ["*"], methods: ["GET", "HEAD"], requestHeaders: ["*"], exposedHeaders: ["*"],
        maxAgeSeconds: 3_600)

    /// Lets any web page read the response, since the URL is its only credential. The headers are
    /// sent even without `Origin`, because the response may be reused.
    ///
    /// - Returns: Whether the request was a preflight, and has been answered.
    package static func allowAnyOrigin(_ exchange: APIExchange) async -> Bool {
        let request = CrossOriginRequest(exchange.head)
        return await self.anyOrigin.apply(
            to: exchange, for: request ?? CrossOriginRequest(origin: "*", method: "GET"))
    }

    /// Adds the headers of a successful preflight response.
    private func addPreflightHeaders(for request: CrossOriginRequest, to headers: inout HeaderBlock)
    {
        self.addAllowHeaders(for: request, to: &headers)
        if !request.headers.isEmpty {
            headers.addChecked(
                "Access-Control-Allow-Headers", request.headers.joined(separator: ", "))
        }
        if let seconds = self.maxAgeSeconds {
            headers.add("Access-Control-Max-Age", number: seconds)
        }
        headers.addChecked("Vary", "Access-Control-Request-Headers, Access-Control-Request-Method")
    }
}

/// Applies the CORS rules of buckets. They grant no access: a request still needs a signature.
package struct CrossOriginGate: Sendable {
    private let buckets: Buckets

    package init(buckets: Buckets) { self.buckets = buckets }

    /// Returns the bucket whose name a path begins with.
    static func bucket(at path: ArraySlice<UInt8>) -> BucketName? {
        PercentCoding.decodeText(path.prefix { $0 != UInt8(ascii: "/") }).flatMap(BucketName.init)
    }

    /// Responds to a preflight, which is never signed, or adds the CORS headers to the response of
    /// any other request.
    ///
    /// - Parameter path: The part of the path that begins with the bucket name.
    /// - Returns: Whether a response was sent.
    /// - Throws: 400 for an incomplete preflight, or 403 if no rule allows it.
    package func apply(
        to exchange: APIExchange, bucketPath path: ArraySlice<UInt8>
    ) async throws -> Bool {
        let isPreflight = exchange.head.method == .options
        guard isPreflight || exchange.head.headers.contains("origin"),
            let bucket = Self.bucket(at: path)
        else { return false }
        guard let request = CrossOriginRequest(exchange.head) else {
            throw Refusal(
                .invalidRequest,
                "OPTIONS requires the Origin and Access-Control-Request-Method headers")
        }
        let rules = await self.buckets.crossOriginRules(of: bucket)
        let rule = rules.first { $0.allows(request) }
        guard let rule else {
            guard isPreflight else { return false }
            throw Refusal(
                .forbiddenOrigin,
                rules.isEmpty
                    ? "CORSResponse: CORS is not enabled for this bucket"
                    : "CORSResponse: no rule of the bucket allows this origin, method and headers")
        }
        return await rule.apply(to: exchange, for: request)
    }
}
