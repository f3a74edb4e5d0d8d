import Primitives
import Wire

/// What virus scanning knows about some stored content. See ops/design/scanning.md.
@Wire public enum ScanVerdict: WireMessage, Equatable {
    /// No scanner has answered yet.
    @Tag(0) case pending
    /// A scanner has read all of it, and found nothing.
    @Tag(1) case clean
    @Tag(2) @Limit(ScanVerdict.maxSignatureBytes) case infected(signature: String)
    /// A scanner has found nothing, but may not have seen everything.
    @Tag(3) case notScanned(UnscannedReason)
    /// An administrator has allowed it. The signature is empty if it wasn't infected.
    @Tag(4) @Limit(ScanVerdict.maxSignatureBytes) case released(signature: String)

    public static let maxSignatureBytes = 200

    /// The name in the API.
    public var name: String {
        switch self {
        case .pending: "pending"
        case .clean: "clean"
        case .infected: "infected"
        case .notScanned: "not_scanned"
        case .released: "released"
        }
    }

    /// What the scanner has found, even if the content was released since.
    public var signature: String? {
        switch self {
        case .infected(let signature), .released(let signature): signature.isEmpty ? nil : signature
        case .pending, .clean, .notScanned: nil
        }
    }

    public var reason: UnscannedReason? {
        if case .notScanned(let reason) = self { reason } else { nil }
    }

    public var isInfected: Bool {
        if case .infected = self { true } else { false }
    }

    /// Returns the verdict after another scan.
    ///
    /// An incomplete scan proves nothing, so it replaces no complete one. A release covers only the
    /// signature that the administrator saw.
    func updated(by result: ScanVerdict) -> ScanVerdict {
        switch (self, result) {
        case (.released(let known), .infected(let found)): known == found ? self : result
        // This shows that the earlier scan was incomplete too.
        case (.clean, .notScanned(.malformedArchive)): result
        case (_, .infected), (_, .clean), (.pending, .notScanned), (.notScanned, .notScanned):
            result
        case (_, .pending), (_, .notScanned), (_, .released): self
        }
    }
}

/// Why content isn't known to be clean. Raw values are stored and never change.
public enum UnscannedReason: UInt8, CaseIterable, WireMessage {
    /// It exceeds a limit on size, nesting, the number of files in an archive, or time.
    case tooLarge = 1
    case encrypted = 2
    /// The scanner has failed on it several times, while it worked on other content.
    case scannerFailed = 3
    /// The scanner is configured to answer `OK` for what it skips.
    case alertsOff = 4
    /// It is a zip file with members that the scanner skips, such as unlisted ones.
    case malformedArchive = 5

    /// The name in the API.
    public var name: String {
        switch self {
        case .tooLarge: "too_large"
        case .encrypted: "encrypted"
        case .scannerFailed: "scanner_failed"
        case .alertsOff: "alerts_off"
        case .malformedArchive: "malformed_archive"
        }
    }
}

/// The verdict on a file's content, and what follows from it.
@Wire public struct ScanStatus: WireMessage, Equatable {
    @Label("_") public let verdict: ScanVerdict
    public let mayRead: Bool
}
