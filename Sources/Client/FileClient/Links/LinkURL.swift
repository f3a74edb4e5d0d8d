import Primitives
import Signing

/// A link as a user received it: a URL, or its part after the edge's address.
package struct LinkURL: Sendable {
    /// The part after `/f/`, as the URL writes it.
    package let rawPath: [UInt8]
    package let rawQuery: [UInt8]
    package let link: Link

    package enum Failure: Error, Equatable, CustomStringConvertible {
        case notALink
        /// It has the form of a link, but no edge would have made it.
        case malformed

        package var description: String {
            switch self {
            case .notALink:
                "this is no link: one has /f/BUCKET/KEY?hf-policy=…&hf-signature=… in it"
            case .malformed: "the link is damaged: a part of it is missing or changed"
            }
        }
    }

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

    /// The name that the link opens, if it is text.
    package var target: String { String(decoding: self.link.policy.path.bytes, as: UTF8.self) }
}

/// Whether an edge says that a link is valid.
package enum LinkStanding: Equatable, Sendable {
    case holds
    /// The edge's reason.
    case refused(String)
}
