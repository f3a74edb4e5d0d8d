import OrderedStorage
import Primitives
import Wire

/// Doubles a drive's `HistoryAllowance` for `duration`.
///
/// A rewind moves current content into the history. In a full one, that would be refused, or evict
/// the versions that later steps restore. Current content is at most the quota, so twice suffices.
@Wire package struct ExtendAllowance: ItemCommand {
    package static let rules = CommandRules(
        tag: 138, scope: .dataGroups, proposer: .edge, isIdempotent: true)
    package static let duration: Duration = .seconds(600)

    /// A folder that the subject may edit.
    @Label("for") package let path: ItemPath
    @Label("in") package let drive: BucketName
    @Label("by") @Convertible package let subject: Subject

    package func apply(to tree: DriveTree) throws -> DriveOutcome {
        let target = try tree.view.require(
            self.path, for: self.subject, as: .editor, trash: .included)
        tree.drive.allowanceExtendedUntil = tree.entry.now + Self.duration
        return try tree.report(target, as: nil)
    }
}
