import HTTPSyntax
import Primitives

/// The framing of a `multipart/byteranges` body (RFC 9110 §14.6): the text around the ranges, and
/// the total length.
package struct MultipartRanges: Equatable, Sendable {
    package struct Part: Equatable, Sendable {
        /// The pieces of `prefix`. They are joined late, so that all parts share a long type.
        let texts: [String]
        package let range: Range<UInt64>

        /// The delimiter, part headers and blank line that precede the range.
        package var prefix: [UInt8] { Array(self.texts.joined().utf8) }
    }

    package let parts: [Part]
    /// The closing delimiter.
    package let suffix: [UInt8]
    /// The `Content-Type` of the whole body.
    package let contentType: String

    /// - Parameters:
    ///   - ranges: Non-empty byte ranges.
    ///   - contentType: The type of the representation.
    ///   - boundary: Token characters. It may occur in the content, since `Content-Range` gives
    ///     each part's length.
    package init(
        _ ranges: [Range<UInt64>], of size: UInt64, contentType: String, boundary: String
    ) {
        self.parts = ranges.enumerated().map { position, range in
            let lead = position == 0 ? "" : "\r\n"
            let texts = [
                "\(lead)--\(boundary)\r\nContent-Type: ", contentType,
                "\r\nContent-Range: \(ContentRange.bytes(range, size: size))\r\n\r\n",
            ]
            return Part(texts: texts, range: range)
        }
        self.suffix = Array("\r\n--\(boundary)--\r\n".utf8)
        self.contentType = "multipart/byteranges; boundary=\(boundary)"
    }

    package var lengthBytes: UInt64 {
        self.parts.reduce(UInt64(self.suffix.count)) {
            $0 + UInt64($1.prefix.count) + UInt64($1.range.count)
        }
    }
}

/// The ranges in the body of a 200 or 206 response.
package enum OutgoingRanges: Equatable, Sendable {
    case one(Range<UInt64>)
    case several(MultipartRanges)

    package var lengthBytes: UInt64 {
        switch self {
        case .one(let range): UInt64(range.count)
        case .several(let ranges): ranges.lengthBytes
        }
    }
}
