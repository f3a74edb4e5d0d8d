import APIDocuments
import Formats
import HTTPSyntax
import HTTPTransport
import Primitives

/// A response from `/v1/fetch`. Once it has failed, reads return `nil`, and `finish` prepares the
/// next attempt.
final class FetchResponse {
    private static let maxLineBytes = 16 << 10

    private let edges: EdgeClient
    private let request: EdgeRequest
    private let response: StreamedResponse
    private var buffer: ArraySlice<UInt8> = []
    private var error: HTTPClientError?
    /// A temporary failure to read the next file.
    private var outage: EdgeRefusal?

    init(
        _ files: [Requests.Fetch.File], restoreGeneration: String?, about subject: String,
        through edges: EdgeClient,
        _ attempts: inout EdgeAttempts
    ) async throws(FileClientError) {
        let call = API.fetch(
            body: .init(restoreGeneration: restoreGeneration, files: files), about: subject)
        var request = call.request
        request.acceptsCompression = true
        request.isBatch = true
        self.response = try await edges.send(request, &attempts, bodyBytes: UInt64(call.body.count))
        {
            .bytes(call.body)
        }
        self.edges = edges
        self.request = request
    }

    /// Reads the next file into memory.
    func file(maxBytes: UInt64) async throws(FileClientError) -> Result<[UInt8], EdgeRefusal>? {
        guard let line = try await self.line() else { return nil }
        guard case .success(let file) = line else { return line.map { _ in [] } }
        guard file.length <= maxBytes else { throw self.malformed() }
        let length = Int(file.length)
        var content: [UInt8] = []
        content.reserveCapacity(length)
        while content.count < length {
            guard let bytes = await self.read(upTo: length - content.count) else { return nil }
            content += bytes
        }
        return .success(content)
    }

    /// Reads the line of the only file, and throws if the file is refused or has another length.
    func begin(expectingBytes length: Int) async throws(FileClientError) {
        switch try await self.line() {
        case nil: return
        case .success(let file): guard file.length == length else { throw self.malformed() }
        case .failure(let refusal) where refusal.status >= Status.internalError.rawValue:
            self.outage = refusal
        case .failure(let refusal): throw .refused(refusal, subject: self.request.subject)
        }
    }

    /// Returns between 1 and `limit` bytes.
    func read(upTo limit: Int) async -> ArraySlice<UInt8>? {
        guard await self.fill() else { return nil }
        let bytes = self.buffer.prefix(limit)
        self.buffer.removeFirst(bytes.count)
        return bytes
    }

    /// Releases the connection. If the response failed, waits for the next attempt or throws.
    func finish(_ attempts: inout EdgeAttempts) async throws(FileClientError) {
        if let error {
            self.close()
            return try await self.edges.prepareNext(&attempts, after: error, of: self.request)
        }
        if let outage, outage.isOverload {
            self.close()
            return try await self.edges.prepareNext(
                &attempts, after: .overloaded(retryAfter: nil), outage, of: self.request)
        }
        await self.response.drain()
        guard let outage else { return }
        try await self.edges.prepareNext(
            &attempts, after: .failed(status: outage.status), outage, of: self.request)
    }

    func close() { self.response.close() }

    private func line() async throws(FileClientError) -> Result<FetchedDocument, EdgeRefusal>? {
        var line: [UInt8] = []
        while await self.fill() {
            let part = self.buffer.prefix { $0 != UInt8(ascii: "\n") }
            line += part
            guard line.count <= Self.maxLineBytes else { throw self.malformed() }
            self.buffer.removeFirst(part.count)
            guard self.buffer.popFirst() != nil else { continue }
            guard let json = JSONValue(line), let entry = EntryResult<FetchedDocument>(json: json)
            else { throw self.malformed() }
            guard case .failure(let refusal) = entry.result, refusal.isOverload else {
                return entry.result
            }
            self.outage = refusal
        }
        return nil
    }

    private func fill() async -> Bool {
        guard self.error == nil, self.outage == nil else { return false }
        guard self.buffer.isEmpty else { return true }
        do throws(HTTPClientError) {
            self.buffer = try await self.response.read(upTo: TransferBounds.readBytes)[...]
            if self.buffer.isEmpty { throw .responseTruncated }
        } catch { self.error = error }
        return self.error == nil
    }

    private func malformed() -> FileClientError {
        self.close()
        return .malformedResponse(subject: self.request.subject)
    }
}
