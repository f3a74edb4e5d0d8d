import Primitives
import Wire

/// A condition that the current version must meet when the command is applied (RFC 9110 §13.1).
package enum ObjectPrecondition: Equatable, Sendable {
    case none
    /// `If-None-Match: *`
    case absent
    /// `If-Match: *`
    case present
    /// `If-Match: "…"`
    case matches(ObjectETag)
    /// `If-None-Match: "…"`: the object doesn't exist, or has a different ETag.
    case differs(ObjectETag)
}

extension ObjectPrecondition {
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
        switch self {
        case .none: nil
        case .absent: current == nil ? nil : .preconditionFailed
        case .present: current == nil ? .noSuchKey : nil
        case .matches(let tag):
            current.map { $0.etag == tag ? nil : .preconditionFailed } ?? .noSuchKey
        case .differs(let tag): current?.etag == tag ? .preconditionFailed : nil
        }
    }
}

/// The outcomes of a command with a precondition.
protocol ConditionalOutcome {
    static var preconditionFailed: Self { get }
    /// The precondition requires a current version, and there is none.
    static var noSuchKey: Self { get }
}

extension ObjectPrecondition: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .none: writer.write(UInt8(0))
        case .absent: writer.write(UInt8(1))
        case .present: writer.write(UInt8(2))
        case .matches(let tag): writer.write(tag: 3) { $0.write(tag) }
        case .differs(let tag): writer.write(tag: 4) { $0.write(tag) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 0: self = .none
        case 1: self = .absent
        case 2: self = .present
        case 3: self = .matches(try ObjectETag(from: &reader))
        case 4: self = .differs(try ObjectETag(from: &reader))
        default: throw .invalid(field: "precondition", offset: at)
        }
    }
}
