import Primitives

/// The bytes of bodies that have reached a peer, and that have arrived from it.
struct MovedBytes {
    var sent = 0
    var received = 0
}

/// Postpones the deadlines of calls that wait only for a slow network.
///
/// A call keeps its whole timeout while bodies move in its direction at `minBytesPerSecond` or
/// more. They needn't be its own: ten chunks that share a line each get a tenth of it, and some
/// wait for the memory that the others hold. A call that the peer has received and not answered
/// gains nothing, so a hung disk is noticed as soon on a busy line as on an idle one.
extension CallClient {
    /// The shortest time between two reports, each of which visits all calls to the peer.
    private static let reportInterval = Duration.milliseconds(50)

    /// Reports this lane's progress to all lanes to the peer, since they share the line.
    mutating func reportProgress(now: Instant, into effects: inout ClientEffects) {
        guard self.unreported.sent + self.unreported.received > 0,
            now - self.lastReport >= Self.reportInterval
        else { return }
        effects.report = exchange(&self.unreported, with: MovedBytes())
        self.lastReport = now
    }

    /// Handles a report of any lane to the peer. The timer finds the new deadlines when it fires.
    mutating func moved(_ bytes: MovedBytes, now: Instant, into effects: inout ClientEffects) {
        guard self.phase == .up else { return }
        for (id, call) in self.calls {
            let count =
                switch call.stage {
                case _ where call.response != nil: bytes.received
                // The request hasn't been sent in full, so it waits for the outgoing bytes.
                case .waiting, .parked, .sending: bytes.sent
                case .sent: 0
                }
            guard count > 0 else { continue }
            if let progress = call.progress { effects.moving.append(progress) }
            let latest = min(now + call.timeout, call.began + PeerLimits.maxTransferTime)
            guard call.deadline < latest else { continue }
            let earned = Duration.seconds(count) / PeerLimits.minBytesPerSecond
            self.calls[id]?.deadline = min(call.deadline + earned, latest)
        }
    }
}
