import Catalog
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// The parsed headers of UploadPartCopy: the source, the conditions and the byte range.
package struct PartCopyRequest: Sendable {
    package let source: CopySource
    private let conditions: Conditions
    /// The first and last byte to copy, or `nil` for the whole object.
    private let bytes: ClosedRange<UInt64>?

    package init(_ headers: Headers) throws {
        self.source = try CopyRequest.source(headers)
        self.conditions = try CopyRequest.conditions(headers)
        guard let text = headers.text("x-amz-copy-source-range") else {
            self.bytes = nil
            return
        }
        guard let bytes = Self.bytes(text) else {
            throw S3Refusal(
                .invalidArgument,
                "The x-amz-copy-source-range value must be of the form bytes=first-last where "
                    + "first and last are the zero-based offsets of the first and last bytes to "
                    + "copy")
        }
        self.bytes = bytes
    }

    private static func bytes(_ text: String) -> ClosedRange<UInt64>? {
        guard text.hasPrefix("bytes=") else { return nil }
        let ends = text.dropFirst(6).split(
            separator: "-", maxSplits: 1, omittingEmptySubsequences: false)
        guard ends.count == 2, let first = Self.number(ends[0]), let last = Self.number(ends[1]),
            first <= last, last < .max
        else { return nil }
        return first...last
    }

    private static func number(_ text: Substring) -> UInt64? {
        guard text.utf8.first != UInt8(ascii: "+") else { return nil }
        return UInt64(text)
    }

    /// Returns the byte range to copy. Throws if a condition fails or the range is out of bounds.
    package func range(of head: ObjectHead) throws -> Range<UInt64> {
        try self.conditions.check(copyOf: head)
        guard let bytes = self.bytes else { return 0..<head.size }
        guard bytes.upperBound < head.size else {
            throw S3Refusal(
                .invalidArgument,
                "Range specified is not valid for source object of size: \(head.size)")
        }
        return Range(bytes)
    }
}
