import Primitives

/// The validators of an existing representation (RFC 9110 §8.8).
public struct Validators: Equatable, Sendable {
    public var etag: ETag
    public var lastModified: Timestamp

    /// Whether `If-Modified-Since` must equal `lastModified` to yield 304.
    fileprivate var needsExactDate = false

    public init(etag: ETag, lastModified: Timestamp) {
        self.etag = etag
        self.lastModified = lastModified
    }

    /// Creates validators for a file whose `Last-Modified` a client can set. New content may have
    /// the same or an earlier date, so conditions use the server's time, and only an exact match
    /// counts.
    ///
    /// - Parameter changed: The time at which the server last changed the file.
    public init(etag: ETag, changed: Timestamp) {
        self.init(etag: etag, lastModified: changed)
        self.needsExactDate = true
    }
}

/// The preconditions of a request (RFC 9110 §13).
public struct Conditions: Equatable, Sendable {
    public var match: ETagList?
    public var noneMatch: ETagList?
    public var modifiedSince: Timestamp?
    public var unmodifiedSince: Timestamp?
    public var rangeValidator: RangeValidator?

    /// The value of `If-Range` (RFC 9110 §13.1.5).
    public enum RangeValidator: Equatable, Sendable {
        case tag(ETag)
        /// A date or a malformed value. It never matches: two versions can have the same date, so a
        /// date is not a strong validator (RFC 9110 §8.8.2.2).
        case other
    }

    /// The result of evaluating the preconditions.
    public enum Verdict: Equatable, Sendable {
        case proceed
        /// Respond with 304.
        case notModified
        /// Respond with 412.
        case failed
    }

    public init() {}

    public var isEmpty: Bool {
        self.match == nil && self.noneMatch == nil && self.modifiedSince == nil
            && self.unmodifiedSince == nil && self.rangeValidator == nil
    }

    /// Parses the conditional headers.
    ///
    /// Returns `nil` if an ETag list is malformed. Respond with 400 then, because ignoring the
    /// condition could allow a write that it was meant to prevent. Malformed dates are ignored (RFC
    /// 9110 §13.1.3).
    public init?(_ headers: Headers) {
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

    /// Evaluates the preconditions in the order of RFC 9110 §13.2.2. `current` is `nil` if there is
    /// no representation.
    public func verdict(for method: Method, current: Validators?) -> Verdict {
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

    /// Returns whether to honor the `Range` header, which requires that any `If-Range` strongly
    /// matches the current ETag (RFC 9110 §13.1.5).
    public func honoursRange(current: Validators) -> Bool {
        switch self.rangeValidator {
        case nil: true
        case .tag(let tag): tag.matchesStrongly(current.etag)
        case .other: false
        }
    }
}
