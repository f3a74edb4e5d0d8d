import Primitives
import Wire

/// What the operator learns about one denial. It contains no secret.
@Wire package struct DenialRecord: WireMessage, Equatable {
    static let maxTextBytes = 128
    static let maxLongTextBytes = 1_000

    package var time: Timestamp
    /// The edge or cache node that has refused the request.
    package var node: NodeID
    /// The response's `x-amz-request-id`, or the `LeaseID.recordName` of a revoked lease.
    @Limit(DenialRecord.maxTextBytes) package let request: String
    @Limit(DenialRecord.maxTextBytes) package var client = "-"
    @Limit(DenialRecord.maxTextBytes) package var user = "-"
    @Limit(DenialRecord.maxTextBytes) package var method = "-"
    /// See `RequestHead.redactedPath`.
    @Limit(DenialRecord.maxLongTextBytes) package var path = "-"
    /// The response's status. A transfer that was cut has that of its beginning.
    package var status: UInt16 = 0
    @Limit(DenialRecord.maxLongTextBytes) package var rule: String
    /// The `request` of the edge's record that says why a cache node had to cut a transfer.
    @Limit(DenialRecord.maxTextBytes) package var cause: String?
}

/// An edge's answer to the operator, or a cache node's report to its edge.
@Wire package struct DenialList: WireMessage, Equatable {
    /// Keeps a list within `maxBytes`, and so within the head of a call between nodes.
    package static let maxCount = 50
    package static let maxBytes = 160 << 10

    @Label("_") @Limit(DenialList.maxCount) package let records: [DenialRecord]
}

extension LeaseID {
    /// The name under which an edge records why it has revoked the lease.
    package var recordName: String { "LEASE" + String(self.rawValue, radix: 16, uppercase: true) }
}
