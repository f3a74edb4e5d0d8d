import Catalog
import HTTPSyntax
import Primitives

extension RequestHead {
    /// Runs of this many token characters may be secrets. The shortest real secret has 40.
    private static let minSecretBytes = 24

    /// The request's path in the only form that may be logged.
    ///
    /// It has no query, where signatures are, and every long run of token characters is replaced
    /// by `[redacted]`. That doesn't depend on the route, so it also covers the secrets of
    /// mistyped URLs and of endpoints that are added later.
    package var redactedPath: String { Self.redacting(self.path) }

    static func redacting(_ text: ArraySlice<UInt8>) -> String {
        var redacted: [UInt8] = []
        var rest = text
        while !rest.isEmpty {
            var token = rest.prefix(while: Self.isTokenCharacter)
            // A mail client may have wrapped a link, which leaves two short halves of its secret.
            if Self.beginsBearerToken(token) {
                let end = rest.dropFirst(BearerToken.textBytes).prefix(while: Self.isTokenCharacter)
                token = rest[..<end.endIndex]
            }
            redacted += token.count < Self.minSecretBytes ? token : Array("[redacted]".utf8)[...]
            redacted += rest.dropFirst(token.count).prefix(1)
            rest = rest.dropFirst(token.count + 1)
        }
        return String(repairing: redacted)
    }

    /// Returns whether a word begins like `hl_54a3_`.
    private static func beginsBearerToken(_ word: ArraySlice<UInt8>) -> Bool {
        let (start, separator) = (Array(word.prefix(8)), UInt8(ascii: "_"))
        return start.count == 8 && start[0] == UInt8(ascii: "h") && start[2] == separator
            && start[7] == separator
    }

    /// Returns whether a byte can occur in Base64url or hexadecimal text, even percent-encoded.
    private static func isTokenCharacter(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "0"..."9", "A"..."Z", "a"..."z", "-", "_", "%": true
        default: false
        }
    }
}

extension RequestHead {
    static let maxUserAgentBytes = 512

    /// The start of `User-Agent`. It is searched for many clients' names, several times a request.
    package var userAgentBytes: ArraySlice<UInt8>? {
        self.headers.first("user-agent")?.prefix(Self.maxUserAgentBytes)
    }

    package var userAgent: String? { self.userAgentBytes.map { String(repairing: $0) } }
}
