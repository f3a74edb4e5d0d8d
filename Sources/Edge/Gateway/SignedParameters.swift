import HTTPSyntax
import Primitives

/// The parameters of a presigned URL that replace headers. A client that signs a URL puts the
/// `x-amz-` headers of the request into its query, where a signature of version 4 covers them. In
/// other requests nothing covers them, so they are ignored there.
package enum SignedParameters {
    /// The parameters of the signature itself, and the name of the client's program.
    private static let ofSignature: Set<String> = [
        "x-amz-algorithm", "x-amz-content-sha256", "x-amz-credential", "x-amz-date",
        "x-amz-expires", "x-amz-security-token", "x-amz-signature", "x-amz-signedheaders",
        "x-amz-user-agent",
    ]

    package static func isOfSignature(_ name: String) -> Bool {
        self.ofSignature.contains(name.lowercased())
    }

    /// Whether a parameter replaces a header.
    package static func isHeader(_ name: String) -> Bool {
        let name = name.lowercased()
        return name.hasPrefix("x-amz-") && !self.ofSignature.contains(name)
    }
}

extension RequestHead {
    /// The head of a presigned request, with these parameters as headers.
    package func addingSignedParameters() throws(Refusal) -> RequestHead {
        var headers: [(name: [UInt8], value: [UInt8])] = []
        for parameter in QueryParameter.split(self.query ?? []) {
            guard
                let name = PercentCoding.decode(parameter.name).map({
                    String(decoding: $0, as: UTF8.self).lowercased()
                }), SignedParameters.isHeader(name)
            else { continue }
            guard let value = PercentCoding.decode(parameter.value ?? []),
                value.allSatisfy({ $0 >= 0x20 && $0 != 0x7f || $0 == 0x09 })
            else { throw Refusal(.invalidArgument, "\(name) is no value of a header") }
            if let header = self.headers.first(named: name) {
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
