public import Primitives

/// Signs requests with Signature Version 4. This is the client-side counterpart of `ParsedSigV4`.
public struct SigV4Signer: Sendable {
    private let accessKey: String
    private let secret: String
    private let region: String
    private let primitives: any SigningPrimitives

    public init(
        accessKey: String, secret: String, region: String, primitives: any SigningPrimitives
    ) {
        self.accessKey = accessKey
        self.secret = secret
        self.region = region
        self.primitives = primitives
    }

    /// Adds the `x-amz-date`, `x-amz-content-sha256` and `Authorization` headers. All existing
    /// headers are signed, so they must not change afterwards, and they must include `host`.
    public func sign(_ request: inout SignableRequest, payload: SigV4Payload, at now: Timestamp) {
        invariant(request.only("host") != nil, "a signed request must have a Host header")
        let scope = SigV4Scope(day: SigV4Date.day(now), region: self.region)
        let date = SigV4Date.text(now)
        let own = ["x-amz-date", ParsedSigV4.payloadHeader, "authorization"]
        request.headers.removeAll { own.contains($0.name) }
        request.headers.append(.init("x-amz-date", date))
        request.headers.append(.init(ParsedSigV4.payloadHeader, payload.text))
        let names = Self.names(of: request)
        let signature = self.signature(
            of: request, names: names, payload: payload, date: date, scope: scope)
        request.headers.append(
            .init(
                "authorization",
                "\(SigV4Canonical.algorithm) Credential=\(self.accessKey)/\(scope), "
                    + "SignedHeaders=\(names.joined(separator: ";")), Signature=\(signature)"))
    }

    /// Adds the query parameters of a presigned URL, which is valid with exactly these headers for
    /// `expiresSeconds` (1...604,800).
    public func presign(
        _ request: inout SignableRequest, expiresSeconds: Int64, at now: Timestamp
    ) {
        invariant(
            (1...ParsedSigV4.expiresLimitSeconds).contains(expiresSeconds),
            "a presigned request is valid for at most a week")
        invariant(request.only("host") != nil, "a signed request must have a Host header")
        let scope = SigV4Scope(day: SigV4Date.day(now), region: self.region)
        let date = SigV4Date.text(now)
        let names = Self.names(of: request)
        request.append("X-Amz-Algorithm", SigV4Canonical.algorithm)
        request.append("X-Amz-Credential", "\(self.accessKey)/\(scope)")
        request.append("X-Amz-Date", date)
        request.append("X-Amz-Expires", "\(expiresSeconds)")
        request.append("X-Amz-SignedHeaders", names.joined(separator: ";"))
        let signature = self.signature(
            of: request, names: names, payload: .unsigned, date: date, scope: scope)
        request.append("X-Amz-Signature", signature)
    }

    private func signature(
        of request: SignableRequest, names: [String], payload: SigV4Payload, date: String,
        scope: SigV4Scope
    ) -> String {
        let canonical = SigV4Canonical.request(
            request, signedHeaders: names, payload: payload.text)
        guard let canonical else {
            brokenInvariant("the request target must be valid percent-encoding")
        }
        let stringToSign = SigV4Canonical.stringToSign(
            date: date, scope: scope, canonicalRequest: canonical, using: self.primitives)
        return SigV4SigningKey(secret: self.secret, scope: scope, using: self.primitives)
            .sign(stringToSign, using: self.primitives)
    }

    private static func names(of request: SignableRequest) -> [String] {
        var names: [String] = []
        for name in request.headers.map(\.name).sorted() where names.last != name {
            names.append(name)
        }
        return names
    }
}

extension SignableRequest {
    /// Adds a query parameter, encoding its value.
    public mutating func append(_ name: String, _ value: String) {
        if !self.rawQuery.isEmpty { self.rawQuery.append(UInt8(ascii: "&")) }
        self.rawQuery += PercentCoding.encode(name.utf8, keepingSlashes: false)
        self.rawQuery.append(UInt8(ascii: "="))
        self.rawQuery += PercentCoding.encode(value.utf8, keepingSlashes: false)
    }

    /// The request target in origin form, for use in a request line or after the host in a URL.
    public var target: String {
        let query = self.rawQuery.isEmpty ? [] : [UInt8(ascii: "?")] + self.rawQuery
        return String(repairing: self.rawPath + query)
    }
}
