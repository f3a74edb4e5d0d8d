import OrderedStorage
import Primitives
import Wire

/// Doubles a drive's `HistoryAllowance` for `duration`.
///
/// A rewind moves current content into the history. In a full one, that would be refused, or evict
/// the versions that later steps restore. Current content is at most the quota, so twice suffices.
@Wire public struct ExtendAllowance: ItemCommand {
    public static let rules = CommandRules(
        tag: 138, scope: .dataGroups, proposer: .edge, isIdempotent: true)
    public static let duration: Duration = .seconds(600)

    /// A folder that the subject may edit.
    @Label("for") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let target = try tree.view.require(
            self.path, for: self.subject, as: .editor, trash: .included)
        tree.drive.allowanceExtendedUntil = tree.entry.now + Self.duration
        return try tree.report(target, as: nil)
    }
}
