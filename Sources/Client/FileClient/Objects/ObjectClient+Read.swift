import HTTPSyntax
import HTTPTransport
import Primitives

extension ObjectClient {
    /// Takes pieces of an object in their order. Returns false to end the read.
    typealias PieceSink = ([UInt8], _ offset: UInt64) async throws(FileClientError) -> Bool

    /// Reads a range of one version of an object, with one piece in memory at a time. If an edge
    /// fails in the middle, the next one continues where it stopped. Does not check the bytes; see
    /// `ContentCheck`.
    func read(
        _ range: Range<UInt64>, of object: ObjectFacts, into sink: PieceSink
    ) async throws(FileClientError) {
        var attempts = self.edges.attempts()
        var position = range.lowerBound
        while position < range.upperBound {
            var request = EdgeRequest(
                .get, object.path, query: Self.query(of: object.version))
            request.headers = [
                ("range", "bytes=\(position)-\(range.upperBound - 1)"), ("if-match", object.etag),
            ]
            request.acceptedRefusals = [.preconditionFailed, .rangeNotSatisfiable, .notFound]
            let response = try await self.edges.send(request, &attempts)
            try Self.confirm(response.head, begins: position, object.path)
            let before = position
            var failure: HTTPClientError?
            while position < range.upperBound {
                let bytes: [UInt8]
                do throws(HTTPClientError) {
                    bytes = try await response.read(upTo: TransferBounds.readBytes)
                    if bytes.isEmpty { throw .responseTruncated }
                } catch {
                    failure = error
                    break
                }
                guard try await sink(bytes, position) else { return response.close() }
                position += UInt64(bytes.count)
            }
            guard let failure else { continue }
            if position > before { attempts.progressed() }
            try await self.edges.prepareNext(&attempts, after: failure, of: request)
        }
    }

    private static func confirm(
        _ head: ResponseHead, begins position: UInt64, _ path: RemotePath
    ) throws(FileClientError) {
        guard head.status == .partialContent else { throw .changedWhileRead(path) }
        guard let range = head.headers.first("content-range").flatMap(ContentRange.init),
            case .bytes(let bytes, _) = range, bytes.lowerBound == position
        else { throw .malformedAnswer(subject: path.description) }
    }

    /// Passes an object's bytes to `write` as they arrive. Throws at the end if they do not have
    /// the object's checksum. Returns false if `write` did.
    package func stream(
        _ path: RemotePath, version: String? = nil, to write: ([UInt8]) async -> Bool
    ) async throws(FileClientError) -> Bool {
        guard let object = try await self.facts(path, version: version) else {
            if version != nil { throw .noSuchVersion(path) }
            throw try await self.isFolder(path) ? .isFolder(path) : .nothingThere(path)
        }
        var check = object.check
        var isTaken = true
        try await self.read(0..<object.sizeBytes, of: object) {
            (bytes, _) async throws(FileClientError) -> Bool in
            check = check.updated(with: bytes)
            isTaken = await write(bytes)
            return isTaken
        }
        guard isTaken else { return false }
        if let mismatch = check.mismatch {
            throw .corrupted(
                subject: path.description, expected: mismatch.expected, received: mismatch.received)
        }
        return true
    }

    /// For a response, so that the reason of a refusal fits even if the object's limit is smaller.
    private static let refusalLimitBytes = 65_536

    /// The whole object; nil if there is none with this key. Throws if it is longer than `limit`.
    package func bytes(
        of object: RemotePath, limit: Int
    ) async throws(FileClientError) -> [UInt8]? {
        var request = EdgeRequest(.get, object)
        request.acceptedRefusals = [.notFound]
        var answers = 0
        while true {
            answers += 1
            let answer = try await self.edges.fetch(
                request, limitBytes: max(limit, Self.refusalLimitBytes))
            if answer.head.status == .notFound {
                let refusal = EdgeRefusal(status: .notFound, body: answer.body)
                guard refusal.code == "NoSuchKey" else {
                    throw .refused(refusal, subject: object.description)
                }
                return nil
            }
            guard answer.body.count <= limit else {
                throw .answerTooLarge(subject: object.description, limitBytes: limit)
            }
            let check = ContentCheck(announcedBy: answer.head.headers).updated(with: answer.body)
            guard let mismatch = check.mismatch else { return answer.body }
            guard answers < TransferBounds.maxCorruptedAnswers else {
                throw .corrupted(
                    subject: object.description, expected: mismatch.expected,
                    received: mismatch.received)
            }
        }
    }

    /// The outcome of reading one response's body.
    private enum Reading {
        case complete
        case cut(HTTPClientError)
        /// The object is no longer the version whose first bytes were read.
        case outdated
    }

    /// Reads the object into `partial` until it has all bytes and the right checksum. If an edge
    /// fails in the middle, the next one continues where it stopped.
    func fill(
        _ partial: PartialDownload, from object: RemotePath
    ) async throws(FileClientError) {
        var attempts = self.edges.attempts()
        var corruptedAnswers = 0
        while true {
            let before = partial.offset
            let request = Self.request(for: object, goingOnWith: partial)
            let response = try await self.edges.send(request, &attempts)
            switch try await self.read(response, into: partial) {
            case .complete:
                guard let mismatch = partial.mismatch else { return }
                corruptedAnswers += 1
                guard corruptedAnswers < TransferBounds.maxCorruptedAnswers else {
                    throw .corrupted(
                        subject: object.description, expected: mismatch.expected,
                        received: mismatch.received)
                }
                partial.restart(etag: nil, check: .none)
                try await self.edges.prepareNext(&attempts, after: .corrupted, of: request)
            case .outdated:
                partial.restart(etag: nil, check: .none)
                try await self.edges.prepareNext(&attempts, after: .broken, of: request)
            case .cut(let error):
                if partial.offset > before { attempts.progressed() }
                try await self.edges.prepareNext(&attempts, after: error, of: request)
            }
        }
    }

    private static func request(
        for object: RemotePath, goingOnWith partial: PartialDownload
    ) -> EdgeRequest {
        var request = EdgeRequest(.get, object)
        request.headers = [Self.checksumMode]
        // Without a version, the two halves could belong to different versions.
        if partial.offset > 0, let etag = partial.etag {
            request.headers += [("range", "bytes=\(partial.offset)-"), ("if-match", etag)]
            request.acceptedRefusals = [.preconditionFailed, .rangeNotSatisfiable]
        }
        return request
    }

    private func read(
        _ response: HTTPClientResponse, into partial: PartialDownload
    ) async throws(FileClientError) -> Reading {
        let head = response.head
        switch head.status {
        case .ok:
            partial.restart(
                etag: head.headers.text("etag"), check: ContentCheck(announcedBy: head.headers))
            partial.isExecutable = ObjectFacts.isExecutable(head.headers)
        case .partialContent:
            guard let range = head.headers.first("content-range").flatMap(ContentRange.init),
                case .bytes(let bytes, _) = range, bytes.lowerBound == partial.offset
            else { return .outdated }
        default: return .outdated
        }
        var piece: [UInt8] = []
        while true {
            do throws(HTTPClientError) {
                let room = TransferBounds.pieceBytes - piece.count
                let bytes = try await response.read(upTo: min(room, TransferBounds.readBytes))
                piece += bytes
                if !bytes.isEmpty, piece.count < TransferBounds.pieceBytes { continue }
            } catch {
                // The bytes so far are kept, and the next edge continues after them.
                if !piece.isEmpty { try await partial.append(piece) }
                return .cut(error)
            }
            guard !piece.isEmpty else { return .complete }
            let isLast = piece.count < TransferBounds.pieceBytes
            try await partial.append(piece)
            if isLast { return .complete }
            piece.removeAll(keepingCapacity: true)
        }
    }
}
