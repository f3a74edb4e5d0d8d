import IORuntime
import Primitives
import Synchronization

/// Whether clamd works, as far as this edge knows. `VirusScanner` probes, and `VerdictWait` asks.
final class ScannerCondition: Sendable {
    /// What the probes have shown.
    struct Probe {
        let address: String
        let checked: Instant
        /// Why clamd can't be used at all.
        var failure: String?
        /// When clamd last reported everything that it skips, or `nil` if it doesn't.
        var alertsChecked: Instant?
    }

    /// Probes are at most 7 s apart. After this long without a result, one hangs.
    private static let maxProbeAge: Duration = .seconds(15)

    let last = Mutex<Probe?>(nil)
    /// Whether a request has needed a probe. An edge that is given no scans would have none.
    let isWanted = Atomic(false)

    /// Returns `false` if the last probe has failed. If there was none, one follows soon.
    func mayAnswer() -> Bool {
        let probe = self.last.withLock { $0 }
        if probe == nil { self.isWanted.store(true, ordering: .relaxed) }
        return probe?.failure == nil
    }

    /// Returns whether a recent probe has passed.
    func works(at now: Instant) -> Bool {
        guard let probe = self.last.withLock({ $0 }) else { return false }
        return probe.failure == nil && now < probe.checked + Self.maxProbeAge
    }
}
