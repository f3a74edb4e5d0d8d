import OrderedStorage
import Primitives
import Wire

extension Notifications {
    /// Warns a drive's owner, or updates the numbers of that warning.
    func warn(of change: MassChange, by user: UserName, in tree: DriveTree) {
        guard let owner = UserName(tree.owner.text) else { return }
        let warning = UserNotification(
            recipient: owner, kind: .massChange, item: DriveItem(.root, in: tree.name),
            origin: tree.name, name: tree.name.text, actors: [user.text], time: self.entry.now,
            first: self.entry.version, last: self.entry.version, count: 1, massChange: change)
        self.entry.put(warning.topic, warning)
    }

    /// Tells a drive's owner about a file if it is damaged.
    func reportDamage(of item: Item, in tree: DriveTree) throws(StoreError) {
        guard item.file?.details.hashState == .damaged, let owner = UserName(tree.owner.text)
        else { return }
        try self.queue(
            .fileDamaged, for: owner, about: DriveItem(item.number, in: tree.name),
            named: item.name.description, by: nil, from: tree.name)
    }

    /// Notifies the creator of a file request that a new file is in the last of `folders`.
    func stored(
        by subject: Subject, from sender: String?, in folders: [Item], of tree: DriveTree
    ) throws(StoreError) {
        guard let sender, let item = subject.scope?.item,
            let folder = folders.first(where: { $0.number == item.number })
        else { return }
        try self.queue(
            .filesReceived, for: subject.user, about: item, named: tree.title(of: folder),
            by: sender, from: tree.name)
    }
}
