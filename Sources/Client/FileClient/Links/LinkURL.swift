import Primitives
import Signing

/// A signed link, parsed from a full URL or from its path and query.
package struct LinkURL: Sendable {
    /// The path after `/f/`, still percent-encoded.
    package let rawPath: [UInt8]
    package let rawQuery: [UInt8]
    package let link: Link

    /// Why a URL is not a valid signed link.
    package enum Failure: Error, Equatable, CustomStringConvertible {
        case notALink
        /// The text looks like a link, but its parameters are invalid.
        case malformed

        package var description: String {
            switch self {
            case .notALink:
                "not a signed link: expected /f/BUCKET/KEY?hf-policy=…&hf-signature=…"
            case .malformed: "malformed link: it is incomplete or was modified"
            }
        }
    }

    /// Parses a signed link.
    ///
    /// - Throws: `Failure.notALink` unless it has a path below `/f/` and a query, or `.malformed`.
    package init(_ text: String) throws(Failure) {
        var rest = text.utf8[...]
        for scheme in ["http://", "https://"] where text.hasPrefix(scheme) {
            rest = rest.dropFirst(scheme.utf8.count).drop { $0 != .slash }
        }
        guard rest.starts(with: "/f/".utf8), let mark = rest.firstIndex(of: UInt8(ascii: "?"))
        else {
            throw .notALink
        }
        self.rawPath = Array(rest[..<mark].dropFirst("/f/".utf8.count))
        self.rawQuery = rest[rest.index(after: mark)...].prefix { $0 != UInt8(ascii: "#") }.map {
            $0
        }
        let read: Link?
        do throws(LinkRefusal) { read = try Link.read(rawQuery: self.rawQuery) } catch {
            throw .malformed
        }
        guard let link = read else { throw .notALink }
        self.link = link
    }

    /// The `BUCKET/KEY` that the link opens.
    package var target: String { String(decoding: self.link.policy.path.bytes, as: UTF8.self) }
}

/// An edge's verdict on a link.
package enum LinkValidity: Equatable, Sendable {
    case valid
    /// The link is invalid, for the given reason.
    case refused(String)
}
