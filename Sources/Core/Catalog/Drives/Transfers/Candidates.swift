import OrderedStorage
import Primitives

/// Bounds a search among the entries that an index has for one hash, without letting the bound
/// reveal the entries that the subject may not see.
///
/// Suppose that a search gave up after 128 entries of any kind. An editor could store a file, and
/// then 127 newer copies that don't count as a match. The search finds the file until the owner
/// stores the same content in private, which the editor would thus detect. So the entries that a
/// user can plant have limits of their own, to which other users' private files never count.
struct Candidates {
    enum Kind {
        /// The subject can see it, although it may be deleted.
        case visible
        /// It is hidden, but the subject's user has stored it, or sees it in another session.
        case own
        case foreign
    }

    static let maxHidden = 128
    private var left: [Kind: Int]

    init(maxVisible: Int = 16) {
        self.left = [.visible: maxVisible, .own: Self.maxHidden, .foreign: Self.maxHidden]
    }

    var isSpent: Bool { self.left.values.contains(0) }

    mutating func count(_ kind: Kind) { self.left[kind]? -= 1 }
}

extension DriveView {
    /// Classifies an index entry that leads to `found`.
    ///
    /// - Parameter author: Who has stored the content.
    func kind(
        of found: FoundPath, by author: UserName?, for subject: Subject
    ) throws(StoreError) -> Candidates.Kind {
        if found.item != nil, try self.access(of: subject, to: found.items) != nil {
            return .visible
        }
        if author == subject.user { return .own }
        guard subject.scope != nil, found.item != nil else { return .foreign }
        return try self.access(of: subject.with(\.scope, nil), to: found.items) == nil
            ? .foreign : .own
    }

    /// Returns whether an unfinished upload is one that the subject could resume.
    func mayReuseParts(of upload: FileUpload, as subject: Subject) throws -> Bool {
        // The senders of a file request upload in the name of its creator.
        guard upload.user == subject.user, upload.plan.details.sender == nil else { return false }
        let target = try self.find(ItemPath(from: upload.isNewItem ? upload.folder : upload.item))
        guard target.item != nil, target.isPresent else { return false }
        return try self.access(of: subject, to: target.items)?.allows(.editor) == true
    }
}
