import Formats
import HTTPSyntax
import HTTPTransport
import Primitives

extension RemoteFolder {
    /// The maximum number of ranges in a request.
    private static let maxRanges = 4_096

    /// Downloads versions of files of at most `maxSmallFileBytes`, 1,000 per request. After a
    /// broken connection it continues with the first missing file.
    ///
    /// - Returns: Each file's content, which the caller should verify, or its refusal: 404 if the
    ///   version no longer exists or the file is in the trash.
    package func fetch(
        _ files: [(number: UInt64, version: String)]
    ) async throws(FileClientError) -> [Result<[UInt8], EdgeRefusal>] {
        var results: [Result<[UInt8], EdgeRefusal>] = []
        var attempts = self.client.edges.attempts()
        while results.count < files.count {
            let wanted = files[results.count...].prefix(BatchRequest.maxChanges)
            let response = try await FetchResponse(
                wanted.map { ["id": .text(self.id($0.number)), "version_id": .text($0.version)] },
                from: self, &attempts)
            for _ in wanted {
                guard let result = try await response.smallFile() else { break }
                results.append(result)
                attempts.progressed()
            }
            try await response.finish(&attempts)
        }
        return results
    }

    /// Streams byte ranges of a version, and resumes after a broken connection.
    ///
    /// - Parameters:
    ///   - ranges: Non-empty ranges within the file, in ascending order and without overlap.
    ///   - take: Receives the bytes in order with their offset in the file, never across two
    ///     ranges.
    /// - Throws: `.refused` if the version no longer exists, and whatever `take` throws.
    package func read(
        _ file: UInt64, version: String, ranges: [Range<UInt64>],
        _ take: (_ bytes: [UInt8], _ offset: UInt64) async throws(FileClientError) -> Void
    ) async throws(FileClientError) {
        var rest = ranges.filter { !$0.isEmpty }[...]
        var attempts = self.client.edges.attempts()
        while !rest.isEmpty {
            let wanted = Array(rest.prefix(Self.maxRanges))
            let pairs = wanted.map {
                JSONValue.array([.integer($0.lowerBound), .integer($0.count)])
            }
            let response = try await FetchResponse(
                [
                    [
                        "id": .text(self.id(file)), "version_id": .text(version),
                        "ranges": .array(pairs),
                    ]
                ],
                from: self, &attempts)
            defer { response.close() }
            var left = wanted.reduce(0) { $0 + $1.count }
            try await response.begin(expectingBytes: left)
            while left > 0, let range = rest.first,
                let bytes = await response.read(upTo: range.count)
            {
                try await take(Array(bytes), range.lowerBound)
                left -= bytes.count
                rest[rest.startIndex] = range.dropFirst(bytes.count)
                if bytes.count == range.count { rest.removeFirst() }
                attempts.progressed()
            }
            try await response.finish(&attempts)
        }
    }
}

/// A response from `/v1/fetch`. Once it has failed, reads return `nil`, and `finish` prepares the
/// next attempt.
private final class FetchResponse {
    private static let maxLineBytes = 16 << 10

    private let edges: EdgeClient
    private let request: EdgeRequest
    private let response: StreamedResponse
    private var buffer: ArraySlice<UInt8> = []
    private var error: HTTPClientError?
    /// A temporary failure to read the only file.
    private var outage: EdgeRefusal?

    init(
        _ files: [JSONValue], from folder: RemoteFolder, _ attempts: inout EdgeAttempts
    ) async throws(FileClientError) {
        var request = EdgeRequest(.post, filesAPI: ["fetch"], subject: folder.id(folder.number))
        request.headers = [("content-type", "application/json")]
        request.acceptsCompression = true
        let document: JSONValue = ["life": .text(folder.life), "files": .array(files)]
        let body = document.bytes
        do throws(FileClientError) {
            self.response = try await folder.client.edges.send(
                request, &attempts, bodyBytes: UInt64(body.count)
            ) { .bytes(body) }
        } catch .refused(let refusal, _) where refusal.status == Status.unauthorized.rawValue {
            throw .sessionExpired
        }
        self.edges = folder.client.edges
        self.request = request
    }

    /// Reads the next file into memory.
    func smallFile() async throws(FileClientError) -> Result<[UInt8], EdgeRefusal>? {
        guard let line = try await self.line() else { return nil }
        if let problem = line["problem"] { return .failure(EdgeRefusal(problem: problem)) }
        guard let length = line["length"]?.integer(as: Int.self),
            (0...RemoteFolder.maxSmallFileBytes).contains(length)
        else { throw self.malformed() }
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
        guard let line = try await self.line() else { return }
        guard let refusal = line["problem"].map({ EdgeRefusal(problem: $0) }) else {
            guard line["length"]?.integer(as: Int.self) == length else { throw self.malformed() }
            return
        }
        guard refusal.status >= Status.internalError.rawValue else {
            throw .refused(refusal, subject: self.request.subject)
        }
        self.outage = refusal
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
        await EdgeClient.drain(self.response)
        guard let outage else { return }
        try await self.edges.prepareNext(
            &attempts, after: .failed(status: outage.status), outage, of: self.request)
    }

    func close() { self.response.close() }

    private func line() async throws(FileClientError) -> JSONValue? {
        var line: [UInt8] = []
        while await self.fill() {
            let part = self.buffer.prefix { $0 != UInt8(ascii: "\n") }
            line += part
            guard line.count <= Self.maxLineBytes else { throw self.malformed() }
            self.buffer.removeFirst(part.count)
            guard self.buffer.popFirst() != nil else { continue }
            guard let value = JSONValue(line) else { throw self.malformed() }
            return value
        }
        return nil
    }

    private func fill() async -> Bool {
        guard self.error == nil, self.outage == nil else { return false }
        guard self.buffer.isEmpty else { return true }
        do throws(HTTPClientError) {
            self.buffer = try await self.response.read(upTo: TransferLimits.readBytes)[...]
            if self.buffer.isEmpty { throw .responseTruncated }
        } catch { self.error = error }
        return self.error == nil
    }

    private func malformed() -> FileClientError {
        self.close()
        return .malformedResponse(subject: self.request.subject)
    }
}
