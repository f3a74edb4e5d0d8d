import Catalog
import Gateway
import HTTPSyntax
import Primitives
import Signing

/// The form fields that precede the file in a browser upload (Amazon S3 API Reference, "POST
/// Object").
package struct PostForm: Sendable {
    /// The fields in form order. Names are unique and in lower case.
    package private(set) var fields: [(name: String, value: String)] = []
    /// The name of the uploaded file, without its directory.
    package let fileName: String

    package init(_ fields: [(name: String, value: [UInt8])], fileName: String) throws {
        self.fileName = String(
            fileName.utf8.split(whereSeparator: { [0x2f, 0x5c].contains($0) }).last.map {
                Substring($0)
            } ?? "")
        for (name, value) in fields {
            guard let text = String(checking: value) else {
                throw S3Refusal(.invalidArgument, "The field \(name) must be \(OutsideText.rule)")
            }
            guard self[name] == nil else {
                throw S3Refusal(.invalidArgument, "The field \(name) appears more than once")
            }
            self.fields.append((name, text))
        }
    }

    package subscript(_ name: String) -> String? {
        self.fields.first { $0.name.hasSameBytes(as: name) }?.value
    }

    /// Returns the object's key, with `${filename}` substituted. Throws if it is missing or
    /// invalid.
    package func key() throws -> ObjectKey {
        guard let pattern = self["key"], !pattern.isEmpty else {
            throw S3Refusal(.invalidArgument, "Bucket POST must contain a field named 'key'.")
        }
        let maxBytes = CatalogLimits.objectKeyBytes.upperBound
        // Check before substituting. A key that repeats `${filename}` many times, with a long file
        // name, would otherwise expand to far more memory than the form takes.
        guard pattern.ranges(of: "${filename}").count * self.fileName.utf8.count <= maxBytes else {
            throw S3Refusal(.keyTooLong)
        }
        let name = pattern.replacing("${filename}", with: self.fileName)
        guard CatalogLimits.objectKeyBytes.contains(name.utf8.count) else {
            throw S3Refusal(.keyTooLong)
        }
        guard let key = ObjectKey(utf8: Array(name.utf8)) else { throw S3Refusal(.malformedTarget) }
        return key
    }

    /// Returns the fields to check against the policy, with the actual key and bucket.
    package func policyFields(key: ObjectKey, in bucket: BucketName) -> [(
        name: String, value: String
    )] {
        self.fields.filter { $0.name != "key" && $0.name != "bucket" }
            + [("key", String(repairing: key.utf8)), ("bucket", bucket.text)]
    }

    // MARK: Object attributes

    /// The fields that have the same meaning as the headers of a PUT.
    private static let headers: Set<String> = [
        "cache-control", "content-disposition", "content-encoding", "content-language",
        "content-md5", "content-type", "expires", "if-match", "if-none-match",
    ]
    /// The `x-amz-` fields that authenticate the policy and aren't stored.
    private static let proof: Set<String> = [
        "x-amz-algorithm", "x-amz-credential", "x-amz-date", "x-amz-signature",
        "x-amz-security-token",
    ]

    /// Converts the form to the head of an equivalent PUT, so that one parser handles both.
    package func putHead() throws -> RequestHead {
        var block = HeaderBlock()
        for (name, value) in self.fields {
            let isStored =
                Self.headers.contains(name)
                || name.hasPrefix("x-amz-") && !Self.proof.contains(name)
            guard isStored || name == "acl" else { continue }
            do { try block.add(name == "acl" ? "x-amz-acl" : name, value) } catch {
                throw S3Refusal(.invalidArgument, "The field \(name) is not a valid header value")
            }
        }
        let start = Array("POST / HTTP/1.1\r\nHost: form\r\nTransfer-Encoding: chunked\r\n".utf8)
        var parser = RequestParser()
        let outcome = (start + block.bytes + [0x0d, 0x0a]).withUnsafeBytes { parser.parse($0) }
        guard case .head(let head, _) = outcome else { throw S3Refusal(.malformedForm) }
        return head
    }

    // MARK: Response

    /// The response that the form requests for a successful upload.
    package enum Success: Equatable, Sendable {
        case noContent
        case ok
        /// Status 201 with an XML body.
        case created
        /// Status 303 to this URL, which includes the bucket, key and ETag.
        case redirect(String)
    }

    package func success(_ key: ObjectKey, in bucket: BucketName, etag: String) -> Success {
        let address = self["success_action_redirect"] ?? self["redirect"] ?? ""
        if address.hasBytePrefix("https://") || address.hasBytePrefix("http://") {
            func encoded(_ text: some Sequence<UInt8>) -> String {
                String(repairing: PercentCoding.encode(Array(text)))
            }
            let mark = address.utf8.contains(UInt8(ascii: "?")) ? "&" : "?"
            return .redirect(
                "\(address)\(mark)bucket=\(bucket)&key=\(encoded(key.utf8))"
                    + "&etag=\(encoded("\"\(etag)\"".utf8))")
        }
        switch self["success_action_status"] {
        case "200": return .ok
        case "201": return .created
        default: return .noContent
        }
    }
}
