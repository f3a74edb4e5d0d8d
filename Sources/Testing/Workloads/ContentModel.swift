/// What users have written to drives, who they let read it, and what they chose to destroy.
///
/// A workload records each action *before* it sends the request, and never asks the server.
/// `ContentChecker` compares the drives with it after every command:
///
/// 1. Content that a user put into a drive stays restorable there from the moment it is stored,
///    unless a recent sign-in purged it, or it is a save whose successor is restorable. No workload
///    reaches a retention period or an allowance, or runs a virus scanner.
/// 2. Nobody can read content unless a user's own action had it where they could read it.
///
/// For example, ada writes A and then B to a private file, and moves it into a folder that ben
/// edits. She has put A and B into her drive, and B before ben. If he can read the version A, or if
/// his failed job takes A or B with it, the run fails.
final class ContentModel {
    typealias Audience = (_ user: String) -> Bool

    private struct Content {
        /// The folder whose purge may destroy it. Its name also appears in violations.
        let folder: String
        var drives: Set<String> = []
        var audiences: [Audience] = []
        /// The users who have ever been in one of its audiences.
        var readers: Set<String> = []
        /// The saves that may have replaced it, or `nil` if it is no save.
        var successors: [HashedContent]?
    }

    /// Content that no workload has recorded, such as an empty file's, isn't checked.
    private var contents: [HashedContent: Content] = [:]
    private var purgedFolders: Set<String> = []

    /// Records that a user writes, copies or moves content to a place.
    ///
    /// - Parameters:
    ///   - drive: The drive that must keep it. A job may remove its unfinished copy, so that has
    ///     `nil`, and is recorded again when it is acknowledged.
    ///   - audience: Whether a user can read the place now. It is asked after every command.
    func put(
        _ content: HashedContent, in drive: String?, folder: String,
        for audience: @escaping Audience
    ) {
        var known = self.contents[content] ?? Content(folder: folder)
        if let drive { known.drives.insert(drive) }
        known.audiences.append(audience)
        self.contents[content] = known
    }

    /// Records that content, which has been `put`, is written by an editor's save.
    ///
    /// - Parameter old: What it overwrites, or `nil` if the editor asks to keep that as a version.
    func save(_ content: HashedContent, over old: HashedContent?) {
        self.contents[content]?.successors = []
        if let old { self.contents[old]?.successors?.append(content) }
    }

    /// Records that a manager who has signed in recently deletes something in a folder permanently.
    func purge(in folder: String) { self.purgedFolders.insert(folder) }

    /// Returns the folder that content was written to, if a drive must keep it.
    func folder(of content: HashedContent, in drive: String) -> String? {
        self.contents[content].flatMap { $0.drives.contains(drive) ? $0.folder : nil }
    }

    /// Returns whether a drive that has only `kept` may have lost this content.
    func mayLose(_ content: HashedContent, keeping kept: Set<HashedContent>) -> Bool {
        guard let known = self.contents[content] else { return true }
        // A save's content is always new, so successors form no cycle.
        return self.purgedFolders.contains(known.folder)
            || (known.successors ?? []).contains {
                kept.contains($0) || self.mayLose($0, keeping: kept)
            }
    }

    func mayRead(_ content: HashedContent, by user: String) -> Bool {
        guard let known = self.contents[content], !known.readers.contains(user) else { return true }
        guard known.audiences.contains(where: { $0(user) }) else { return false }
        self.contents[content]?.readers.insert(user)
        return true
    }
}
