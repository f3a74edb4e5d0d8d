import OrderedStorage
import Primitives
import Wire

/// Releases a lock that covers an item (RFC 4918 §9.11). A manager of the locked item may break
/// another user's lock, which is audited.
@Wire package struct UnlockItem: DriveCommand {
    package static let rules = CommandRules(tag: 201, scope: .dataGroups, proposer: .edge)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    package let token: LockToken

    package init(
        _ token: LockToken, on path: ItemPath, in drive: BucketName,
        by subject: some SubjectConvertible
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.token = token
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let found = try tree.view.find(self.path)
        if let refusal = try tree.refusal(of: self.subject, as: .editor, on: found.items) {
            return .driveRefused(refusal)
        }
        guard let item = found.item, found.isPresent else { return .driveRefused(.noSuchItem) }
        let locks = try tree.locks.view.covering(found.items)
        guard let lock = locks.first(where: { $0.token == self.token }) else {
            return .driveRefused(.noSuchLock)
        }
        let locked = found.items(through: lock)
        if lock.holder != self.subject.user {
            guard try tree.refusal(of: self.subject, as: .manager, on: locked) == nil else {
                return .driveRefused(.forbidden)
            }
            try entry.audit(
                .lockBroken, by: self.subject, item: lock.item,
                name: tree.title(of: locked.last ?? item), in: self.drive,
                details: [.user: lock.holder.text])
        }
        try tree.locks.update(CatalogKeys.locks(on: locked, in: self.drive)) { locks in
            locks.filter { $0.token != self.token }
        }
        return try tree.report(item, in: found.folders, for: self.subject, as: nil)
    }
}
