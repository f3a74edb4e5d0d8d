import Catalog
import Compression
import HTTPSyntax
import Primitives

/// Parses the ETags of files and folders.
package enum FileETag {
    /// Returns the change number in an ETag from `Item.etag`, or `nil` for any other ETag. The
    /// ETag of a compressed download names the same change.
    package static func change(_ tag: ETag) -> VersionID? {
        var words = tag.opaque.split(separator: "-")
        if words.count == 3, ContentCoding(rawValue: String(words[2])) != nil { words.removeLast() }
        guard !tag.isWeak, words.count == 2 else { return nil }
        return UInt128(words[1], radix: 16).map(VersionID.init)
    }
}
