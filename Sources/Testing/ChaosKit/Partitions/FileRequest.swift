import Linearizability
import Primitives

/// One attempt to read, write or delete a file at one edge.
@Memberwise package struct FileRequest: Sendable {
    package enum API: CaseIterable, Sendable {
        case s3
        case files
        case webDAV
    }

    /// How an attempt ended.
    package enum Result: Equatable, Sendable, CustomStringConvertible {
        /// The edge returned success, or 404 for a read or delete.
        case served(ObjectOperation.Outcome)
        /// The edge returned 503. A write may still take effect.
        case refused
        /// The edge returned any other status. A write may have taken effect.
        case unexpected(status: UInt16)
        /// The connection broke or timed out, or the edge returned 500 for a write that it had
        /// passed on. A write may still take effect.
        case unknown
        /// The connection was refused, so the request had no effect.
        case notSent

        package var description: String {
            switch self {
            case .served(.read(let value)): value.map { "body \($0)" } ?? "not found"
            case .served(let outcome): "\(outcome)"
            case .refused: "status 503"
            case .unexpected(let status): "status \(status)"
            case .unknown: "unknown outcome"
            case .notSent: "not sent"
            }
        }
    }

    package let edge: NodeID
    package let api: API
    package let drive: String
    package let name: String
    package let action: ObjectOperation.Action

    var path: String { "\(self.drive)/\(self.name)" }
}
