import OrderedStorage
import Primitives
import Wire

extension WorkKind {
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
