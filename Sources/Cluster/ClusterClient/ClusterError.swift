import Catalog
import IORuntime
import PeerTransport
import Primitives
import Wire

/// An error from calling a group.
package enum ClusterError: Error, Equatable, Sendable {
    /// No leader answered before the deadline. A command with an identity was not applied and can
    /// be retried.
    case unavailable(String)
    /// The group has no disk space for the command, which was not applied. Retrying helps only
    /// after space has been freed.
    case diskFull(String)
    /// The tenant has waited for its turn in vain. A command was not applied.
    case overloaded(SharedResource)
    /// The command may or may not have been applied. Never report this as a failure.
    case outcomeUnknown(String)
    /// The response could not be decoded, or does not match the request.
    case malformed(String)
    /// The request is too large to send or to apply, or exceeds a `@Limit`. It had no effect.
    case exceedsLimit(String)

    static let deadlinePassed = ClusterError.unavailable("no answer before the deadline")

    /// Creates the error for a command that its group has refused.
    init(refusal: CommandRefusal) {
        let reason = "a command was refused: \(refusal)"
        if refusal == .auditQueueFull {
            self = .unavailable(reason)
        } else {
            self = refusal == .overBudget ? .exceedsLimit(reason) : .malformed(reason)
        }
    }

    /// Throws `.exceedsLimit` unless a message of this node can be decoded. Only decoders check
    /// limits, so this tells a client's oversized value from a peer's failure.
    static func checkLimits<Message: WireMessage>(of message: Message) throws(ClusterError) {
        do throws(FormatError) { _ = try Message(decoding: message.encoded) } catch {
            throw .exceedsLimit("\(error)")
        }
    }
}

extension ClusterError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .unavailable(let reason): "cluster unavailable: \(reason)"
        case .diskFull(let reason): reason
        case .overloaded(let resource): "too many \(resource.rawValue) are waiting"
        case .outcomeUnknown(let reason): "outcome unknown: \(reason)"
        case .malformed(let reason): "unexpected response: \(reason)"
        case .exceedsLimit(let reason): "the request exceeds a limit: \(reason)"
        }
    }
}

extension [GroupID] {
    /// The groups as messages name them, such as "group 1" or "groups 1,3".
    package var phrase: String {
        (self.count == 1 ? "group " : "groups ") + self.map(\.description).joined(separator: ",")
    }
}
