import Primitives
import Wire

/// Which derived results the files of a drive should have.
@Wire public struct Coverage: WireMessage, Equatable {
    /// The version of the decoders and of `FileFormat`. Raising it retries all failures. Other
    /// results are replaced only below `textRevision` or `FileFormat.thumbnailRevision`.
    public static let currentRevision: UInt16 = 2
    /// The first revision under which a successful result is replaced. Replicas of release 0.2.0
    /// would keep the old one, so it needs `ClusterVersion.thirdRelease`.
    static let firstReplacingRevision: UInt16 = 2
    /// The latest revision that has improved the extraction of text, or its terms.
    public static let textRevision: UInt16 = 2

    /// 0 until the first `CoverDrive`. Drives of release 0.1.0 have had none.
    public var revision: UInt16 = 0
    public var indexesText = false
    /// Whether every file gets a fingerprint and a `HashState`. It is never turned off, and needs
    /// `ClusterVersion.thirdRelease`.
    public var checksHashes = false
    /// `nil` if scanning was never on. It needs `ClusterVersion.thirdRelease`.
    public var scan: ScanPolicy?

    /// Returns the revision for drives and new results. Until `ClusterVersion.thirdRelease` is
    /// confirmed, it is that of release 0.2.0.
    public static func usableRevision(isConfirmed: Bool) -> UInt16 {
        isConfirmed ? Self.currentRevision : Self.firstReplacingRevision - 1
    }
}
