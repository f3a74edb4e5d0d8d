import HTTPSyntax
import HTTPTransport
import IORuntime

/// Why one attempt at one edge failed. It decides about the next attempt.
package enum EdgeFailure: Error, Equatable, Sendable {
    /// Nothing listens there, or there is no route.
    case unreachable
    /// The connection broke before the answer was complete.
    case broken
    case timedOut
    /// 503 or 429, perhaps with the time after which to retry.
    case overloaded(retryAfter: Duration?)
    /// Another 5xx, or 408: whether the edge acted on the request is unknown.
    case failed(status: UInt16)
    /// The bytes do not have the checksum that the edge stated.
    case corrupted
    /// The edge could not prove its identity. To retry does not help.
    case untrusted(reason: String)
}

/// The failure of an edge, with its reason.
package struct EdgeTrouble: Equatable, Sendable {
    package let edge: EdgeAddress
    package let failure: EdgeFailure
    package let reason: EdgeRefusal?

    package init(edge: EdgeAddress, failure: EdgeFailure, reason: EdgeRefusal?) {
        self.edge = edge
        self.failure = failure
        self.reason = reason
    }
}

extension EdgeFailure {
    /// Nil if the edge has accepted or refused the request.
    init?(_ head: ResponseHead) {
        switch head.status {
        case .unavailable, .tooManyRequests:
            let seconds = head.headers.text("retry-after").flatMap { UInt32($0) }
            self = .overloaded(retryAfter: seconds.map { .seconds(Int64($0)) })
        case .internalError, .badGateway, .gatewayTimeout, .requestTimeout:
            self = .failed(status: head.status.rawValue)
        default: return nil
        }
    }

    /// The failure that a fault of the transport means. Throws if another attempt cannot help.
    ///
    /// - Parameter subject: that of the request.
    init(
        _ error: HTTPClientError, at edge: EdgeAddress, subject: String
    ) throws(FileClientError) {
        switch error {
        case .connection(.refused), .connection(.unreachable): self = .unreachable
        case .connection(.insecure(let reason)): self = .untrusted(reason: reason)
        case .connection(.deadlineExceeded), .deadlineExceeded: self = .timedOut
        case .connection(.reset), .connection(.closed), .connection(.endedEarly),
            .connection(.addressInUse), .connection(.system), .responseTruncated,
            .tooManyWaiting:
            self = .broken
        case .responseRefused: throw .malformedAnswer(subject: subject)
        case .responseTooLarge(let limit):
            throw .answerTooLarge(subject: subject, limitBytes: limit)
        case .bodySourceFailed, .bodyLengthMismatch: throw .changedWhileSent(path: subject)
        case .noSecurity: throw .noSecurity(edge)
        }
    }
}
