// Signing creates and verifies request signatures. The cryptography is injected by the caller. Each
// scheme has a type for a parsed but unverified signature: `ParsedSigV4` and `ParsedSigV2` for S3,
// `SignedURL` for Holdfast's Ed25519 signed URLs, and `ParsedCloudFrontSignature` for CloudFront's.
// Start with `ParsedSigV4`. `SigV4Signer` and `URLSigner` are the signing side.

public import Primitives

/// A parsed but unverified Signature Version 4.
///
/// The caller fetches the signing key for `accessKey` and `scope`, then calls `verdict`. The scope
/// may name any region.
public struct ParsedSigV4: Equatable, Sendable {
    public static let headerLimitBytes = 8_192
    public static let signedHeadersLimit = 1_024
    /// The maximum lifetime of a presigned URL: seven days.
    public static let expiresLimitSeconds: Int64 = 604_800
    /// The maximum clock skew of a client, in either direction.
    public static let allowedSkew: Duration = .seconds(900)

    public let accessKey: String
    public let scope: SigV4Scope
    public let payload: SigV4Payload
    /// The request time as it appears in the string to sign. Its day matches the scope's.
    public let date: String
    public let time: Timestamp
    /// The lifetime of a presigned URL, or `nil` for a signature in the header.
    public let expiresSeconds: Int64?
    let signedHeaders: [String]
    let signature: [UInt8]
    /// The payload hash as it appears in the canonical request.
    let payloadText: String
    /// The `Authorization` header without the signature's digits, or `nil` unless they come last.
    public internal(set) var repeatedBytes: ArraySlice<UInt8>?

    /// Parses a request's signature, or returns `nil` if the request is anonymous.
    ///
    /// - Parameter earlier: Returns a parsed signature that may have these `repeatedBytes`. A match
    ///   saves parsing them again. Whichever parsed signature it returns, the result is the same.
    /// - Throws: `SigV4Refusal` if the signature is malformed or omits a required header.
    public static func read(
        _ request: SignableRequest,
        earlier: (ArraySlice<UInt8>) -> ParsedSigV4? = { _ in nil }
    ) throws(SigV4Refusal) -> ParsedSigV4? {
        guard let query = QueryParameters(request.rawQuery) else { throw .malformedTarget }
        let isInHeader = request.contains("authorization")
        let isPresigned = query.contains("X-Amz-Algorithm") || query.contains("X-Amz-Signature")
        if isPresigned && isInHeader { throw .signedTwice }
        let parsed: ParsedSigV4
        if isPresigned {
            parsed = try Self.readQuery(query, of: request)
        } else if let repeated = try Self.readRepeated(of: request, earlier) {
            parsed = repeated
        } else if isInHeader {
            parsed = try Self.readHeader(of: request)
        } else {
            return nil
        }
        try parsed.checkSignedHeaders(of: request)
        return parsed
    }

    /// Verifies the time and the signature. `request` must be the one that the parsed signature was
    /// read from.
    public func verdict(
        on request: SignableRequest, key: SigV4SigningKey, now: Timestamp,
        using primitives: any SigningPrimitives
    ) -> SigV4Verdict {
        if let refusal = self.timeRefusal(now: now) { return .refused(refusal) }
        let canonicalRequest = SigV4Canonical.request(
            request, signedHeaders: self.signedHeaders, payload: self.payloadText)
        guard let canonicalRequest else { return .refused(.malformedTarget) }
        let stringToSign = SigV4Canonical.stringToSign(
            date: self.date, scope: self.scope, canonicalRequest: canonicalRequest,
            using: primitives)
        let expected = primitives.hmacSHA256(Array(stringToSign.utf8), key: key.bytes)
        guard equalInConstantTime(expected, self.signature) else {
            return .refused(
                .signatureMismatch(
                    canonicalRequest: String(repairing: canonicalRequest),
                    stringToSign: stringToSign))
        }
        return .accepted(
            SigV4Acceptance(
                accessKey: self.accessKey, scope: self.scope, payload: self.payload,
                isPresigned: self.expiresSeconds != nil, date: self.date,
                signature: Hex.encode(self.signature)))
    }

    private func timeRefusal(now: Timestamp) -> SigV4Refusal? {
        guard let expiresSeconds = self.expiresSeconds else {
            let isNear =
                now - self.time <= Self.allowedSkew
                && self.time - now <= Self.allowedSkew
            return isNear ? nil : .clockSkewed(requestTime: self.time, serverTime: now)
        }
        if self.time - now > Self.allowedSkew {
            return .notYetValid(from: self.time, serverTime: now)
        }
        let end = self.time + .seconds(expiresSeconds)
        return now <= end ? nil : .expired(at: end, serverTime: now)
    }

    /// Requires `Host` and all `x-amz-` headers to be signed. Otherwise anyone who sees the request
    /// could add one and change its effect.
    private func checkSignedHeaders(of request: SignableRequest) throws(SigV4Refusal) {
        guard self.signedHeaders.contains("host") else { throw .unsignedHeader("host") }
        for header in request.headers where header.name.hasPrefix("x-amz-") {
            // In a presigned request, an unsigned payload hash is ignored in favor of
            // UNSIGNED-PAYLOAD.
            let isIgnored =
                self.expiresSeconds != nil && header.name == ParsedSigV4.payloadHeader
            guard isIgnored || self.signs(header.name) else {
                throw .unsignedHeader(header.name)
            }
        }
    }

    /// Returns whether a header is signed, by binary search.
    private func signs(_ name: String) -> Bool {
        let index = self.signedHeaders.partitioningIndex { $0 >= name }
        return self.signedHeaders[index...].first == name
    }

    static let payloadHeader = "x-amz-content-sha256"
}
