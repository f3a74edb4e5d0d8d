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
        if head.etag.isMD5 { self.all.append("MD5:\(head.etag.text)") }
        // Desktop clients verify their downloads by this one too.
        if self.all.isEmpty, head.etag.isFromSHA256, let sha256 = head.sha256 {
            self.all.append("SHA256:\(Hex.encode(sha256))")
        }
    }

    var preferred: String? { self.all.first }
}
