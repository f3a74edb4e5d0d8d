import Formats
import Primitives

/// The character encoding of a text file. All members are `nil` for binary content.
@Memberwise public struct EncodingDocument: APIDocument {
    public let name: String?
    public let source: String?
    /// See `TextEncoding.upperHalf`.
    public let upperHalf: String?
}

extension EncodingDocument {
    public init(of text: DecodedText?) {
        self.init(
            name: text?.encoding.name, source: text?.source.rawValue,
            upperHalf: text?.encoding.upperHalf)
    }
}
