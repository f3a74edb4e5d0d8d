import HTTPSyntax
import HTTPTransport
import Primitives

// Downloads that survive the failure of an edge by asking the next one for the rest.
//
// The danger is a file whose beginning is from one version and whose end is from another. So every
// request for a range carries `If-Match`, and its answer must begin at the requested offset. If the
// object has changed, `read` throws, since its caller has already received the old bytes.
extension ObjectClient {
    /// Receives an object's bytes in order. Returns `false` to stop the read.
    typealias PieceSink = ([UInt8], _ offset: UInt64) async throws(FileClientError) -> Bool

    /// Reads a range of one version, holding one buffer in memory at a time. If an edge fails
    /// midway, the next one resumes. The bytes are not verified; see `ContentCheck`.
    ///
    /// - Parameter opened: A response whose body is the range, and the state of its request.
    func read(
        _ range: Range<UInt64>, of object: ObjectMetadata,
        from opened: (response: StreamedResponse, attempts: EdgeAttempts)? = nil,
        into sink: PieceSink
    ) async throws(FileClientError) {
        var (first, attempts) = (opened?.response, opened?.attempts ?? self.edges.attempts())
        var position = range.lowerBound
        while position < range.upperBound {
            // Without an ETag, the two halves could come from different versions.
            if object.etag.isEmpty, position > range.lowerBound {
                throw .changedWhileRead(object.path)
            }
            var request = EdgeRequest(
                .get, object.path, query: Self.query(of: object.version))
            request.headers = [
                ("range", "bytes=\(position)-\(range.upperBound - 1)"), ("if-match", object.etag),
            ]
            request.acceptedRefusals = [.preconditionFailed, .rangeNotSatisfiable, .notFound]
            let response: StreamedResponse
            if let first = first.take() {
                response = first
            } else {
                response = try await self.edges.send(request, &attempts)
                try Self.confirm(response.head, begins: position, object.path)
            }
            let before = position
            var failure: HTTPClientError?
            while position < range.upperBound {
                let bytes: [UInt8]
                do throws(HTTPClientError) {
                    let limit = min(range.upperBound - position, UInt64(TransferBounds.readBytes))
                    bytes = try await response.read(upTo: Int(limit))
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
            if check.mismatch == nil { return response.body }
            if answers == TransferBounds.maxCorruptResponses { try check.confirm(object) }
        }
    }
}
