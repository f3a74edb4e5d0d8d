import HTTPSyntax
import Primitives

/// The query parameters of a presigned URL that stand in for headers.
///
/// A client that presigns a URL moves the request's `x-amz-` headers into the query, where SigV4
/// covers them. In other requests nothing covers them, so they are ignored.
package enum SignedParameters {
    /// The parameters of the signature itself, and the user agent.
    private static let signatureParameters: Set<String> = [
        "x-amz-algorithm", "x-amz-content-sha256", "x-amz-credential", "x-amz-date",
        "x-amz-expires", "x-amz-security-token", "x-amz-signature", "x-amz-signedheaders",
        "x-amz-user-agent",
    ]

    package static func isSignatureParameter(_ name: String) -> Bool {
        self.signatureParameters.contains(name.lowercased())
    }

    /// Returns whether a parameter stands in for a header.
    package static func isHeader(_ name: String) -> Bool {
        let name = name.lowercased()
        return name.hasPrefix("x-amz-") && !self.signatureParameters.contains(name)
    }
}

extension RequestHead {
    /// Whether the request has no trace of an S3 signature. A broken one is never anonymous.
    package var isUnsigned: Bool {
        !self.headers.contains("authorization")
            && !QueryParameter.split(self.query ?? []).contains { parameter in
                let name = String(repairing: PercentCoding.decode(parameter.name) ?? [])
                return SignedParameters.isSignatureParameter(name) || name == "AWSAccessKeyId"
                    || name == "Signature"
            }
    }

    /// Returns the head of a presigned request with its `x-amz-` parameters added as headers.
    ///
    /// - Throws: 400 if a value is invalid or contradicts a header, or the head becomes too long.
    package func addingSignedParameters() throws -> RequestHead {
        var headers: [(name: [UInt8], value: [UInt8])] = []
        // A dictionary, because a client chooses how many parameters and headers there are.
        lazy var sent = Dictionary(
            (0..<self.headers.count).map { (self.headers.name(at: $0), self.headers.value(at: $0)) }
        ) { first, _ in first }
        for parameter in QueryParameter.split(self.query ?? []) {
            guard
                let name = PercentCoding.decode(parameter.name).map({
                    String(repairing: $0).lowercased()
                }), SignedParameters.isHeader(name)
            else { continue }
            guard let value = PercentCoding.decode(parameter.value ?? []),
                value.allSatisfy({ $0 >= 0x20 && $0 != 0x7f || $0 == 0x09 })
            else { throw Refusal(.invalidArgument, "\(name) is not a valid header value") }
            if let header = sent[ArraySlice(name.utf8)] {
                guard header.elementsEqual(value) else {
                    throw Refusal(
                        .invalidArgument, "\(name) differs between the URL and the headers")
                }
                continue
            }
            headers.append((Array(name.utf8), value))
        }
        if headers.isEmpty { return self }
        guard let head = self.adding(headers) else {
            throw Refusal(.invalidArgument, "The URL and the headers are too long together")
        }
        return head
    }
}
