import OrderedStorage
import Primitives
import Wire

/// Writes a file's content together with its editors' state.
///
/// Editors save every few seconds, which as versions would bury the file's history. So saves form
/// *runs*. The first save of a run keeps what it overwrites as a version, and the others replace
/// their predecessor, which becomes a `RetainedSave`. The drive ends a run, whatever its editors
/// ask for:
///
/// - after ten minutes, so text that was in the file for that long is always in some version;
/// - at any other write, so only what a save has written is ever replaced;
/// - when the file shrinks sharply, so that deleting everything loses nothing at all.
///
/// For example, Ada opens version A, and saves from 14:00 until 14:25. The file then has the old
/// versions A, that of 14:10 and that of 14:20.
@Wire public struct SaveText: ItemCommand {
    public static let rules = CommandRules(
        tag: 28, scope: .dataGroups, proposer: .edge, grows: true)

    /// The limit for the file, and also that for the state.
    public static let maxBytes = 4 << 20
    private static let maxRunTime: Duration = .seconds(600)
    /// A file shrinks sharply if it loses half of its bytes, clamped to this range.
    private static let sharpLossBytes: ClosedRange<UInt64> = 64...1_024

    @Label("_") public let file: NewFile
    @Label("_") public let content: ObjectContent
    @Label("to") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    /// The `Item.change` that the file must have.
    public let base: VersionID
    /// Chosen by the client, so that it can repeat a save whose response was lost.
    public let id: UInt64
    public private(set) var state: ObjectContent?
    public private(set) var stateBytes: UInt64 = 0
    /// Whether to begin a new run.
    public private(set) var keepsVersion = false

    private var isWellFormed: Bool {
        self.content.allows(size: self.file.size)
            && self.state?.allows(size: self.stateBytes) ?? (self.stateBytes == 0)
            && max(self.file.size, self.stateBytes) <= UInt64(Self.maxBytes)
    }

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let entry = tree.entry
        let target = try tree.view.require(self.path, for: self.subject, as: .editor)
        guard let old = target.item.file, !old.details.isSymbolicLink else {
            throw DriveRefusal.wrongKind
        }
        let key = Tables.editing[self.drive, target.item.number]
        var row = try entry.view.get(key) ?? EditingRow(updated: entry.now)
        if let receipt = row.receipts.first(where: { $0.id == self.id }) {
            // With the current ETag, the client would overwrite later saves that it hasn't seen.
            var located = target.located
            located.item.recordChange(receipt.change)
            return .itemChanged(located)
        }
        // The verdict may be newer than the edge's check, and a run would delete the evidence.
        guard try tree.view.scanStatus(of: old)?.verdict.isInfected != true else {
            throw DriveRefusal.forbidden
        }
        try self.check(target, in: tree)
        for case (let content?, let previous) in [
            (self.content, old.head), (self.state, row.state),
        ]
            as [(ObjectContent?, ObjectHead?)]
        {
            guard content.sealedFor == tree.sealedFor else { return .bucketReplaced }
            if let chunk = try entry.chunks.markedChunk(in: content, of: self.drive.slot) {
                return .chunkMarkedForDeletion(chunk)
            }
            // The edge has read one copy of each chunk. One that lacks others rules out all.
            if let place = content.deduplication.shared.first, let previous,
                let chunk = content.manifest.chunks?[Int(place)],
                try !entry.chunks.mayReuseParts(of: previous.manifest, in: self.drive)
            {
                return .chunkMarkedForDeletion(chunk.name)
            }
        }
        let hash = old.hasTrustedHashes ? old.details.contentHash : nil
        let outcome: DriveOutcome
        if hash != nil, hash == self.file.details.contentHash,
            try entry.chunks.mayReuse(old.head, in: self.drive)
        {
            outcome = try self.touch(target, old, &row, in: tree)
        } else {
            outcome = try self.overwrite(target, old, &row, in: tree)
        }
        let receipt = EditingRow.Receipt(id: self.id, change: entry.version)
        row.receipts = Array(([receipt] + row.receipts).prefix(EditingRow.maxReceipts))
        row.updated = entry.now
        try self.storeState(in: &row, tree)
        tree.drive.derived.wasEdited = true
        try entry.set(key, to: row)
        return outcome
    }

    private func check(_ target: AuthorizedItem, in tree: DriveTree) throws {
        guard target.item.change == self.base else { throw DriveRefusal.changed }
        guard try tree.locks.allowsWriting(target.path.items, by: self.subject) else {
            throw DriveRefusal.locked
        }
        // The content and the editors' state each take one of the log entry's version numbers.
        guard tree.entry.hasVersions(for: 2) else { throw DriveRefusal.limitReached }
    }

    /// Changes the ETag of a file that has the bytes already. That isn't a new version, so what an
    /// outside write has stored can't be replaced afterwards either.
    private func touch(
        _ target: AuthorizedItem, _ old: StoredFile, _ row: inout EditingRow, in tree: DriveTree
    ) throws -> DriveOutcome {
        var item = target.item
        let file = old.withDetails { $0.encoding = self.file.details.encoding ?? $0.encoding }
        item.content = .file(file)
        item.recordChange(tree.entry.version)
        try tree.editing.releaseState(of: &row)
        // Only a session's first save asks for a version. If its run went on, the second save would
        // replace the text from before the session.
        if self.keepsVersion { row.run = nil }
        // `quietly` wakes neither webhooks nor the indexing of text. An unsettled row wakes them
        // once the file has gone a minute without a save.
        row.isSettled = false
        return try tree.editing.quietly {
            try tree.write(item, from: target.item)
            let folders = tree.propagate(target.path.folders, FolderDelta())
            return try tree.report(item, in: folders, for: self.subject, as: nil)
        }
    }

    private func overwrite(
        _ target: AuthorizedItem, _ old: StoredFile, _ row: inout EditingRow, in tree: DriveTree
    ) throws -> DriveOutcome {
        let entry = tree.entry
        // `sender` hashes the name, and tells a link's visitors from its creator, as whom they act.
        let saver = ItemWeight.sender(self.subject.user, kind: self.subject.link == nil ? 0 : 1)
        var run = row.run.flatMap { self.continues($0, over: old, at: entry.now) ? $0 : nil }
        // If this save is infected, only a version would have the text that others have saved.
        if tree.scans.policy?.isOn == true, run?.savers != [saver],
            try !RetainedSaves(tree: tree).admits(old)
        {
            run = nil
        }
        try tree.requireSpace(
            for: self.file.size, at: target.path, sharedBytes: run == nil ? 0 : old.head.size)
        var file = self.file.stored(
            as: ManifestID(entry.version), isInline: self.content.manifest.isInline,
            attributes: ObjectAttributes(contentType: self.mediaType(of: old)), in: tree)
        let head = file.head
        file = file.withDetails { $0.encoding = $0.encoding ?? old.details.encoding }
        try entry.manifests.add(self.content, as: head.manifest, in: self.drive)

        var (subject, next) = (self.subject, run ?? EditingRow.Run(start: entry.now))
        // The audit log gets one entry for each user who saves during a run. A subject without an
        // origin isn't audited.
        if next.savers.contains(saver) { subject.origin = nil } else { next.savers.append(saver) }
        // `store` releases the old state. The first save of a run wakes webhooks and search like
        // any write, and so is settled. Later ones leave that to the row's expiry, as in `touch`.
        (row.state, row.run, row.isSettled) = (nil, next, run == nil)
        guard run != nil else {
            return try tree.store(file, at: target.path, .refused, by: subject)
        }

        // A sync client may have downloaded the save that is replaced here, and finds no version
        // for it. The trace tells it that its copy is an earlier draft, not a conflict.
        if let hash = old.details.contentHash {
            let trace = ReplacedSave(
                version: old.head.version, replaced: entry.now, replacedChange: entry.version)
            try entry.set(Tables.replacedSaves[self.drive, target.item.number, hash], to: trace)
        }
        return try tree.editing.quietly {
            try tree.store(file, at: target.path, .refused, by: subject, keepsVersion: false)
        }
    }

    /// Returns the type that a save declares. An editor changes a file's text, but not its format,
    /// which a name such as `README` doesn't tell. The old `charset` may no longer be true.
    private func mediaType(of old: StoredFile) -> String? {
        let type = old.head.attributes.contentType
        guard let type, self.file.details.encoding != nil else { return type }
        return String(repairing: Array(type.utf8.prefix { $0 != UInt8(ascii: ";") }))
    }

    private func continues(_ run: EditingRow.Run, over old: StoredFile, at now: Timestamp) -> Bool {
        let (size, range) = (old.head.size, Self.sharpLossBytes)
        let sharpLoss = min(max(size / 2, range.lowerBound), range.upperBound)
        // If the clock has gone back, the run may have any age.
        return !self.keepsVersion && (.zero..<Self.maxRunTime).contains(now - run.start)
            && self.file.size + sharpLoss > size && run.savers.count < EditingRow.Run.maxSavers
    }

    private func storeState(in row: inout EditingRow, _ tree: DriveTree) throws(StoreError) {
        // Nobody can see or free this allowance, so a full one must not stop the text.
        guard let state, tree.drive.hasSpaceForEditing else { return }
        let entry = tree.entry
        entry.takeNextVersion()
        // The ETag isn't a hash, with which a stolen disk would confirm a guessed state.
        guard let etag = ObjectETag(entry.version.description) else {
            brokenInvariant("a hexadecimal number is a valid ETag")
        }
        try entry.manifests.add(state, as: ManifestID(entry.version), in: self.drive)
        row.state = ObjectHead(
            version: entry.version, manifest: ManifestID(entry.version),
            isInline: state.manifest.isInline, sealedFor: state.sealedFor, size: self.stateBytes,
            modified: entry.now, etag: etag, sha256: nil, checksums: [],
            attributes: ObjectAttributes())
        tree.drive.derived.charge(editing: row.chargedBytes)
    }
}
