import OrderedStorage
import Primitives

extension OpenEntry {
    var notifications: Notifications { Notifications(entry: self) }
    var globalIndex: GlobalIndex { GlobalIndex(entry: self) }
    var auditQueue: AuditQueue { AuditQueue(entry: self) }

    /// The subject of the running command, if it has one.
    var commandSubject: Subject? {
        guard let command = self.command else { return nil }
        let cache = self.cache(CachedSubject.self)
        if cache.commandChanges != self.commandChanges {
            cache.commandChanges = self.commandChanges
            cache.subject = (command as? any SubjectCommand)?.subject
        }
        return cache.subject
    }

    /// Creates a drive's bucket, row and root folder. The name must be unused.
    func createDrive(
        _ name: BucketName, of user: UserName, wrappedKey: [UInt8], quotaBytes: UInt64?
    ) throws(StoreError) {
        let bucket = Bucket(
            name: name, version: self.version, owner: user.owner, created: self.now,
            wrappedKey: wrappedKey, isDrive: true)
        try self.add(Tables.buckets[name], bucket)
        self.invalidate(.bucket(name))
        var drive = Drive(quotaBytes: quotaBytes)
        drive.derived.coverage = try self.view.coverageOfNewDrives()
        drive.derived.typeCounts = FileTypeCounts()
        drive.derived.migrations = .ofNewDrive(at: try self.view.clusterVersion())
        self.put(Tables.drives[name], drive)
        guard let tree = try self.tree(of: name) else { return }
        let sums = tree.spellings.sumsOfNewFolder()
        try tree.write(
            Item(.root, in: .none, .root, at: self.now, by: user, self.version, .folder(sums)))
    }

    /// Returns a drive's tree, or `nil` if the drive doesn't exist.
    ///
    /// - Throws: `StoreError.aborted` if the command's client has been fenced.
    func tree(of drive: BucketName) throws(StoreError) -> DriveTree? {
        let cache = self.cache(CachedTrees.self)
        let known = cache.trees.first { $0.name == drive }
        guard let tree = try known == nil ? DriveTree(self, drive) : known else { return nil }
        if known == nil { cache.trees.append(tree) }
        try FenceWriter.check(tree)
        return tree
    }

    /// Writes the cached trees, unless the command is one of those that share them.
    ///
    /// A `DriveTree` collects changes to a drive in memory. Consecutive `ItemCommand`s share it, so
    /// that it is written once. Other commands access the drive's rows directly, and would miss
    /// those changes.
    func finishTrees(unless command: any Command) throws(StoreError) {
        let cache = self.cache(CachedTrees.self)
        guard !cache.trees.isEmpty, !(type(of: command) is any ItemCommand.Type) else { return }
        try cache.settle()
    }
}

/// The subject of one of the entry's commands. The checks of each written item ask for it several
/// times, and each cast to `SubjectCommand` would copy the whole command.
private final class CachedSubject: EntryCache {
    var commandChanges: Int?
    var subject: Subject?
}

/// The drive trees being changed. Their rows are written after the last of a run of drive commands.
private final class CachedTrees: EntryCache {
    var trees: [DriveTree] = []

    func settle() throws(StoreError) {
        for tree in self.trees { try tree.finish() }
        self.trees = []
    }
}
