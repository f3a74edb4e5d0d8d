import Primitives

/// What identifies the state of a representation that exists.
package struct Validators: Equatable, Sendable {
    package var etag: ETag
    package var lastModified: Timestamp

    /// Whether `If-Modified-Since` must name `lastModified` exactly to get 304.
    fileprivate var needsExactDate = false

    package init(etag: ETag, lastModified: Timestamp) {
        self.etag = etag
        self.lastModified = lastModified
    }

    /// For a file whose `Last-Modified` a client can choose. New content may have the same or an
    /// earlier date, so conditions use the server's time, and a later date proves nothing.
    ///
    /// - Parameter changed: When the server last changed the file.
    package init(etag: ETag, changed: Timestamp) {
        self.init(etag: etag, lastModified: changed)
        self.needsExactDate = true
    }
}

/// The conditions that a request sets (RFC 9110 §13), and how they are judged.
package struct Conditions: Equatable, Sendable {
    package var match: ETagList?
    package var noneMatch: ETagList?
    package var modifiedSince: Timestamp?
    package var unmodifiedSince: Timestamp?
    package var rangeValidator: RangeValidator?

    /// The value of `If-Range` (RFC 9110 §13.1.5).
    package enum RangeValidator: Equatable, Sendable {
        case tag(ETag)
        /// A date, or malformed. It matches nothing: two versions can have the same date, so a date
        /// is no strong validator (RFC 9110 §8.8.2.2).
        case other
    }

    package enum Verdict: Equatable, Sendable {
        case proceed
        /// 304
        case notModified
        /// 412
        case failed
    }

    package init() {}

    package var isEmpty: Bool {
        self.match == nil && self.noneMatch == nil && self.modifiedSince == nil
            && self.unmodifiedSince == nil && self.rangeValidator == nil
    }

    /// Nil when a tag list is malformed: to be answered with 400, because ignoring a condition
    /// could let a write through that was to be prevented. Malformed dates are ignored, as
    /// RFC 9110 §13.1.3 asks.
    package init?(_ headers: Headers) {
        if let value = headers.joined("if-match") {
            guard let list = ETagList(value[...]) else { return nil }
            self.match = list
        }
        if let value = headers.joined("if-none-match") {
            guard let list = ETagList(value[...]) else { return nil }
            self.noneMatch = list
        }
        self.modifiedSince = headers.first("if-modified-since").flatMap(HTTPDate.parse)
        self.unmodifiedSince = headers.first("if-unmodified-since").flatMap(HTTPDate.parse)
        if let value = headers.first("if-range") {
            self.rangeValidator = ETag.parse(value).map { .tag($0) } ?? .other
        }
    }

    /// Judges in the order of RFC 9110 §13.2.2. `current` is nil when there is no representation.
    package func verdict(for method: Method, current: Validators?) -> Verdict {
        if let match = self.match {
            if !match.matchesStrongly(current?.etag) { return .failed }
        } else if let limit = self.unmodifiedSince, let current {
            if current.lastModified.seconds > limit.seconds { return .failed }
        }
        let reads = method == .get || method == .head
        if let noneMatch = self.noneMatch {
            if noneMatch.matchesWeakly(current?.etag) { return reads ? .notModified : .failed }
        } else if reads, let limit = self.modifiedSince, let current {
            let (time, limit) = (current.lastModified.seconds, limit.seconds)
            if current.needsExactDate ? time == limit : time <= limit { return .notModified }
        }
        return .proceed
    }

    /// Whether a `Range` field counts, or the whole representation is to be sent: `If-Range` must
    /// name the current state, strongly and exactly (RFC 9110 §13.1.5).
    package func honoursRange(current: Validators) -> Bool {
        switch self.rangeValidator {
        case nil: true
        case .tag(let tag): tag.matchesStrongly(current.etag)
        case .other: false
        }
    }
}
