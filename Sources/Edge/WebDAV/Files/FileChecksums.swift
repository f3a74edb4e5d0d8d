import Catalog
import HTTPSyntax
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

/// The checksums that a client declares in `Content-MD5` and `OC-Checksum`.
package struct ClientChecksums {
    package private(set) var sha1: [UInt8]?
    package private(set) var md5: [UInt8]?

    /// Sync clients retry the upload when they receive exactly this message.
    package static let mismatch = DAVProblem.malformed(
        "The computed checksum does not match the one received from the client.")

    /// Parses `Content-MD5` and `OC-Checksum`.
    ///
    /// - Throws: `DAVProblem` if either is malformed.
    package init(_ headers: Headers) throws {
        if let text = headers.nonEmptyText("content-md5") {
            guard let digest = Base64.decode(text), digest.count == 16 else {
                throw DAVProblem.malformed("Content-MD5 is not a valid MD5 digest")
            }
            self.md5 = digest
        }
        for sum in (headers.nonEmptyText("oc-checksum") ?? "").split(separator: " ") {
            let words = sum.split(separator: ":")
            guard words.count == 2 else {
                throw DAVProblem.malformed("OC-Checksum must have the form SHA1:HEX")
            }
            let digest = Hex.decode(String(words[1]))
            switch words[0].uppercased() {
            case "SHA1" where digest?.count == 20: self.sha1 = digest
            case "MD5" where digest?.count == 16: self.md5 = digest
            case "SHA1", "MD5": throw DAVProblem.malformed("OC-Checksum is malformed")
            // Other algorithms aren't verified. Chunks have their own checksums on the way to the
            // stores.
            default: break
            }
        }
    }
}
