import Primitives

/// Chooses the replica whose invalidation stream an edge follows: the preferred one, failing over
/// to the others in order if it is unresponsive or lags.
public struct StreamSource: Sendable {
    /// How long the edge follows another replica before retrying the preferred one.
    public static let failbackDelay: Duration = .seconds(5)

    private var replicas: [NodeID]
    private var index = 0
    private var failedOverAt: Instant?

    /// Creates a source. `replicas` must not be empty, and lists the preferred replica first.
    public init(_ replicas: [NodeID]) {
        invariant(!replicas.isEmpty, "there must be a replica to follow")
        self.replicas = replicas
    }

    /// Updates the replicas, given as in `init`. The edge stays with its current one if possible,
    /// because switching may reset the stream.
    public mutating func replicasChanged(to replicas: [NodeID], at now: Instant) {
        guard replicas != self.replicas else { return }
        invariant(!replicas.isEmpty, "there must be a replica to follow")
        let followed = self.replicas[self.index]
        self.replicas = replicas
        self.index = replicas.firstIndex(of: followed) ?? 0
        self.failedOverAt = self.index == 0 ? nil : self.failedOverAt ?? now
    }

    /// Returns the replica to follow now.
    public mutating func target(at now: Instant) -> NodeID {
        if let failedOverAt, now - failedOverAt >= Self.failbackDelay {
            self.index = 0
            self.failedOverAt = nil
        }
        return self.replicas[self.index]
    }

    /// Fails over to the next replica.
    public mutating func failed(at now: Instant) {
        self.index = (self.index + 1) % self.replicas.count
        self.failedOverAt = self.index == 0 ? nil : now
    }
}
