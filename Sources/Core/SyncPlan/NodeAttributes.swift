import Primitives
import Wire

/// What is synced of a file besides its place and content. Each attribute is merged separately.
///
/// In the local tree they are what the file stands for, which a umask or a coarse clock may keep it
/// from having. `LocalStamp` has what is on disk, and only a change of that is the user's.
@Wire public struct NodeAttributes: WireMessage, Equatable {
    public var isExecutable: Bool = false
    /// Whether the file's group and others have no access.
    public var isOwnerOnly: Bool = false
    /// The modification time in nanoseconds.
    public var modified: Int64 = 0

    /// Returns these attributes, with the values of `new` where that differs from `old`.
    func applying(changesFrom old: Self, to new: Self) -> Self {
        Self(
            isExecutable: (old.isExecutable == new.isExecutable ? self : new).isExecutable,
            isOwnerOnly: (old.isOwnerOnly == new.isOwnerOnly ? self : new).isOwnerOnly,
            modified: (old.modified == new.modified ? self : new).modified)
    }

    /// Returns these attributes, with the values that `a` and `b` have in common.
    func adoptingAgreement(_ a: Self, _ b: Self) -> Self {
        Self(
            isExecutable: (a.isExecutable == b.isExecutable ? a : self).isExecutable,
            isOwnerOnly: (a.isOwnerOnly == b.isOwnerOnly ? a : self).isOwnerOnly,
            modified: (a.modified == b.modified ? a : self).modified)
    }
}
