import OrderedStorage
import Primitives
import Wire

/// Releases a lock that covers an item (RFC 4918 §9.11). A manager of the locked item may break
/// another user's lock, which is audited.
@Wire public struct UnlockItem: ItemCommand {
    public static let rules = CommandRules(tag: 201, scope: .dataGroups, proposer: .edge)

    @Label("_") public let token: LockToken
    @Label("on") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let target = try tree.view.require(self.path, for: self.subject, as: .editor)
        let locks = try tree.locks.view.covering(target.path.items)
        guard let lock = locks.first(where: { $0.token == self.token }) else {
            throw DriveRefusal.noSuchLock
        }
        let locked = target.path.items(through: lock)
        if lock.holder != self.subject.user {
            guard try tree.allows(.manager, to: self.subject, on: locked) else {
                throw DriveRefusal.forbidden
            }
            try tree.entry.audit(
                .lockBroken, by: self.subject, item: lock.item,
                name: tree.title(of: locked.last ?? target.item), in: self.drive,
                details: [.user: lock.holder.text])
        }
        try tree.locks.update(Tables.locks[self.drive, ItemLocks.path(locked)]) { locks in
            locks.filter { $0.token != self.token }
        }
        return try tree.report(target, as: nil)
    }
}
