internal import CHooks

/// A correct but rarely taken path, which the simulator forces at random, like FoundationDB's
/// BUGGIFY. The catalog has none, because a rollback must replay commands in the same way.
public enum RarePath: UInt32, CaseIterable, Sendable {
    case proposalOverloaded, readOverloaded, appendDropped, singleEntryAppend
    case shortElectionTimeout, leaderStepsDown
    case splitLogBatch, splitEnvelope, eagerTruncation
    case callOverloaded, bodyWaitsForCredit, leaderResponseLost
    case storeOverloaded, earlySegmentEnd, segmentFileEvicted
    case lateChunkWrite, cacheFillRefused, invalidationReset, subjectRefreshed

    /// Whether to take the path now. Always `false` outside the simulator.
    public var isForced: Bool { holdfast_hook_is_on(self.rawValue) }
}
