import APIDocuments
import Formats
import HTTPSyntax
import Primitives

/// A request to `/v1/batch`, which may carry the content of small files.
struct BatchRequest: Sendable {
    /// The maximum number of changes in a request. It is also the limit of `/v1/fetch`.
    static let maxChanges = 1_000
    /// The maximum total size of the files in a request.
    static let maxContentBytes = 8 << 20

    /// Further headers of the request.
    var headers: [(String, String)] = []
    var isAtomic = false
    private var changes: [(document: Requests.Change, content: [UInt8])] = []

    /// - Parameter content: The file, if the change is a `put`.
    mutating func add(_ change: Requests.Change, content: [UInt8]? = nil) {
        var change = change
        change.size = content.map { UInt64($0.count) }
        self.changes.append((change, content ?? []))
    }

    /// Sends the request, and returns each change's `file`, which is `nil` for a deletion.
    ///
    /// - Parameter restoreGeneration: See `RemoteFolder.restoreGeneration`.
    func send(
        restoreGeneration: String? = nil, about subject: String, through edges: EdgeClient
    ) async throws(FileClientError) -> [Result<FileDocument?, EdgeRefusal>] {
        guard !self.changes.isEmpty else { return [] }
        var request = API.batch.request(about: subject)
        request.headers = [("content-type", "application/octet-stream")] + self.headers
        request.compressesBody = true
        request.acceptsCompression = true
        return try await edges.inBatches(self.changes, of: request, sizeBytes: \.content.count) {
            (changes, request) async throws(FileClientError) in
            var body = Requests.Batch(
                restoreGeneration: restoreGeneration, atomic: self.isAtomic ? true : nil,
                changes: changes.map(\.document)
            ).json.line
            body.reserveCapacity(changes.reduce(body.count) { $0 + $1.content.count })
            for change in changes { body += change.content }
            let response = try await edges.fetch(request, body: body)
            let results = try response.document(of: API.batch).results
            guard results.count == changes.count else {
                throw .malformedResponse(subject: subject)
            }
            return results.map { $0.result.map { $0.file } }
        }
    }
}
