import HTTPSyntax
import HTTPTransport
import Primitives

// Downloads that survive the failure of an edge by asking the next one for the rest.
//
// The danger is a file whose beginning is from one version and whose end is from another. So every
// request for a range carries `If-Match`, and its answer must begin at the requested offset. If the
// object has changed, `fill` starts over, and `read` throws, since its caller has already received
// the old bytes.
extension ObjectClient {
    /// Receives an object's bytes in order. Returns `false` to stop the read.
    typealias PieceSink = ([UInt8], _ offset: UInt64) async throws(FileClientError) -> Bool

    /// Reads a range of one version, holding one buffer in memory at a time. If an edge fails
    /// midway, the next one resumes. The bytes are not verified; see `ContentCheck`.
    func read(
        _ range: Range<UInt64>, of object: ObjectMetadata, into sink: PieceSink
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
            // An attempt that brought bytes is progress, or a large file on a bad network would run
            // out of attempts.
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
        else { throw .malformedResponse(subject: path.description) }
    }

    /// The minimum response limit, so that an error body fits even if the caller's limit is
    /// smaller.
    private static let refusalLimitBytes = 65_536

    /// Downloads an object into memory, or returns `nil` if the key doesn't exist.
    ///
    /// - Throws: `.responseTooLarge` if it exceeds `limit` bytes, or `.corrupted` after repeated
    ///   checksum mismatches.
    package func bytes(
        of object: RemotePath, limit: Int
    ) async throws(FileClientError) -> [UInt8]? {
        var request = EdgeRequest(.get, object)
        request.acceptedRefusals = [.notFound]
        var answers = 0
        while true {
            answers += 1
            let response = try await self.edges.fetch(
                request, limitBytes: max(limit, Self.refusalLimitBytes))
            if response.head.status == .notFound {
                let refusal = EdgeRefusal(status: .notFound, body: response.body)
                // A missing bucket is a 404 too, but must not look like one missing object.
                guard refusal.code == "NoSuchKey" else {
                    throw .refused(refusal, subject: object.description)
                }
                return nil
            }
            guard response.body.count <= limit else {
                throw .responseTooLarge(subject: object.description, limitBytes: limit)
            }
            let check = ContentCheck(declaredBy: response.head.headers).updated(
                with: response.body)
            guard let mismatch = check.mismatch else { return response.body }
            guard answers < TransferBounds.maxCorruptResponses else {
                throw .corrupted(
                    subject: object.description, expected: mismatch.expected,
                    received: mismatch.received)
            }
        }
    }

    /// The result of reading one response body.
    private enum Reading {
        case complete
        case cut(HTTPClientError)
        /// The object has changed since its first bytes were read.
        case outdated
    }

    /// Downloads an object into `partial` until it is complete and its checksum matches. If an edge
    /// fails midway, the next one resumes.
    func fill(
        _ partial: PartialDownload, from object: RemotePath
    ) async throws(FileClientError) {
        var attempts = self.edges.attempts()
        var corruptResponses = 0
        while true {
            let before = partial.offset
            let request = Self.request(for: object, resuming: partial)
            let response = try await self.edges.send(request, &attempts)
            switch try await self.read(response, into: partial) {
            case .complete:
                guard let mismatch = partial.mismatch else { return }
                corruptResponses += 1
                guard corruptResponses < TransferBounds.maxCorruptResponses else {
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
        for object: RemotePath, resuming partial: PartialDownload
    ) -> EdgeRequest {
        var request = EdgeRequest(.get, object)
        request.headers = [Self.checksumMode]
        // Without an ETag, the two halves could come from different versions.
        if partial.offset > 0, let etag = partial.etag {
            request.headers += [("range", "bytes=\(partial.offset)-"), ("if-match", etag)]
            request.acceptedRefusals = [.preconditionFailed, .rangeNotSatisfiable]
        }
        return request
    }

    private func read(
        _ response: StreamedResponse, into partial: PartialDownload
    ) async throws(FileClientError) -> Reading {
        let head = response.head
        switch head.status {
        // A 200 has the whole object, so whatever was received before is discarded.
        case .ok:
            partial.restart(
                etag: head.headers.text("etag"), check: ContentCheck(declaredBy: head.headers))
            partial.flags = ObjectMetadata.flags(head.headers)
        case .partialContent:
            guard let range = head.headers.first("content-range").flatMap(ContentRange.init),
                case .bytes(let bytes, _) = range, bytes.lowerBound == partial.offset
            else { return .outdated }
        default: return .outdated
        }
        var piece: [UInt8] = []
        while true {
            do {
                let limit = TransferBounds.pieceBytes - piece.count
                let bytes = try await response.read(upTo: min(limit, TransferBounds.readBytes))
                piece += bytes
                if !bytes.isEmpty, piece.count < TransferBounds.pieceBytes { continue }
            } catch {
                // Keep the bytes received so far. The next edge resumes after them.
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
