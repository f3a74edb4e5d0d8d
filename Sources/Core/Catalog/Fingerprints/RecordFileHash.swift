import OrderedStorage
import Primitives
import Wire

/// Records how far an edge has hashed a file with an unverified fingerprint, and at the end its
/// SHA-256. It does nothing if the file has other content by now, or another edge got further.
@Wire public struct RecordFileHash: Command {
    public static let rules = CommandRules(
        tag: 243, scope: .dataGroups, proposer: .edge, isIdempotent: true)
    public typealias Outcome = AdvanceWork.Outcome

    @Label("_") public let progress: HashProgress
    @Label("of") public let file: DriveItem

    public var slot: Slot? { self.file.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.file.drive),
            let before = try tree.view.item(self.file.number), let stored = before.file,
            stored.fingerprintStatus == .unverified, stored.head.manifest == self.progress.content,
            self.progress.offset >= (stored.hashProgress?.offset ?? 0),
            self.progress.offset <= stored.head.size
        else { return .workRecorded }
        let isDone = self.progress.offset == stored.head.size
        var (item, head, details) = (before, stored.head, stored.details)
        head.sha256 = isDone ? self.progress.state : nil
        details.fingerprint?.progress = isDone ? nil : self.progress
        // The change number stays, or the ETag that the uploader holds would fail its next write.
        item.content = .file(StoredFile(head: head, details: details))
        if isDone {
            tree.replace(before, with: item)
        } else {
            // Progress concerns no index, cache or waiting client.
            entry.put(Tables.items[tree.name, item.location], item)
        }
        return .workRecorded
    }
}
