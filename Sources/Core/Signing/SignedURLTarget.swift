internal import Primitives

/// A requested object path that is known to be unambiguous.
public struct SignedURLTarget: Equatable, Sendable {
    /// The decoded `bucket/key`.
    public let bytes: [UInt8]
    /// Whether a slash was percent-encoded, which a proxy might interpret differently.
    let hasEncodedSlash: Bool

    /// Parses the raw path after `/f/`. Returns `nil` if its percent-encoding is invalid, or if it
    /// contains a NUL, a backslash, or a `.` or `..` segment in any encoding.
    public init?(rawPath: ArraySlice<UInt8>) {
        guard let bytes = PercentCoding.decode(rawPath), !Self.isAmbiguous(bytes) else {
            return nil
        }
        let slash = UInt8(ascii: "/")
        self.bytes = bytes
        self.hasEncodedSlash =
            bytes.count(where: { $0 == slash }) != rawPath.count(where: { $0 == slash })
    }

    static func isAmbiguous(_ bytes: [UInt8]) -> Bool {
        if bytes.contains(0) || bytes.contains(UInt8(ascii: "\\")) { return true }
        let dot = UInt8(ascii: ".")
        return bytes.split(separator: UInt8(ascii: "/")).contains {
            $0 == [dot] || $0 == [dot, dot]
        }
    }

    func matches(_ path: SignedURLPath) -> Bool {
        switch path {
        case .exact(let name): return self.bytes == name
        case .prefix(let prefix): return !self.hasEncodedSlash && self.bytes.starts(with: prefix)
        }
    }
}
