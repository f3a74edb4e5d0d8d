import OrderedStorage
import Primitives
import Wire

/// A kind of background work on the files of a drive. See ops/design/background-work.md.
public enum WorkKind: UInt8, CaseIterable, WireMessage, KeyNumber {
    /// Decoding a file to its thumbnails and the date when it was taken.
    case thumbnails = 1
    /// Reading a file to compute its fingerprint, and to check its hashes if it is unchecked.
    /// Without `Coverage.checksHashes`, it only verifies declared fingerprints.
    case fingerprints = 2
    /// Indexing a file's words for search. It needs `Coverage.indexesText`.
    case text = 3
    /// Sending a file's current and old content to the virus scanner. Its tasks come from
    /// `DriveScans`, not from the change index. It needs `Coverage.scan`.
    case scan = 4

    /// Returns whether a file may need this work. Every write asks, so it reads no rows.
    func applies(to item: Item, under coverage: Coverage = Coverage()) -> Bool {
        guard let file = item.file else { return false }
        let head = file.head
        switch self {
        case .fingerprints:
            switch file.details.hashState {
            case .unchecked: return coverage.checksHashes || file.fingerprintStatus == .unverified
            case .sound: return head.sha256 == nil
            case .damaged: return false
            }
        case .thumbnails:
            return head.size > 0 && (item.format.decoder != nil || item.mayBeSidecar)
        case .text: return head.size > 0 && item.format.text != nil
        case .scan: return false
        }
    }

    /// Returns whether any file of a drive may need this work.
    func applies(in drive: DriveView) throws(StoreError) -> Bool {
        switch self {
        case .fingerprints:
            if try drive.coverage().checksHashes { return true }
            return try drive.view.contains(Tables.filesByFingerprint.prefix(drive.name))
        case .thumbnails, .text: return true
        case .scan: return false
        }
    }
}
