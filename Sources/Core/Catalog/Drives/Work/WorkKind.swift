import OrderedStorage
import Primitives
import Wire

/// A kind of background work on the files of a drive. See ops/design/background-work.md.
public enum WorkKind: UInt8, CaseIterable, WireMessage, KeyNumber {
    /// Decoding a file to its thumbnails and the date when it was taken.
    case thumbnails = 1
    /// Reading a file to compute its fingerprint, and to check the hashes of an older release.
    /// Without `Coverage.checksHashes`, it only verifies declared fingerprints.
    case fingerprints = 2
    /// Indexing a file's words for search. It needs `Coverage.indexesText`.
    case text = 3
    /// Sending a file's current and old content to the virus scanner. Its tasks come from
    /// `DriveScans`, not from the change index. It needs `Coverage.scan`.
    case scan = 4

    /// Returns whether a file may need this work. Every write asks, so it reads no rows.
    ///
    /// Replicas of two releases must agree on the answer. So a kind of file is added only for a
    /// new `Coverage.revision`, which drives get once the upgrade is confirmed.
    func applies(to item: Item, under coverage: Coverage = Coverage(revision: .max)) -> Bool {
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
            return head.size > 0
                && (item.format.decoder != nil || item.mayBeSidecar(revision: coverage.revision))
        case .text: return head.size > 0 && item.fileFormat(revision: coverage.revision).text != nil
        case .scan: return false
        }
    }

    /// Returns whether any file of a drive may need this work.
    func applies(in drive: DriveView) throws(StoreError) -> Bool {
        switch self {
        // Otherwise moving a folder would write a cursor that the previous release can't read.
        case .fingerprints:
            if try drive.coverage().checksHashes { return true }
            return try drive.view.contains(Tables.filesByFingerprint.prefix(drive.name))
        case .thumbnails, .text: return true
        case .scan: return false
        }
    }

    /// Returns whether a file still lacks the result of this work.
    func isNeeded(by item: Item, in drive: DriveView) throws(StoreError) -> Bool {
        guard let content = item.file?.head.manifest else { return false }
        let coverage = try drive.coverage()
        guard self.applies(to: item, under: coverage) else { return false }
        switch self {
        case .fingerprints: return true
        case .scan: return false
        case .thumbnails:
            guard let row = try drive.view.thumbnails(of: content, in: drive.name) else {
                return true
            }
            return row.isOutdated(under: coverage, as: item.format)
        case .text:
            guard coverage.indexesText else { return false }
            guard let row = try drive.currentResult(.text, of: content) else { return true }
            return item.format.text == .plain && row.predates(item.file?.details.encoding)
        }
    }

    /// Records that the work can't be done, so that only newer decoders try it again.
    func giveUp(on item: Item, in drive: BucketName, _ entry: OpenEntry) throws(StoreError) {
        guard let content = item.file?.head.manifest else { return }
        let revision = try entry.view.drive(drive).coverage().revision
        let failed = Derivation(revision: revision, failure: revision == 0 ? nil : .tooComplex)
        switch self {
        // Any content can be hashed, so no attempt is held against the file.
        case .fingerprints: break
        // The edge records that as a verdict.
        case .scan: break
        case .thumbnails:
            _ = try StoreThumbnail(nil, of: content, in: drive, derivation: failed).apply(to: entry)
            // Otherwise each view of a document that never converts would occupy a process.
            guard revision > 0, item.format.decoder == .office else { return }
            _ = try StoreDerived(.pdf, of: content, in: drive, derivation: failed).apply(to: entry)
        case .text:
            _ = try StoreDerived(.text, of: content, in: drive, derivation: failed).apply(to: entry)
        }
    }
}
