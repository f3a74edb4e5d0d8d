import OrderedStorage
import Primitives
import Wire

/// Records how far an edge has hashed a file, and at the end its SHA-256. It does nothing if the
/// file has other content by now, or another edge got further.
@Wire public struct RecordFileHash: Command {
    public static let rules = CommandRules(
        tag: 243, scope: .dataGroups, proposer: .edge, isIdempotent: true)
    public typealias Outcome = AdvanceWork.Outcome

    @Label("_") public let progress: HashProgress
    @Label("of") public let file: DriveItem
    /// What the edge has found out about an unchecked file that it has read to its end.
    public var verdict: HashState = .unchecked

    public var slot: Slot? { self.file.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.file.drive),
            let before = try tree.view.item(self.file.number), let stored = before.file,
            stored.head.manifest == self.progress.content, self.isProgress(for: stored)
        else { return .workRecorded }
        var (item, head, details) = (before, stored.head, stored.details)
        let isDone = self.progress.offset == head.size
        if details.fingerprint != nil {
            details.fingerprint?.progress = isDone ? nil : self.progress
        } else {
            details.hashProgress = isDone ? nil : self.progress
        }
        if isDone, details.hashState == .unchecked { details.hashState = self.verdict }
        if isDone, head.sha256 == nil, let declared = details.fingerprint?.sha256,
            declared != self.progress.state
        {
            details.hashState = .damaged
        }
        // A client would verify a damaged file by its true SHA-256, and find nothing wrong.
        if isDone { head.sha256 = details.hashState == .damaged ? nil : self.progress.state }
        // The change number stays, or the ETag that the uploader holds would fail its next write.
        item.content = .file(StoredFile(head: head, details: details))
        if isDone {
            tree.replace(before, with: item)
            try tree.fingerprintChanged(from: before, to: item)
            try entry.notifications.reportDamage(of: item, in: tree)
        } else {
            // Progress concerns no index, cache or waiting client.
            entry.put(Tables.items[tree.name, item.location], item)
        }
        return .workRecorded
    }

    private func isProgress(for file: StoredFile) -> Bool {
        // A *check* hashes a file again whose stored hashes may not be those of its bytes (see
        // `HashState`). It is the only reason to accept progress for a file that has a SHA-256.
        let isCheck = self.progress.contentHashState != nil && file.mayBeForged
        guard file.head.sha256 == nil || isCheck, file.details.hashState != .damaged,
            self.progress.offset <= file.head.size
        else { return false }
        // A check starts at the beginning, however far the SHA-256 alone has got.
        guard let saved = file.hashProgress, !isCheck || saved.contentHashState != nil
        else { return true }
        return self.progress.offset >= saved.offset
    }
}

extension DriveTree {
    /// Marks an unchecked file as sound if that needs no reading, as for most small files. This
    /// adds it to the `FingerprintIndex`.
    ///
    /// - Returns: Whether it did.
    func adoptHashes(of number: ItemNumber) throws(StoreError) -> Bool {
        guard self.drive.derived.coverage.checksHashes, let before = try self.view.item(number),
            let file = before.file, file.details.hashState == .unchecked, file.hasTrustedHashes,
            file.head.sha256 != nil
        else { return false }
        let sound = file.withDetails { $0.hashState = .sound }
        self.replace(before, with: before.with(\.content, .file(sound)))
        return true
    }
}
