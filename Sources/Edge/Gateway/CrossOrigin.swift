import Catalog
import HTTPSyntax
import ObjectAccess
import Primitives
import Signing

/// A cross-origin request or its preflight (Fetch Standard, "CORS protocol").
@Memberwise package struct CrossOriginRequest: Equatable, Sendable {
    package let origin: String
    package let method: String
    /// The lowercased names in `Access-Control-Request-Headers`. Only a preflight has them.
    package private(set) var headers: [String] = []

    /// Whether the page is served by the browser's own machine.
    package var isFromLocalhost: Bool {
        ["localhost", "127.0.0.1", "[::1]"].contains(PublicURL(self.origin)?.name ?? "")
    }

    /// Returns `nil` if the request has no `Origin`, or is a preflight that names no method, or
    /// more headers than a request may have.
    package init?(_ head: RequestHead) {
        guard let origin = head.headers.text("origin") else { return nil }
        guard head.method == .options else {
            self.init(origin: origin, method: head.method.description)
            return
        }
        guard let method = head.headers.text("access-control-request-method") else { return nil }
        let names = head.headers.joined("access-control-request-headers") ?? []
        // The response repeats them, and a cache node must be able to read that.
        guard names.count <= HeadLimits().headBytes / 4,
            names.count(where: { $0 == UInt8(ascii: ",") }) < HeadLimits().headerCount
        else { return nil }
        self.init(
            origin: origin, method: method,
            headers: names.split(separator: UInt8(ascii: ",")).map { name in
                String(repairing: name.filter { $0 != UInt8(ascii: " ") })
                    .lowercased()
            })
    }
}

extension [CrossOriginRule] {
    /// Returns the first rule that allows a request, or `nil` if one budget finds none.
    package func first(allowing request: CrossOriginRequest) -> CrossOriginRule? {
        var budget = MatchBudget()
        return self.first { $0.allows(request, &budget) }
    }
}

extension CrossOriginRule {
    /// What trying a pattern costs, besides its bytes.
    private static let patternSteps = 8

    /// Returns whether the rule allows the request's origin, method and headers.
    package func allows(_ request: CrossOriginRequest) -> Bool {
        [self].first(allowing: request) != nil
    }

    fileprivate func allows(_ request: CrossOriginRequest, _ budget: inout MatchBudget) -> Bool {
        self.methods.contains { $0.utf8.elementsEqual(request.method.utf8) }
            && self.origins.contains { Self.matches(request.origin, $0, &budget, by: ==) }
            && request.headers.allSatisfy { header in
                self.requestHeaders.contains { pattern in
                    Self.matches(header, pattern, &budget) {
                        // The request's names are in lower case already, so only the pattern is
                        // folded.
                        $0 == ((0x41...0x5a).contains($1) ? $1 | 0x20 : $1)
                    }
                }
            }
    }

    /// Returns whether `text` matches `pattern`, whose first `*` is a wildcard. Such a pattern
    /// needs no parsing, and one that is longer than the text isn't even read.
    private static func matches(
        _ text: String, _ pattern: String, _ budget: inout MatchBudget,
        by isEqual: (_ ofText: UInt8, _ ofPattern: UInt8) -> Bool
    ) -> Bool {
        let (text, pattern) = (text.utf8, pattern.utf8)
        // The length check also keeps the parts before and after the `*` from overlapping: without
        // it, `ab*ba` would match `aba`.
        guard budget.spend(Self.patternSteps), pattern.count <= text.count + 1,
            budget.spend(pattern.count)
        else { return false }
        guard let star = pattern.firstIndex(of: UInt8(ascii: "*")) else {
            return text.elementsEqual(pattern, by: isEqual)
        }
        let end = pattern[star...].dropFirst()
        return text.starts(with: pattern[..<star], by: isEqual)
            && text.suffix(end.count).elementsEqual(end, by: isEqual)
    }

    /// Adds the headers that let the origin read the response.
    package func addAllowHeaders(for request: CrossOriginRequest, to headers: inout HeaderBlock) {
        // A rule for every origin must not allow credentials. Repeating the origin with them would
        // let any site read responses as the browser's user.
        if self.origins.contains(where: { $0.utf8.elementsEqual("*".utf8) }) {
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

    /// Adds the headers to an error response, unless it has them. The router refuses some requests
    /// before their API has added them, and a page would take such a 429 or 503 for a network
    /// error.
    package func addMissingHeaders(for request: CrossOriginRequest, to exchange: APIExchange) {
        exchange.extendHeaders { headers in
            let name = ArraySlice("Access-Control-Allow-Origin".utf8)
            guard !headers.bytes[...].containsBytes(name) else { return }
            self.addAllowHeaders(for: request, to: &headers)
        }
    }

    package static let anyOrigin = CrossOriginRule(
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
    /// - Parameters:
    ///   - path: The part of the path that begins with the bucket name.
    ///   - requiresRule: Whether to refuse the request as its preflight would have been.
    /// - Returns: Whether a response was sent.
    /// - Throws: 400 for an incomplete preflight, or 403 if no rule allows it.
    package func apply(
        to exchange: APIExchange, bucketPath path: ArraySlice<UInt8>, requiresRule: Bool
    ) async throws -> Bool {
        let isPreflight = exchange.head.method == .options
        guard isPreflight || exchange.head.headers.contains("origin"),
            let bucket = Self.bucket(at: path)
        else { return false }
        guard let request = CrossOriginRequest(exchange.head) else {
            throw Refusal(
                .invalidRequest,
                "OPTIONS requires valid Origin and Access-Control-Request headers")
        }
        let rules = await self.buckets.crossOriginRules(of: bucket)
        guard let rule = rules.first(allowing: request) else {
            // Without a rule, the request is still served, but gets no CORS headers, so the browser
            // withholds the response. That doesn't stop a write, which relies on the preflight.
            guard isPreflight || requiresRule else { return false }
            throw Refusal.noCORSRule(
                rules.isEmpty
                    ? "CORSResponse: CORS is not enabled for this bucket"
                    : "CORSResponse: no rule of the bucket allows this origin, method and headers")
        }
        return await rule.apply(to: exchange, for: request)
    }
}
