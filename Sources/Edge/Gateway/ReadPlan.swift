import Catalog
import HTTPSyntax
import Primitives
import Wire

/// How an API interprets the `Range` header.
@Wire package enum RangeSupport: WireMessage {
    /// Like Amazon S3: one range, also for HEAD. A request for several gets the whole object.
    @Tag(0) case single
    /// Like RFC 9110 §14.2: only for GET. Several ranges get a multipart response.
    @Tag(1) case several
}

/// The response to a GET or HEAD, as determined by its conditions and ranges (RFC 9110 §13.2.2,
/// §14.2).
package enum ReadPlan: Equatable, Sendable {
    case whole
    case partial(Range<UInt64>)
    /// Two or more ranges, sent as `multipart/byteranges`.
    case several([Range<UInt64>])
    case notModified
    case preconditionFailed
    /// 416: the range begins after the end of the object.
    case unsatisfiable

    /// Evaluates a request's conditions and ranges. A malformed `Range` header is ignored.
    ///
    /// - Parameters:
    ///   - etag: The ETag to compare, or `nil` for the object's own.
    ///   - part: The range of the requested part, or `nil` if none was requested.
    ///   - changed: See `ObjectResponse.changed`.
    /// - Throws: 400 for a malformed condition, since the client may depend on it.
    package init(
        _ method: Method, _ headers: Headers, _ head: ObjectHead, etag: ObjectETag? = nil,
        ranges: RangeSupport = .single,
        part: Range<UInt64>? = nil, changed: Timestamp? = nil
    ) throws {
        guard let conditions = Conditions(headers) else {
            throw Refusal(.invalidArgument, "A conditional header is malformed")
        }
        // The fast path, for most requests.
        if conditions.isEmpty, part == nil, !headers.contains("range") {
            self = .whole
            return
        }
        var current = try Validators(of: head)
        if let etag = etag.flatMap({ ETag($0.text) }) { current.etag = etag }
        if let changed { current = Validators(etag: current.etag, changed: changed) }
        switch conditions.verdict(for: method, current: current) {
        case .notModified: self = .notModified
        case .failed: self = .preconditionFailed
        case .proceed:
            if let part {
                // `Content-Range` can't express an empty part.
                self = part.isEmpty ? .whole : .partial(part)
                return
            }
            guard let value = headers.first("range"), let range = RangeRequest(value),
                ranges == .single ? range.specifiers.count == 1 : method == .get,
                conditions.honoursRange(current: current)
            else {
                self = .whole
                return
            }
            switch range.resolve(size: head.size) {
            case .whole: self = .whole
            case .partial(let bytes): self = .partial(bytes)
            case .several(let ranges): self = .several(ranges)
            case .unsatisfiable: self = .unsatisfiable
            }
        }
    }
}
