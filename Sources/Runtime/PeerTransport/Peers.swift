// PeerTransport carries RPCs and one-way messages between nodes, multiplexed over mutual TLS, with
// deadlines, cancellation and flow control. Start with `Peers` (the client interface) and
// `PeerResponder` (the server interface). `PeerConnections` implements the transport around two
// I/O-free state machines, `CallClient` and `CallServer`.

import Cryptography
import IORuntime
import Primitives

/// A request to another node. The transport does not interpret its kind or bytes.
@Memberwise public struct PeerRequest: Sendable, Equatable {
    public var kind: UInt16
    /// The encoded request, at most `PeerLimits.headLimitBytes`.
    public var head: [UInt8]
    /// Bulk data, sent as one sequence of bytes. The boundaries between pieces are not preserved.
    public var body: [[UInt8]] = []
    /// Whether the body is already encrypted, so that the transport only authenticates it. The
    /// receiver does not see this flag.
    public var isSealed: Bool = false
    /// Whether the caller authenticates the response's body, so that the transport need not if it
    /// is sealed. A body of one piece of up to `PeerLimits.largePartBytes` then arrives from
    /// another node as one uniquely referenced array. The receiver does not see this flag.
    public var verifiesResponse: Bool = false
    /// The received body, in place of `body`, if `PeerResponder.headroom` has asked for that.
    public var alignedBody: AlignedBody? = nil
    /// Is told whenever the call's deadline is postponed. The receiver does not see it.
    public var progress: CallProgress? = nil
}

/// The response to a `PeerRequest`.
@Memberwise public struct PeerResponse: Sendable, Equatable {
    public var head: [UInt8] = []
    /// Bulk data, which may be received in several pieces.
    public var body: [[UInt8]] = []
    /// Whether the body is already encrypted. See `PeerRequest.isSealed`.
    public var isSealed: Bool = false
}

/// A responder's result: a response or a refusal.
public enum PeerReply: Sendable, Equatable {
    case response(PeerResponse)
    /// The call was refused. The application defines the codes.
    case refused(code: UInt16, message: String)
}

/// The authenticated sender of a call or message.
@Memberwise public struct Caller: Sendable, Equatable {
    @Label("_") public let node: NodeID
    /// The roles in the node's certificate. They are empty if it states none, and for a node's
    /// calls to itself.
    public let roles: NodeRoles
}

/// Serves a node's incoming calls and messages, including those from itself.
public protocol PeerResponder: Sendable {
    /// Serves a call. It runs in its own task on the connection's loop, and is cancelled when the
    /// caller cancels or times out.
    func respond(to request: PeerRequest, from caller: Caller) async -> PeerReply

    /// Returns the bytes to leave free before a large request body, which then arrives as
    /// `alignedBody`, or `nil` to receive it in pieces. It is called under a lock, on any loop.
    func headroom(forKind kind: UInt16, head: [UInt8]) -> Int?

    /// Receives a one-way message, in order per connection. It must return quickly, because it
    /// blocks reading from that connection.
    func receive(_ message: [UInt8], kind: UInt16, from caller: Caller)

    /// Takes over the connection of a cache node, which speaks HTTP and can't make calls.
    func adopt(_ channel: any SecureChannel, of node: NodeID) async

    /// Takes over the connection of a client that asks for a certificate, and can't make calls.
    func enroll(_ applicant: Applicant, over channel: any SecureChannel) async
}

extension PeerResponder {
    public func headroom(forKind kind: UInt16, head: [UInt8]) -> Int? { nil }

    public func adopt(_ channel: any SecureChannel, of node: NodeID) async { channel.close() }

    public func enroll(_ applicant: Applicant, over channel: any SecureChannel) async {
        channel.close()
    }
}

/// The kinds of connections from a node to a peer, which keep small calls from queuing behind
/// large ones. The raw values are on the wire and must never change.
public enum Lane: UInt8, Sendable, CaseIterable, CustomStringConvertible {
    /// Small calls, Raft messages and heartbeats.
    case control = 1
    /// Requests and responses with large bodies.
    case bulk = 2

    public var description: String {
        switch self {
        case .control: "control"
        case .bulk: "bulk"
        }
    }
}

/// Sends calls and messages to any node of the cluster, including this one.
public protocol Peers: Sendable {
    /// Calls `node` and waits for its response.
    ///
    /// - Parameters:
    ///   - lane: Pass `.bulk` if the *response* will be large. A request body of
    ///     `PeerLimits.bulkSizeBytes` or more always uses the bulk lane.
    ///   - deadline: It is postponed while the call's body or response waits for a line that is
    ///     making progress, by at most `PeerLimits.maxTransferTime`.
    /// - Throws: `CallError` if the call is refused or gets no response. Check `mayHaveRun` before
    ///   retrying.
    func call(
        _ node: NodeID, _ request: PeerRequest, lane: Lane, deadline: Instant
    ) async throws(CallError) -> PeerResponse

    /// Sends a one-way message, best effort and without waiting.
    ///
    /// Messages to one node on one lane arrive in order or not at all. If the node is unreachable
    /// or its queue is full (`PeerLimits.messageQueueBytes`), the *newest* message is dropped. That
    /// keeps the queue free of gaps, which suits Raft's appends.
    func send(_ node: NodeID, kind: UInt16, _ message: [UInt8], lane: Lane)

    /// Sends a message on the control lane ahead of all queued messages, for heartbeats. Urgent
    /// messages are ordered only among themselves. One larger than `PeerLimits.partSizeBytes` is
    /// queued normally.
    func sendUrgent(_ node: NodeID, kind: UInt16, _ message: [UInt8])
}

extension Peers {
    /// Calls a peer on the control lane.
    ///
    /// - Throws: `CallError` if the call fails or the deadline passes.
    public func call(
        _ node: NodeID, _ request: PeerRequest, deadline: Instant
    ) async throws(CallError) -> PeerResponse {
        try await self.call(node, request, lane: .control, deadline: deadline)
    }

    public func send(_ node: NodeID, kind: UInt16, _ message: [UInt8]) {
        self.send(node, kind: kind, message, lane: .control)
    }
}

/// A change in the state of the connection to a node.
public enum PeerEvent: Sendable, Equatable {
    /// The node is reachable.
    case up(NodeID)
    /// The connection was lost and is being redialed.
    case lost(NodeID)
    /// The node's address refuses connections, so its process has exited. This allows failover
    /// without waiting for an election timeout.
    case gone(NodeID)
}

/// The reason that a call has no response.
public enum CallError: Error, Equatable, Sendable {
    /// The node's address is unknown or no connection could be established. The call has not run.
    case unreachable(NodeID)
    /// The deadline passed.
    case deadlineExceeded(mayHaveRun: Bool)
    /// The responder refused the call.
    case refused(code: UInt16, message: String)
    /// The connection was lost during the call.
    case connectionLost(mayHaveRun: Bool)
    /// The client or server has too many calls in flight. The call has not run.
    case overloaded
    /// The caller's task was cancelled.
    case cancelled(mayHaveRun: Bool)
    /// The client or server is shutting down. The call has not run.
    case shuttingDown
    /// The response could not be decoded.
    case malformed(FormatError)
    /// The request exceeds a size limit. The call has not run.
    case tooLarge(sizeBytes: Int, limitBytes: Int)
    /// The call has run, but its response exceeds a size limit.
    case responseTooLarge

    /// Whether a size limit was exceeded, which a retry would do again.
    public var isTooLarge: Bool {
        if case .tooLarge = self { true } else { self == .responseTooLarge }
    }

    /// False if the call has certainly not run, so that retrying it is always safe.
    public var mayHaveRun: Bool {
        switch self {
        case .unreachable, .overloaded, .shuttingDown, .tooLarge: false
        case .deadlineExceeded(let mayHaveRun), .connectionLost(let mayHaveRun),
            .cancelled(let mayHaveRun):
            mayHaveRun
        // The responder ran. Only the refusal's code says how far it got.
        case .refused, .malformed, .responseTooLarge: true
        }
    }
}

extension CallError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .unreachable(let node): "node \(node) is unreachable"
        case .deadlineExceeded: "timed out"
        case .refused(let code, let message):
            message.isEmpty ? "refused with code \(code)" : "refused: \(message)"
        case .connectionLost: "connection lost"
        case .overloaded: "too many calls in flight"
        case .cancelled: "cancelled"
        case .shuttingDown: "the node is shutting down"
        case .malformed(let error): "malformed response: \(error)"
        case .responseTooLarge: "response too large"
        case .tooLarge(let sizeBytes, let limitBytes):
            "request too large (\(sizeBytes) bytes; the limit is \(limitBytes))"
        }
    }
}
