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
    /// Whether the changes all take effect at once. They are then never divided.
    var isAtomic = false
    private var changes: [Entry] = []

    private typealias Entry = (document: Requests.Change, content: [UInt8])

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
        return try await edges.inBatches(
            self.changes, of: request, isAtomic: self.isAtomic, sizeBytes: \.content.count
        ) { (changes, request) async throws(FileClientError) in
            do throws(FileClientError) {
                return try await self.send(changes, request, restoreGeneration, through: edges)
            } catch .refused(let refusal, _)
                where refusal.isUnsupported && changes.contains(where: self.needsRelease04)
            {
                // Release 0.3.0 refuses the whole request for a field that it doesn't know.
                let others = changes.filter { !self.needsRelease04($0) }
                let sent = try await self.send(others, request, restoreGeneration, through: edges)
                var rest = sent[...]
                return changes.map {
                    self.needsRelease04($0) ? .failure(.unsupported) : rest.removeFirst()
                }
            }
        }
    }

    private func send(
        _ changes: [Entry], _ request: EdgeRequest, _ restoreGeneration: String?,
        through edges: EdgeClient
    ) async throws(FileClientError) -> [Result<FileDocument?, EdgeRefusal>] {
        guard !changes.isEmpty else { return [] }
        var body = Requests.Batch(
            restoreGeneration: restoreGeneration, atomic: self.isAtomic ? true : nil,
            changes: changes.map(\.document)
        ).json.line
        body.reserveCapacity(changes.reduce(body.count) { $0 + $1.content.count })
        for change in changes { body += change.content }
        let response = try await edges.fetch(request, body: body)
        let results = try response.document(of: API.batch).results
        guard results.count == changes.count else {
            throw .malformedResponse(subject: request.subject)
        }
        return results.map { entry in
            entry.result.map { $0.file }.mapError { $0.isUnsupported ? .unsupported : $0 }
        }
    }

    private func needsRelease04(_ change: Entry) -> Bool {
        let document = change.document
        return self.isAtomic || document.ifReaders != nil || document.ifUnshared != nil
            || document.ifMoveKeepsReaders != nil || document.newFolders != nil
    }
}

extension EdgeRefusal {
    /// Stands for every refusal that `isUnsupported`. Its status says that nothing was applied.
    static let unsupported = EdgeRefusal(
        status: Status.preconditionFailed.rawValue, code: "unsupported",
        message: "The server can't do this until its upgrade to 0.4.0 is confirmed")

    /// Whether the edge doesn't know a field, or the cluster's version doesn't allow it yet.
    var isUnsupported: Bool {
        self.status == Status.notImplemented.rawValue
            || self.status == Status.badRequest.rawValue
                && self.message.containsBytes(" is not a field of this request")
    }
}
