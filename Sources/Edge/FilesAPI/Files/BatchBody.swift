import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// The body of a request to `/v1/batch`: either a JSON document, or a line of JSON followed by the
/// content of each `put`.
struct BatchBody {
    private static let documentLimitBytes = 4 << 20
    private static let contentLimitBytes = 8 << 20

    let document: Requests.Batch
    private let content: ArraySlice<UInt8>

    /// Reads the whole body, and only then parses it, since the parsed form is much larger.
    init(of request: FilesRequest) async throws {
        let type = request.exchange.head.headers.text("content-type")?.lowercased()
        guard type == "application/octet-stream" else {
            self.document = try await request.document(maxBytes: Self.documentLimitBytes)
            self.content = []
            return
        }
        let bytes = try await request.exchange.collectBody(
            limitBytes: Self.documentLimitBytes + 1 + Self.contentLimitBytes)
        let sums = try DeclaredChecksums(request.exchange.head.headers)
        try await ChecksummedBody(
            BytesSource(bytes), expected: sums, in: request.drives.environment
        ).verify()
        let line = bytes.prefix { $0 != UInt8(ascii: "\n") }
        self.content = bytes.dropFirst(line.count + 1)
        guard line.count <= Self.documentLimitBytes else {
            throw Refusal.tooLarge("batch's list", limitBytes: UInt64(Self.documentLimitBytes))
        }
        try await request.exchange.memory.reserve(forDocumentOf: line.count)
        self.document = try await request.drives.environment.process(Array(line)) {
            try FilesRequest.decode(FilesRequest.members(of: $0))
        }
    }

    /// Returns the rest of the body, which must consist of files with these sizes.
    func contents(ofSizes sizes: [Int]) throws -> [[UInt8]] {
        let total = sizes.reduce(0, +)
        guard total <= Self.contentLimitBytes else {
            throw Refusal.tooLarge("batch's content", limitBytes: UInt64(Self.contentLimitBytes))
        }
        guard total == self.content.count else {
            throw Refusal.invalid(
                "size", "The sizes don't add up to the number of bytes after the JSON line")
        }
        var rest = self.content
        return sizes.map { size in
            defer { rest = rest.dropFirst(size) }
            return Array(rest.prefix(size))
        }
    }
}
