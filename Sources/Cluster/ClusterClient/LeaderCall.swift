import IORuntime
import PeerTransport
import Primitives
import Wire

/// A request to a group's leader. `ClusterClient.callLeader` sends it and returns the typed answer.
package protocol LeaderCall: WireMessage, Equatable {
    associatedtype Answer: WireMessage, Equatable

    /// A `MetaCallKind`.
    static var kind: UInt16 { get }

    /// Returns whether an answer can belong to this request. If not, it counts as malformed.
    func matches(_ answer: Answer) -> Bool

    /// Answers the call from this node's own replica, without the transport.
    ///
    /// - Returns: `nil` if the call must be sent as to any other node, which is the default. A call
    ///   that may exceed a limit is sent too, so that it gets the same error everywhere.
    /// - Throws: `CallError` as such a call would.
    func answer(
        from replicas: any LocalReplicas, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<Answer>?

    /// Returns about the size of the encoding of an answer from `answer(from:by:)`.
    static func sizeBytes(of answer: Answer) -> Int
}

extension LeaderCall {
    package typealias Response = LeaderResponse<Answer>

    /// Content of this size fits into a call, with its other fields and its tenant.
    static var maxLocalBytes: Int { PeerLimits.headLimitBytes - (8 << 10) }

    /// Whether another node would accept the call, which may have a client's values.
    package var isWithinLimits: Bool { self.checkedSize.map { $0 <= Self.maxLocalBytes } ?? false }

    package func matches(_ answer: Answer) -> Bool { true }

    package func answer(
        from replicas: any LocalReplicas, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<Answer>? { nil }

    package static func sizeBytes(of answer: Answer) -> Int { 0 }

    /// The call, followed by the current tenant unless that is the system.
    package var peerRequest: PeerRequest {
        let tenant = TenantContext.current.tenant
        var writer = ByteWriter()
        self.encode(into: &writer)
        for name in tenant == .system ? [] : tenant.path { writer.writeBytes(Array(name.utf8)) }
        return PeerRequest(kind: Self.kind, head: writer.bytes)
    }

    /// Decodes a `peerRequest`.
    package static func read(_ request: PeerRequest) throws(FormatError) -> (
        call: Self, tenant: Tenant
    ) {
        let maxDepth = 8
        var (reader, path) = (ByteReader(request.head), [String]())
        let call = try Self(from: &reader)
        while reader.offset < request.head.count, path.count < maxDepth {
            path.append(String(repairing: try reader.readBytes(field: "tenant")))
        }
        try reader.finish()
        return (call, Tenant(path: path))
    }
}

/// The response to any `LeaderCall`.
@Wire package enum LeaderResponse<Answer: WireMessage & Equatable>: WireMessage, Equatable {
    @Tag(1) case answer(Answer)
    @Tag(2) case refused(GroupRefusal)

    package func get() throws(GroupRefusal) -> Answer {
        switch self {
        case .answer(let answer): return answer
        case .refused(let refusal): throw refusal
        }
    }
}
