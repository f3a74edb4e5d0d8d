import Catalog
import HTTPSyntax
import Primitives

/// What a door makes of a `Range` field.
package enum RangeSupport: Sendable {
    /// Like Amazon S3: one range, for HEAD too. Several are answered with the whole object.
    case single
    /// Like RFC 9110 §14.2: for GET alone. Several are answered with as many parts.
    case several
}

/// How to answer a GET or HEAD, by its conditions and its range (RFC 9110 §13.2.2, §14.2).
package enum ReadPlan: Equatable, Sendable {
    case whole
    case partial(Range<UInt64>)
    /// Two or more, as `multipart/byteranges`.
    case several([Range<UInt64>])
    case notModified
    case preconditionFailed
    /// 416: the range begins after the object's end.
    case unsatisfiable

    /// Throws for a condition that cannot be read, since the client may depend on it. Ignores a
    /// field that is no range.
    ///
    /// - Parameters:
    ///   - part: the range of the part that the client names; nil: it names none.
    ///   - changed: See `ObjectResponse.changed`.
    package init(
        _ method: Method, _ headers: Headers, _ head: ObjectHead, ranges: RangeSupport = .single,
        part: Range<UInt64>? = nil, changed: Timestamp? = nil
    ) throws(Refusal) {
        guard let conditions = Conditions(headers) else {
            throw Refusal(.invalidArgument, "A conditional header is malformed")
        }
        // Most requests end here.
        if conditions.isEmpty, part == nil, !headers.contains("range") {
            self = .whole
            return
        }
        var current = try Validators(of: head)
        if let changed { current = Validators(etag: current.etag, changed: changed) }
        switch conditions.verdict(for: method, current: current) {
        case .notModified: self = .notModified
        case .failed: self = .preconditionFailed
        case .proceed:
            if let part {
                // `Content-Range` cannot name an empty part.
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
            switch range.answer(size: head.size) {
            case .whole: self = .whole
            case .partial(let bytes): self = .partial(bytes)
            case .several(let ranges): self = .several(ranges)
            case .unsatisfiable: self = .unsatisfiable
            }
        }
    }
}
