internal import Primitives

/// The unverified signature of a browser form's POST policy (Amazon S3 API Reference,
/// "Authenticating requests in browser-based uploads using POST").
public struct ParsedSigV4Form: Equatable, Sendable {
    public let accessKey: String
    public let scope: SigV4Scope
    private let signature: [UInt8]

    /// Parses the signature from a form.
    ///
    /// - Parameter field: Returns the value of a form field, given its name in lower case.
    /// - Throws: `SigV4Refusal.malformedQuery` if a field is missing or invalid.
    public static func read(_ field: (String) -> String?) throws(SigV4Refusal) -> ParsedSigV4Form {
        guard let credential = field("x-amz-credential"), let date = field("x-amz-date"),
            let signatureText = field("x-amz-signature")
        else {
            throw .malformedQuery(
                "The form must contain the fields x-amz-credential, x-amz-date and x-amz-signature")
        }
        guard field("x-amz-algorithm") == SigV4Canonical.algorithm else {
            throw .malformedQuery("x-amz-algorithm only supports \"AWS4-HMAC-SHA256\"")
        }
        let (accessKey, scope) = try ParsedSigV4.credential(ArraySlice(credential.utf8)) {
            .malformedQuery("Error parsing the x-amz-credential field; \($0)")
        }
        guard SigV4Date.parse(date) != nil, date.hasPrefix(scope.day) else {
            throw .malformedQuery("x-amz-date must match the credential's date")
        }
        guard let signature = Hex.decode(signatureText), signature.count == 32 else {
            throw .malformedQuery("x-amz-signature must be 64 hexadecimal digits")
        }
        return ParsedSigV4Form(accessKey: accessKey, scope: scope, signature: signature)
    }

    /// Verifies the signature over `policy`, which must be the Base64 text as sent.
    public func isValid(
        for policy: String, key: SigV4SigningKey, using primitives: any SigningPrimitives
    ) -> Bool {
        let expected = primitives.hmacSHA256(Array(policy.utf8), key: key.bytes)
        return equalInConstantTime(expected, self.signature)
    }
}
