import Catalog
import HTTPSyntax
import ObjectAccess
import Primitives

/// A request from a page of another origin, or a browser's question whether the page may send it
/// (Fetch standard, "CORS protocol").
package struct CrossOriginRequest: Equatable, Sendable {
    package let origin: String
    package let method: String
    /// Fields that the page's scripts want to send, in lower case. Only the browser's question has
    /// them.
    package let headers: [String]

    package init(origin: String, method: String, headers: [String] = []) {
        self.origin = origin
        self.method = method
        self.headers = headers
    }

    /// Nil if the request does not come from such a page, or names no method to ask for.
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
    package func allows(_ request: CrossOriginRequest) -> Bool {
        self.origins.contains { Self.matches(request.origin, $0) }
            && self.methods.contains(request.method)
            && request.headers.allSatisfy { field in
                self.requestHeaders.contains { Self.matches(field, $0.lowercased()) }
            }
    }

    /// Whether `text` matches `pattern`, whose first `*` matches any text.
    private static func matches(_ text: String, _ pattern: String) -> Bool {
        guard let star = pattern.utf8.firstIndex(of: UInt8(ascii: "*")) else {
            return text == pattern
        }
        let start = pattern.utf8[..<star]
        let end = pattern.utf8[star...].dropFirst()
        return text.utf8.count >= start.count + end.count && text.utf8.starts(with: start)
            && text.utf8.suffix(end.count).elementsEqual(end)
    }

    /// Adds the fields by which a browser lets the page read the response.
    package func addGrant(for request: CrossOriginRequest, to headers: inout HeaderBlock) {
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

    /// Answers a browser's question whether a page may send the request. To the response of any other request it adds
    /// the fields that the browser needs.
    ///
    /// - Returns: whether the request was answered.
    package func apply(
        to exchange: APIExchange, for request: CrossOriginRequest
    ) async -> Bool {
        guard exchange.head.method == .options else {
            exchange.extendHeaders { self.addGrant(for: request, to: &$0) }
            return false
        }
        var headers = exchange.makeHeaders()
        self.addPermit(for: request, to: &headers)
        await exchange.respond(.ok, headers)
        return true
    }

    /// Adds the fields by which a browser lets the page send its request.
    private func addPermit(for request: CrossOriginRequest, to headers: inout HeaderBlock) {
        self.addGrant(for: request, to: &headers)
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

/// Applies the CORS rules of buckets. They grant no access: a request still needs its signature or
/// link.
package struct CrossOriginGate: Sendable {
    private let buckets: Buckets

    package init(buckets: Buckets) { self.buckets = buckets }

    /// Answers a browser's question whether a page may send a request; nobody signs those. To the
    /// response of any other request it adds the fields that the browser needs.
    ///
    /// - Parameter path: the bucket's name, and what follows it.
    /// - Returns: whether the request was answered.
    package func answerQuestion(
        _ exchange: APIExchange, about path: ArraySlice<UInt8>
    ) async throws(Refusal) -> Bool {
        let isQuestion = exchange.head.method == .options
        guard isQuestion || exchange.head.headers.contains("origin"),
            let name = PercentCoding.decode(path.prefix { $0 != UInt8(ascii: "/") }),
            let bucket = String(validating: name, as: UTF8.self).flatMap(BucketName.init)
        else { return false }
        guard let request = CrossOriginRequest(exchange.head) else {
            throw Refusal(
                .invalidRequest,
                "OPTIONS needs the fields Origin and Access-Control-Request-Method")
        }
        let rules = await self.buckets.crossOriginRules(of: bucket)
        let rule = rules.first { $0.allows(request) }
        guard let rule else {
            guard isQuestion else { return false }
            throw Refusal(
                .forbiddenOrigin,
                rules.isEmpty
                    ? "CORSResponse: CORS is not enabled for this bucket"
                    : "CORSResponse: no rule of the bucket allows this origin, method and fields")
        }
        return await rule.apply(to: exchange, for: request)
    }
}
