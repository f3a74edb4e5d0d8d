import OrderedStorage
import Primitives
import Wire

/// Doubles a drive's `HistoryAllowance` for `duration`.
///
/// A rewind moves current content into the history. In a full one, that would be refused, or evict
/// the versions that later steps restore. Current content is at most the quota, so twice suffices.
@Wire package struct ExtendAllowance: DriveCommand {
    package static let rules = CommandRules(
        tag: 138, scope: .dataGroups, proposer: .edge, isIdempotent: true)
    package static let duration: Duration = .seconds(600)

    package let drive: BucketName
    package let subject: Subject
    /// A folder that the subject may edit.
    package let path: ItemPath

    package init(for path: ItemPath, in drive: BucketName, by subject: some SubjectConvertible) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let found = try tree.view.find(self.path)
        if let refusal = try tree.refusal(of: self.subject, as: .editor, on: found.items) {
            return .driveRefused(refusal)
        }
        guard let item = found.item else { return .driveRefused(.noSuchItem) }
        tree.drive.allowanceExtendedUntil = entry.now + Self.duration
        return try tree.report(item, in: found.folders, for: self.subject, as: nil)
    }
}
