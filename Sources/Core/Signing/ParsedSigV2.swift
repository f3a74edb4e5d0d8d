public import Primitives

/// An unverified Signature Version 2 (Amazon S3 Developer Guide, "Signing and authenticating REST
/// requests"). SDKs still put it into URLs for Amazon's oldest regions, and old tools into headers.
///
/// Verification needs the secret key itself, so edges delegate it to a node that may use the
/// secret.
public struct ParsedSigV2: Equatable, Sendable {
    public let accessKey: String
    /// Whether the signature is in the URL.
    public let isPresigned: Bool
    /// When a URL expires, or when a header was signed.
    public let time: Timestamp
    /// The inputs to HMAC-SHA1 that clients derive from this request: at least one, at most four.
    public let stringsToSign: [String]
    public let signature: [UInt8]
    /// It never has signed chunks.
    public let payload: SigV4Payload

    /// The input that Amazon documents.
    public var stringToSign: String { self.stringsToSign[0] }

    /// The size of an HMAC-SHA1 signature.
    public static let signatureBytes = 20

    /// Parses a request's signature, or returns `nil` if it has none.
    ///
    /// - Parameter allowingHeader: Whether to look at the `Authorization` header too.
    /// - Throws: `SigV4Refusal` if the signature is malformed or the request is also signed another
    ///   way.
    public static func read(
        _ request: SignableRequest, allowingHeader: Bool = false
    ) throws(SigV4Refusal) -> ParsedSigV2? {
        if allowingHeader, let header = request.onlyBytes("authorization"),
            header.starts(with: Self.scheme)
        {
            return try Self.readHeader(header.dropFirst(Self.scheme.count), of: request)
        }
        if request.rawQuery.isEmpty { return nil }
        guard let query = QueryParameters(request.rawQuery) else { throw .malformedTarget }
        guard query.contains(Self.keyParameter) else { return nil }
        guard !request.contains("authorization"), !query.contains("X-Amz-Algorithm") else {
            throw .signedTwice
        }
        guard let accessKey = query.only(Self.keyParameter), !accessKey.isEmpty,
            let expires = query.only("Expires"), let text = query.only("Signature")
        else {
            throw .malformedQuery(
                "Query-string authentication requires the Signature, Expires and AWSAccessKeyId "
                    + "parameters, each once.")
        }
        guard let seconds = Int64(expires), seconds >= 0, seconds <= Self.latestExpirySeconds else {
            throw .malformedQuery("Expires must be a time in seconds since 1970")
        }
        guard let signature = Base64.decode(text), signature.count == Self.signatureBytes else {
            throw .malformedQuery("Signature must be 20 bytes in Base64")
        }
        return ParsedSigV2(
            accessKey: accessKey, isPresigned: true, time: Timestamp(milliseconds: seconds * 1_000),
            stringsToSign: try Self.texts(of: request, query, dates: [expires]),
            signature: signature, payload: .unsigned)
    }

    /// Returns a refusal if the URL has expired, or the header's date is over 15 minutes off.
    public func timeRefusal(now: Timestamp) -> SigV4Refusal? {
        if self.isPresigned {
            return now <= self.time ? nil : .expired(at: self.time, serverTime: now)
        }
        let skew: Duration = max(now, self.time) - min(now, self.time)
        guard skew > ParsedSigV4.allowedSkew else { return nil }
        return .clockSkewed(requestTime: self.time, serverTime: now)
    }

    private static func readHeader(
        _ credential: ArraySlice<UInt8>, of request: SignableRequest
    ) throws(SigV4Refusal) -> ParsedSigV2 {
        guard let query = QueryParameters(request.rawQuery) else { throw .malformedTarget }
        guard !query.contains(Self.keyParameter), !query.contains("X-Amz-Algorithm") else {
            throw .signedTwice
        }
        guard let colon = credential.lastIndex(of: UInt8(ascii: ":")),
            colon > credential.startIndex,
            let signature = Base64.decode(String(repairing: credential[(colon + 1)...])),
            signature.count == Self.signatureBytes
        else { throw .malformedHeader("expecting \"AWS <KEY>:<SIGNATURE>\".") }
        // Beside `x-amz-date`, `Date` may be unsigned, so it must not make an old request fresh.
        let hasAmazonDate = request.contains("x-amz-date")
        guard let time = Self.parseDate(request.only(hasAmazonDate ? "x-amz-date" : "date")) else {
            throw .missingDate
        }
        // Amazon leaves the line of `Date` empty then, but boto and s3cmd don't.
        var dates: [String] = hasAmazonDate ? [""] : []
        if let date = request.only("date"), Self.parseDate(date) != nil { dates.append(date) }
        return ParsedSigV2(
            accessKey: String(repairing: credential[..<colon]), isPresigned: false, time: time,
            stringsToSign: try Self.texts(of: request, query, dates: dates), signature: signature,
            payload: try Self.readPayload(of: request))
    }

    private static func parseDate(_ text: String?) -> Timestamp? {
        text.flatMap { SigV4Date.parseHTTP($0) ?? SigV4Date.parse($0) }
    }

    /// Refuses an `aws-chunked` body, whose framing would otherwise be stored as content.
    private static func readPayload(
        of request: SignableRequest
    ) throws(SigV4Refusal) -> SigV4Payload {
        let text = request.only(ParsedSigV4.payloadHeader) ?? SigV4Payload.unsigned.text
        guard !text.hasPrefix("STREAMING-"), !request.contains("x-amz-decoded-content-length")
        else { throw .notImplemented("aws-chunked with Signature Version 2") }
        return try SigV4Payload.read(text).get()
    }

    private static func texts(
        of request: SignableRequest, _ query: QueryParameters, dates: [String]
    ) throws(SigV4Refusal) -> [String] {
        guard !query.parameters.contains(where: Self.hidesParameter) else {
            throw .malformedQuery("A value that contains a subresource requires Version 4")
        }
        let path: [UInt8] = request.bucketPrefix + request.rawPath
        var paths = [String(repairing: path)]
        // boto requests `/bucket`, but signs `/bucket/`, which is the same resource.
        if path.count > 1, !path.dropFirst().contains(UInt8(ascii: "/")) {
            paths.append(String(repairing: path) + "/")
        }
        let md5 = Self.value("content-md5", of: request)
        let start = "\(request.method)\n\(md5)\n\(Self.value("content-type", of: request))\n"
        let (headers, end) = (Self.amazonHeaders(of: request), Self.subresources(of: query))
        return dates.flatMap { date -> [String] in
            paths.map { "\(start)\(date)\n\(headers)\($0)\(end)" }
        }
    }

    private static let scheme = Array("AWS ".utf8)
    private static let keyParameter = "AWSAccessKeyId"
    /// The end of the year 9999, after which times can't be formatted.
    private static let latestExpirySeconds: Int64 = 253_402_300_799

    /// Joins repeated headers, so that adding a second one breaks the signature.
    private static func value(_ name: String, of request: SignableRequest) -> String {
        request.values(of: name).map { String(repairing: $0) }.joined(separator: ",")
    }

    /// Returns the canonicalized `x-amz-` headers: sorted by name, one per line, with values
    /// joined.
    private static func amazonHeaders(of request: SignableRequest) -> String {
        let headers = request.headers.filter { $0.name.hasPrefix("x-amz-") }
        let byName = Dictionary(grouping: headers, by: \.name)
        return byName.sorted { $0.key < $1.key }.map { name, headers in
            let values = headers.map { String(repairing: $0.value) }
            return "\(name):\(values.joined(separator: ","))\n"
        }.joined()
    }

    /// The subresources and response overrides. Other query parameters are not signed.
    public static let signedParameters: Set<String> = [
        "accelerate", "acl", "analytics", "cors", "delete", "inventory", "lifecycle", "location",
        "logging", "metrics", "notification", "object-lock", "partNumber", "policy", "replication",
        "requestPayment", "response-cache-control", "response-content-disposition",
        "response-content-encoding", "response-content-language", "response-content-type",
        "response-expires", "restore", "select", "select-type", "storageClass", "tagging",
        "torrent", "uploadId", "uploads", "versionId", "versioning", "versions", "website",
    ]

    /// Values are signed unescaped, so `response-expires=0%26versionId=1` has the signature of a
    /// request for one version, but would read the current one.
    private static func hidesParameter(_ parameter: QueryParameters.Parameter) -> Bool {
        guard Self.signedParameters.contains(String(repairing: parameter.name)),
            let start = parameter.value.firstIndex(of: UInt8(ascii: "&"))
        else { return false }
        let pieces: [ArraySlice<UInt8>] = parameter.value[start...].split(
            separator: UInt8(ascii: "&"))
        return pieces.contains { piece in
            let name: ArraySlice<UInt8> = piece.prefix { $0 != UInt8(ascii: "=") }
            return Self.signedParameters.contains(String(repairing: name))
        }
    }

    private static func subresources(of query: QueryParameters) -> String {
        let signed = query.parameters.map {
            (
                name: String(repairing: $0.name),
                value: String(repairing: $0.value)
            )
        }.filter { self.signedParameters.contains($0.name) }
        let pieces = signed.sorted { $0.name < $1.name }.map {
            $0.value.isEmpty ? $0.name : "\($0.name)=\($0.value)"
        }
        return pieces.isEmpty ? "" : "?" + pieces.joined(separator: "&")
    }
}
