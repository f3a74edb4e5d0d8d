import Primitives

/// Limits the bytes of bodies and messages that are on their way over one connection. Pure.
///
/// TCP sends until a router drops packets, and a home router may queue seconds' worth first. The
/// heartbeats of all connections wait in that queue, so a chunk on a slow network would cause
/// elections. The window keeps the queue short instead, as in FAST TCP (Wei et al., 2006): it is
/// what the line delivers in a target time, which is a little more than its idle round trip.
///
/// The sender follows its bytes with a *probe*, which the receiver echoes. Say the idle round trip
/// is 100 ms, so that the target is 250 ms. A probe that left with 100 KB in flight returns after
/// 400 ms. The line thus delivers 250 KB/s, and the window becomes 62 KB. On a fast line the same
/// rule gives megabytes within a few round trips.
///
/// Probes and echoes are pings with a tag. A client begins with a probe, to learn the round trip.
struct SendWindow {
    /// The tags of pings, whose `call` field is the number of bytes sent before the probe. The raw
    /// values are on the wire and must never change.
    enum Ping: UInt16 {
        case probe = 1
        case echo = 2
    }

    private struct Probe {
        let offset: Int
        let sent: Instant
        /// The state of `confirmed` when it was sent.
        let before: (offset: Int, time: Instant)
    }

    private static let initialBytes = 32 << 10
    private static let minBytes = 8 << 10
    private static let maxBytes = 64 << 20
    /// The most that one round trip multiplies the window by. Shapers let short bursts pass.
    private static let maxGrowth = 8.0
    private static let maxProbes = 128
    private static let queueDelay = Duration.milliseconds(100)
    /// How long all echoes may be late before the target counts as out of reach.
    private static let maxLateTime = Duration.seconds(30)
    /// After this long without output the window starts over, because the line may have changed.
    private static let idleTime = Duration.seconds(1)

    /// The estimated round trip of the idle line.
    private(set) var roundTrip: Duration?
    private var sizeBytes = Self.initialBytes
    /// The bytes that were sent, and those of them that a probe has followed.
    private var sentBytes = 0
    private var probedBytes = 0
    /// The bytes that have arrived, and when that became known.
    private var confirmed = (offset: 0, time: Instant(nanoseconds: 0))
    private var lastSent = Instant(nanoseconds: 0)
    /// Since when no echo has met the target.
    private var lateSince: Instant?
    private var probes: [Probe] = []
    private var owesProbe = false
    /// Only the newest probe is echoed, so a peer that doesn't read can't fill the memory.
    private var owedEcho: UInt64?

    /// Whether `takePings` has output even if nothing else is sent.
    var hasPings: Bool { self.owesProbe || self.owedEcho != nil }

    /// The largest part to send at once. Each window has several, so that the line never idles.
    var partBytes: Int { min(self.sizeBytes / 4, PeerLimits.largePartBytes) }

    /// Returns whether more may be sent after `queuedBytes`. Without a probe on its way, nothing
    /// would reopen the window.
    func isOpen(after queuedBytes: Int = 0) -> Bool {
        let inFlight = self.probes.isEmpty ? 0 : self.sentBytes - self.confirmed.offset
        return inFlight + queuedBytes < self.sizeBytes
    }

    /// Starts a connection. One that opens beside a transfer would take its queue for distance, so
    /// it inherits the `roundTrip` of earlier connections.
    mutating func begin(roundTrip: Duration?, isClient: Bool) {
        (self.roundTrip, self.owesProbe) = (roundTrip, isClient)
    }

    mutating func restartIfIdle(at now: Instant) {
        guard self.probes.isEmpty, now - self.lastSent >= Self.idleTime else { return }
        self.sizeBytes = min(self.sizeBytes, Self.initialBytes)
        (self.probedBytes, self.confirmed) = (self.sentBytes, (self.sentBytes, now))
    }

    /// Records the bytes of a write, and returns the pings that must follow them.
    mutating func takePings(after sizeBytes: Int, at now: Instant) -> [(Ping, UInt64)] {
        self.sentBytes += sizeBytes
        if sizeBytes > 0 { self.lastSent = now }
        var pings: [(Ping, UInt64)] = self.owedEcho.take().map { [(.echo, $0)] } ?? []
        let isDue = self.sentBytes - self.probedBytes >= self.partBytes
        if exchange(&self.owesProbe, with: false) || isDue, self.probes.count < Self.maxProbes {
            self.probes.append(Probe(offset: self.sentBytes, sent: now, before: self.confirmed))
            self.probedBytes = self.sentBytes
            pings.append((.probe, UInt64(self.sentBytes)))
        }
        return pings
    }

    /// Handles a tagged ping, and returns how many more bytes are known to have arrived.
    mutating func receive(_ ping: Ping, offset: UInt64, at now: Instant) -> Int {
        guard ping == .echo else {
            // A server measures its own round trip before it has anything to send.
            if self.roundTrip == nil, self.probes.isEmpty { self.owesProbe = true }
            self.owedEcho = offset
            return 0
        }
        guard let probe = self.probes.last(where: { $0.offset <= offset }) else { return 0 }
        self.probes.removeAll { $0.offset <= offset }
        self.resize(by: probe, at: now)
        return probe.offset - exchange(&self.confirmed, with: (probe.offset, now)).offset
    }

    private mutating func resize(by probe: Probe, at now: Instant) {
        let sample = max(now - probe.sent, .microseconds(1))
        let base = min(self.roundTrip ?? sample, sample)
        let target = base * 3 / 2 + Self.queueDelay
        let bytes = Double(probe.offset - probe.before.offset)
        self.roundTrip = base
        guard sample > target else {
            // Bytes that trickled out over a long time say nothing about the line's speed.
            let growth = min(target / max(now - probe.before.time, sample), Self.maxGrowth)
            self.sizeBytes = max(self.sizeBytes, min(Int(bytes * growth), Self.maxBytes))
            self.lateSince = nil
            return
        }
        self.sizeBytes = min(self.sizeBytes, max(Int(bytes * (target / sample)), Self.minBytes))
        let since = self.lateSince ?? now
        self.lateSince = since
        // The route has changed, or other traffic keeps the queue long. The target rises only just
        // above it, and rarely: connections that outbid each other would fill the queue again.
        if now - since >= Self.maxLateTime, self.sizeBytes == Self.minBytes {
            self.roundTrip = base + (sample - target) * 2 / 3 + Self.queueDelay / 8
            self.lateSince = nil
        }
    }
}
