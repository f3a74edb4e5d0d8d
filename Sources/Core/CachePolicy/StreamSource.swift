import Primitives

/// Chooses the replica that an edge follows: the first choice, unless it was silent or lagged
/// recently, and then the others in order.
package struct StreamSource: Sendable {
    /// How long the edge follows another replica before it tries the first choice again.
    package static let turnedAwayTime: Duration = .seconds(5)

    private var replicas: [NodeID]
    private var place = 0
    private var turnedAway: Instant?

    /// - Parameter replicas: the first choice first; not empty.
    package init(_ replicas: [NodeID]) {
        invariant(!replicas.isEmpty, "there is a replica to follow")
        self.replicas = replicas
    }

    /// Sets the replicas that can be followed. The edge stays with its replica if possible, because
    /// another one may reset the stream.
    ///
    /// - Parameter replicas: as with `init`.
    package mutating func replicasChanged(to replicas: [NodeID], at now: Instant) {
        guard replicas != self.replicas else { return }
        invariant(!replicas.isEmpty, "there is a replica to follow")
        let followed = self.replicas[self.place]
        self.replicas = replicas
        self.place = replicas.firstIndex(of: followed) ?? 0
        self.turnedAway = self.place == 0 ? nil : self.turnedAway ?? now
    }

    /// The replica to ask now.
    package mutating func target(at now: Instant) -> NodeID {
        if let turnedAway, now - turnedAway >= Self.turnedAwayTime {
            self.place = 0
            self.turnedAway = nil
        }
        return self.replicas[self.place]
    }

    /// Chooses the next replica, because the last one did not answer or lags.
    package mutating func failed(at now: Instant) {
        self.place = (self.place + 1) % self.replicas.count
        self.turnedAway = self.place == 0 ? nil : now
    }
}
