import Primitives
import Wire

/// A condition that the current version must meet when the command is applied (RFC 9110 §13.1).
@Wire public enum ObjectPrecondition: WireMessage, Equatable {
    @Tag(0) case none
    /// `If-None-Match: *`
    @Tag(1) case absent
    /// `If-Match: *`
    @Tag(2) case present
    /// `If-Match: "…"`
    @Tag(3) case matches(ObjectETag)
    /// `If-None-Match: "…"`: the object doesn't exist, or has a different ETag.
    @Tag(4) case differs(ObjectETag)

    func holds(for current: ObjectHead?) -> Bool {
        switch self {
        case .none: true
        case .absent: current == nil
        case .present: current != nil
        case .matches(let tag): current?.etag == tag
        case .differs(let tag): current?.etag != tag
        }
    }

    /// Returns the refusal if the condition doesn't hold (RFC 9110 §13.1). As in S3, `If-Match` on
    /// a missing object yields 404.
    func refusal<Outcome: ConditionalOutcome>(for current: ObjectHead?) -> Outcome? {
        if self.holds(for: current) { return nil }
        return current == nil ? .noSuchKey : .preconditionFailed
    }
}

/// The outcomes of a command with a precondition.
protocol ConditionalOutcome {
    static var preconditionFailed: Self { get }
    /// The precondition requires a current version, and there is none.
    static var noSuchKey: Self { get }
}
