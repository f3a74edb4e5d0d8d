import OrderedStorage
import Primitives
import Wire

/// Stores a `DerivedKind` of a file's content, or why there is none. The first result is kept,
/// unless it is a failure of older decoders, or a text that is outdated or whose encoding a user
/// has corrected.
@Wire public struct StoreDerived: Command {
    public static let rules = CommandRules(
        tag: 247, scope: .dataGroups, proposer: .edge, isIdempotent: true, grows: true)
    public typealias Outcome = StoreThumbnail.Outcome

    @Label("_") public let kind: DerivedKind
    @Label("of") public let manifest: ManifestID
    @Label("in") public let drive: BucketName
    public let derivation: Derivation
    /// The result's bytes, in chunks, if it has any.
    public private(set) var content: ObjectContent?

    public var slot: Slot? { self.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive),
            (self.content?.sealedFor ?? tree.sealedFor) == tree.sealedFor,
            try entry.view.manifest(self.manifest, in: self.drive) != nil
        else { return .fileGone }
        let current = try tree.view.currentResult(self.kind, of: self.manifest)
        let isCorrection = current?.predates(self.derivation.encoding) == true
        guard current == nil || isCorrection else { return .thumbnailStored }
        let key = Tables.derived[self.drive, self.manifest, self.kind]
        let old = try entry.view.get(key)
        if let old, old.derivation.failure == nil {
            // Two edges may derive it concurrently, or one may have older decoders.
            guard isCorrection || self.derivation.revision > old.derivation.revision else {
                return .thumbnailStored
            }
            // A file that the newer decoders refuse is still found by its old text.
            if self.derivation.failure != nil {
                var kept = old.derivation
                kept.revision = max(kept.revision, self.derivation.revision)
                kept.encoding = self.derivation.encoding
                let row = DerivedRow(head: old.head, derivation: kept, stored: old.stored)
                try entry.set(key, to: row)
                return .thumbnailStored
            }
        }
        let isEmpty = self.content == nil && self.derivation.filter.isEmpty
        guard isEmpty || (self.derivation.failure == nil && tree.drive.hasSpace(for: self.kind))
        else { return .thumbnailUnusable }
        var head: ObjectHead?
        if let content {
            // The ETag isn't a hash, with which a stolen disk would confirm a guessed text.
            guard let etag = ObjectETag(entry.version.description) else {
                brokenInvariant("a hexadecimal number is a valid ETag")
            }
            head = try entry.manifests.addDerived(
                content, etag: etag, type: self.kind.contentType, in: self.drive)
            guard head != nil else { return .thumbnailUnusable }
        }
        let row = DerivedRow(head: head, derivation: self.derivation, stored: entry.version)
        tree.drive.derived.add(row.sizeBytes &- (old?.sizeBytes ?? 0), of: self.kind)
        try entry.set(key, to: row)
        if let replaced = old?.head {
            try entry.manifests.releaseManifest(of: replaced, in: self.drive)
        }
        return .thumbnailStored
    }
}
