import Signing
import Telemetry

/// Counts allowed and refused requests with signed URLs.
struct SignedURLMetrics: Sendable {
    private let allowedCount: Counter
    private let refusedCount: Counter
    private let revokedCount: Counter

    init(_ registry: MetricsRegistry) {
        self.allowedCount = registry.counter(
            "holdfast_signed_urls_allowed_total", help: "Requests allowed by a signed URL.")
        self.refusedCount = registry.counter(
            "holdfast_signed_urls_refused_total",
            help: "Requests refused because their signed URL did not allow them.")
        self.revokedCount = registry.counter(
            "holdfast_signed_urls_refused_revoked_total",
            help: "Requests refused because their signed URL was revoked.")
    }

    func allowed() { self.allowedCount.add() }

    func refused(_ refusal: SignedURLRefusal) {
        self.refusedCount.add()
        switch refusal {
        case .staleEpoch, .revoked: self.revokedCount.add()
        case .malformed, .unknownKey, .badSignature, .notYetValid, .expired, .wrongMethod,
            .wrongPath, .wrongNetwork, .unknownSigner, .invalidPolicy, .outsideGrant:
            break
        }
    }
}
