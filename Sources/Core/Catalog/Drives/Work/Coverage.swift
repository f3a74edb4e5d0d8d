import Primitives
import Wire

/// Which derived results the files of a drive should have.
@Wire public struct Coverage: WireMessage, Equatable {
    /// The version of the decoders and of `FileFormat`. Raising it retries all failures. Other
    /// results are replaced only below `textRevision` or `FileFormat.thumbnailRevision`.
    public static let currentRevision: UInt16 = 2
    /// The latest revision that has improved the extraction of text, or its terms.
    public static let textRevision: UInt16 = 2

    /// 0 until the first `CoverDrive`.
    public var revision: UInt16 = 0
    public var indexesText = false
    /// Whether every file gets a fingerprint and a `HashState`. It is never turned off.
    public var checksHashes = false
    /// `nil` if scanning was never on.
    public var scan: ScanPolicy?
}
