import Primitives
import Signing

/// A signed URL, parsed from a full URL or from its path and query.
package struct ParsedSignedURL: Sendable {
    /// The path after `/f/`, still percent-encoded.
    package let rawPath: [UInt8]
    package let rawQuery: [UInt8]
    package let signedURL: SignedURL

    /// Why a URL is not a valid signed URL.
    package enum Failure: Error, Equatable, CustomStringConvertible {
        case notASignedURL
        /// The text looks like a signed URL, but its parameters are invalid.
        case malformed

        package var description: String {
            switch self {
            case .notASignedURL:
                "not a signed URL: expected /f/BUCKET/KEY?hf-policy=…&hf-signature=…"
            case .malformed: "malformed URL: it is incomplete or was modified"
            }
        }
    }

    /// Parses a signed URL.
    ///
    /// - Throws: `Failure.notASignedURL` unless it has a path below `/f/` and a query, or
    ///   `.malformed`.
    package init(_ text: String) throws(Failure) {
        var rest = text.utf8[...]
        for scheme in ["http://", "https://"] where text.hasPrefix(scheme) {
            rest = rest.dropFirst(scheme.utf8.count).drop { $0 != .slash }
        }
        guard rest.starts(with: "/f/".utf8), let mark = rest.firstIndex(of: UInt8(ascii: "?"))
        else {
            throw .notASignedURL
        }
        self.rawPath = Array(rest[..<mark].dropFirst("/f/".utf8.count))
        self.rawQuery = rest[rest.index(after: mark)...].prefix { $0 != UInt8(ascii: "#") }.map {
            $0
        }
        let read: SignedURL?
        do { read = try SignedURL.read(rawQuery: self.rawQuery) } catch { throw .malformed }
        guard let signedURL = read else { throw .notASignedURL }
        self.signedURL = signedURL
    }

    /// The `BUCKET/KEY` that the URL opens.
    package var target: String { String(repairing: self.signedURL.policy.path.bytes) }
}

/// An edge's verdict on a signed URL.
package enum SignedURLValidity: Equatable, Sendable {
    case valid
    /// The URL is invalid, for the given reason.
    case refused(String)
}
