import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// The body of a request to `/v1/batch`: either a JSON document, or a line of JSON followed by the
/// content of each `put`.
final class BatchBody {
    static let documentLimitBytes = 4 << 20
    static let contentLimitBytes = 8 << 20
    private static let maxDocumentValues = 1 << 17
    private static let readBytes = 256 << 10

    private let request: FilesRequest
    /// The body, or `nil` if it is only JSON.
    private let body: ExchangeBody?
    private var buffer: ArraySlice<UInt8> = []

    init(of request: FilesRequest) {
        self.request = request
        let type = request.exchange.head.headers.text("content-type")?.lowercased()
        self.body = type == "application/octet-stream" ? ExchangeBody(request.exchange) : nil
    }

    /// Reads the JSON document, which comes first.
    func document() async throws(Refusal) -> JSONBody {
        guard self.body != nil else {
            return try await self.request.document(limitBytes: Self.documentLimitBytes)
        }
        var line: [UInt8] = []
        while try await self.fill() {
            let part = self.buffer.prefix { $0 != UInt8(ascii: "\n") }
            line += part
            guard line.count <= Self.documentLimitBytes else { throw Refusal(.bodyTooLarge) }
            self.buffer.removeFirst(part.count)
            if self.buffer.popFirst() != nil { break }
        }
        guard let value = JSONValue(line, maxValues: Self.maxDocumentValues), value.names != nil
        else { throw .invalid("body", "The body must begin with a JSON object on one line") }
        return JSONBody(value)
    }

    /// Reads the rest of the body, which must consist of files with these sizes.
    func contents(ofSizes sizes: [Int]) async throws(Refusal) -> [[UInt8]] {
        guard sizes.reduce(0, +) <= Self.contentLimitBytes else { throw Refusal(.bodyTooLarge) }
        let mismatch = Refusal.invalid(
            "size", "The sizes don't add up to the number of bytes after the JSON line")
        var contents: [[UInt8]] = []
        for size in sizes {
            var content: [UInt8] = []
            content.reserveCapacity(size)
            while content.count < size {
                guard try await self.fill() else { throw mismatch }
                let part = self.buffer.prefix(size - content.count)
                content += part
                self.buffer.removeFirst(part.count)
            }
            contents.append(content)
        }
        guard try await !self.fill() else { throw mismatch }
        return contents
    }

    /// Reads more bytes if the buffer is empty. Returns `false` at the end of the body.
    private func fill() async throws(Refusal) -> Bool {
        if self.buffer.isEmpty, let body {
            do throws(BodyError) {
                self.buffer = try await body.next(upTo: Self.readBytes)[...]
            } catch {
                throw body.refusal ?? Refusal(of: error)
            }
        }
        return !self.buffer.isEmpty
    }
}
