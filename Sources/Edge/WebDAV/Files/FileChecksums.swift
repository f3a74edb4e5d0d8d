import Catalog
import ObjectAccess
import Primitives

/// A file's checksums in the format of `OC-Checksum`, such as `SHA1:a9993e36...`.
struct FileChecksums {
    private(set) var all: [String] = []

    init(_ head: ObjectHead) {
        if let sum = head.checksums.first(where: { $0.algorithm == .sha1 && $0.partCount == 0 }) {
            self.all.append("SHA1:\(Hex.encode(sum.value))")
        }
        // The ETag of a multipart upload is longer, and isn't the content's MD5.
        if head.etag.text.utf8.count == 32, Hex.decode(head.etag.text) != nil {
            self.all.append("MD5:\(head.etag.text)")
        }
    }

    var preferred: String? { self.all.first }
}
