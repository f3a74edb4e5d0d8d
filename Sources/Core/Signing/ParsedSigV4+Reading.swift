internal import Primitives

/// Parsing of the `Authorization` header and of presigned URLs.
///
/// This runs before authentication, so anybody controls the input, and nothing here verifies a
/// signature. A repeated header or parameter is never used: with two values, the signature could be
/// checked against one while the request is served by the other.
///
/// The functions work on arrays of bytes, which are several times faster to split than strings.
extension ParsedSigV4 {
    typealias Bytes = ArraySlice<UInt8>

    private static let headerPrefix = Array((SigV4Canonical.algorithm + " ").utf8)

    /// Parses `Authorization: AWS4-HMAC-SHA256 Credential=…, SignedHeaders=…, Signature=…`. The
    /// spaces after the commas are optional.
    static func readHeader(of request: SignableRequest) throws(SigV4Refusal) -> ParsedSigV4 {
        guard let text = request.only("authorization") else {
            throw .malformedHeader("it must appear once and be valid UTF-8.")
        }
        let bytes = Array(text.utf8)
        guard bytes.count <= Self.headerLimitBytes else {
            throw .malformedHeader("it is too long.")
        }
        guard bytes.starts(with: Self.headerPrefix) else {
            if text.hasPrefix("AWS ") {
                throw .notImplemented(
                    "Signature Version 2 in a header; use AWS4-HMAC-SHA256, or for the S3 API "
                        + "start the nodes with --signature-v2 on")
            }
            throw text.hasPrefix("AWS4-ECDSA")
                ? .notImplemented("this signature version; use AWS4-HMAC-SHA256")
                : .malformedHeader("expecting AWS4-HMAC-SHA256.")
        }
        let fields = try Self.fields(of: bytes[Self.headerPrefix.count...])
        let (date, time) = try Self.readDate(of: request)
        let (accessKey, scope) = try Self.credential(fields.credential) { .malformedHeader($0) }
        // The signing key is derived for the day in the scope. Without this check, a derived key
        // that has leaked could sign requests on any later day.
        guard date.hasPrefix(scope.day) else {
            throw .malformedHeader("the credential's date must match the request's.")
        }
        guard let signedHeaders = Self.readNames(fields.signedHeaders) else {
            throw .malformedHeader("SignedHeaders must be lower case, sorted, without repeats.")
        }
        guard let signature = Self.readSignature(fields.signature) else {
            throw .malformedHeader("Signature must be 64 hexadecimal digits.")
        }
        let payload = try Self.readPayload(of: request)
        return ParsedSigV4(
            accessKey: accessKey, scope: scope, payload: payload.meaning, date: date, time: time,
            expiresSeconds: nil, signedHeaders: signedHeaders, signature: signature,
            payloadText: payload.text,
            repeatedBytes: fields.signature.endIndex == bytes.endIndex ? bytes.dropLast(64) : nil)
    }

    /// Acts like `readHeader` if the header differs from an earlier one only in a well-formed
    /// signature, and otherwise returns `nil`.
    ///
    /// A client's headers differ only in their last 64 digits for a whole day, so this saves
    /// parsing the rest. The date and the payload hash are separate headers, and are always read.
    static func readRepeated(
        of request: SignableRequest, _ earlier: (Bytes) -> ParsedSigV4?
    ) throws(SigV4Refusal) -> ParsedSigV4? {
        guard let bytes = request.onlyBytes("authorization"),
            let known = earlier(bytes.dropLast(64)), known.repeatedBytes == bytes.dropLast(64),
            let signature = Self.readSignature(bytes.suffix(64))
        else { return nil }
        let (date, time) = try Self.readDate(of: request)
        guard date.hasPrefix(known.scope.day) else { return nil }
        let payload = try Self.readPayload(of: request)
        return ParsedSigV4(
            accessKey: known.accessKey, scope: known.scope, payload: payload.meaning, date: date,
            time: time, expiresSeconds: nil, signedHeaders: known.signedHeaders,
            signature: signature, payloadText: payload.text, repeatedBytes: known.repeatedBytes)
    }

    /// Parses the `X-Amz-…` parameters of a presigned URL.
    static func readQuery(
        _ query: QueryParameters, of request: SignableRequest
    ) throws(SigV4Refusal) -> ParsedSigV4 {
        guard let algorithm = query.only("X-Amz-Algorithm"),
            let credential = query.only("X-Amz-Credential"), let date = query.only("X-Amz-Date"),
            let expires = query.only("X-Amz-Expires"),
            let names = query.only("X-Amz-SignedHeaders"),
            let signatureText = query.only("X-Amz-Signature")
        else {
            throw .malformedQuery(
                "Query-string authentication version 4 requires the X-Amz-Algorithm, "
                    + "X-Amz-Credential, X-Amz-Signature, X-Amz-Date, X-Amz-SignedHeaders, and "
                    + "X-Amz-Expires parameters, each once.")
        }
        guard algorithm == SigV4Canonical.algorithm else {
            throw .malformedQuery("X-Amz-Algorithm only supports \"AWS4-HMAC-SHA256\"")
        }
        let (accessKey, scope) = try Self.credential(Bytes(credential.utf8)) {
            .malformedQuery("Error parsing the X-Amz-Credential parameter; \($0)")
        }
        guard let time = SigV4Date.parse(date), date.hasPrefix(scope.day) else {
            throw .malformedQuery(
                "X-Amz-Date must be in the ISO8601 Long Format \"yyyyMMdd'T'HHmmss'Z'\" and "
                    + "match the credential's date")
        }
        guard let signedHeaders = Self.readNames(Bytes(names.utf8)) else {
            throw .malformedQuery("X-Amz-SignedHeaders must be sorted, in lower case")
        }
        guard let signature = Self.readSignature(Bytes(signatureText.utf8)) else {
            throw .malformedQuery("X-Amz-Signature must be 64 hexadecimal digits")
        }
        let payload = try Self.readPayload(of: query, request, signedHeaders: signedHeaders)
        return ParsedSigV4(
            accessKey: accessKey, scope: scope, payload: payload.meaning, date: date, time: time,
            expiresSeconds: try Self.readExpires(expires), signedHeaders: signedHeaders,
            signature: signature, payloadText: payload.text)
    }

    private static func readExpires(_ text: String) throws(SigV4Refusal) -> Int64 {
        guard let seconds = Int64(text), text.utf8.first != UInt8(ascii: "+") else {
            throw .malformedQuery("X-Amz-Expires should be a number")
        }
        guard seconds >= 1 else {
            throw .malformedQuery("X-Amz-Expires must be positive")
        }
        guard seconds <= Self.expiresLimitSeconds else {
            throw .malformedQuery(
                "X-Amz-Expires must be less than a week (in seconds) that is 604800")
        }
        return seconds
    }

    private static func fields(
        of text: Bytes
    ) throws(SigV4Refusal) -> (credential: Bytes, signedHeaders: Bytes, signature: Bytes) {
        var (credential, names, signature): (Bytes?, Bytes?, Bytes?) = (nil, nil, nil)
        for field in Self.split(text, at: ",") {
            let trimmed = field.drop { $0 == UInt8(ascii: " ") }
            guard let equals = trimmed.firstIndex(of: UInt8(ascii: "=")) else {
                throw .malformedHeader("a component has no value.")
            }
            var value: Bytes? = trimmed[(equals + 1)...]
            switch Self.text(trimmed[..<equals]) {
            case "Credential": swap(&credential, &value)
            case "SignedHeaders": swap(&names, &value)
            case "Signature": swap(&signature, &value)
            default: throw .malformedHeader("it requires Credential, SignedHeaders and Signature.")
            }
            // After the swap, `value` holds what an earlier component of this name has set.
            guard value == nil else { throw .malformedHeader("a component is repeated.") }
        }
        guard let credential, let names, let signature else {
            throw .malformedHeader("it requires Credential, SignedHeaders and Signature.")
        }
        return (credential, names, signature)
    }

    private static func split(_ bytes: Bytes, at separator: Unicode.Scalar) -> [Bytes] {
        bytes.split(separator: UInt8(ascii: separator), omittingEmptySubsequences: false)
    }

    private static func text(_ bytes: Bytes) -> String { String(repairing: bytes) }

    /// Parses `ACCESSKEY/yyyymmdd/region/s3/aws4_request`.
    static func credential(
        _ text: Bytes, _ refusal: (String) -> SigV4Refusal
    ) throws(SigV4Refusal) -> (accessKey: String, scope: SigV4Scope) {
        let parts = Self.split(text, at: "/").map(Self.text)
        guard parts.count == 5, !parts[0].isEmpty, !parts[2].isEmpty else {
            throw refusal("expecting \"<KEY>/YYYYMMDD/REGION/s3/aws4_request\".")
        }
        guard parts[3] == "s3" else {
            throw refusal("incorrect service. This endpoint belongs to \"s3\".")
        }
        guard parts[4] == "aws4_request" else {
            throw refusal("incorrect terminal. It must be \"aws4_request\".")
        }
        guard SigV4Date.parse(parts[1] + "T000000Z") != nil else {
            throw refusal("incorrect date format. It must be \"yyyyMMdd\".")
        }
        return (parts[0], SigV4Scope(day: parts[1], region: parts[2]))
    }

    /// Parses the signed header names, which must be in lower case, sorted and unique.
    private static func readNames(_ text: Bytes) -> [String]? {
        let names = Self.split(text, at: ";")
        guard names.count <= Self.signedHeadersLimit, Self.isLowerCase(text),
            text.allSatisfy({ $0 > 0x20 && $0 < 0x7f }), names.first?.isEmpty == false,
            zip(names, names.dropFirst()).allSatisfy({ $0.lexicographicallyPrecedes($1) })
        else { return nil }
        return names.map(Self.text)
    }

    private static func isLowerCase(_ text: Bytes) -> Bool {
        !text.contains { $0 >= UInt8(ascii: "A") && $0 <= UInt8(ascii: "Z") }
    }

    private static func readSignature(_ text: Bytes) -> [UInt8]? {
        guard text.count == 64, Self.isLowerCase(text) else { return nil }
        return Hex.decode(Self.text(text))
    }

    /// Parses `x-amz-date`, or else `Date`. Returns its form in the string to sign, and the time.
    private static func readDate(
        of request: SignableRequest
    ) throws(SigV4Refusal) -> (String, Timestamp) {
        if let date = request.only("x-amz-date") {
            if let time = SigV4Date.parse(date) { return (date, time) }
            guard let time = SigV4Date.parseHTTP(date) else { throw .missingDate }
            return (SigV4Date.text(time), time)
        }
        guard let date = request.only("date"),
            let time = SigV4Date.parseHTTP(date) ?? SigV4Date.parse(date)
        else { throw .missingDate }
        return (SigV4Date.text(time), time)
    }

    /// Parses the payload hash header. Clients such as curl omit it from requests without a body,
    /// which implies the hash of the empty string.
    private static func readPayload(
        of request: SignableRequest
    ) throws(SigV4Refusal) -> (meaning: SigV4Payload, text: String) {
        if !request.contains(Self.payloadHeader) {
            guard ["GET", "HEAD", "DELETE"].contains(request.method) else {
                throw .missingPayloadHash
            }
            return (try SigV4Payload.read(SigV4Payload.emptyHash).get(), SigV4Payload.emptyHash)
        }
        guard let text = request.only(Self.payloadHeader) else { throw .invalidPayloadHash }
        return (try SigV4Payload.read(text).get(), text)
    }

    private static func readPayload(
        of query: QueryParameters, _ request: SignableRequest, signedHeaders: [String]
    ) throws(SigV4Refusal) -> (meaning: SigV4Payload, text: String) {
        var text: String?
        if query.contains("X-Amz-Content-Sha256") {
            guard let value = query.only("X-Amz-Content-Sha256") else { throw .invalidPayloadHash }
            text = value
        }
        // Whoever has the URL can add headers, so the header counts only if it is signed.
        if signedHeaders.contains(Self.payloadHeader) {
            guard let value = request.only(Self.payloadHeader) else { throw .invalidPayloadHash }
            text = value
        }
        guard let text else { return (.unsigned, SigV4Payload.unsigned.text) }
        return (try SigV4Payload.read(text).get(), text)
    }
}
