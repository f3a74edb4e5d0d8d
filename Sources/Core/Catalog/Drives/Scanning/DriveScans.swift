import OrderedStorage
import Primitives

// A verdict belongs to content, but background work goes by files. So a file's task stands for all
// of its content that is due: the current one and its old versions, also while it is in the trash.
//
// Invariant: while scanning is on, whatever is due belongs to a file that has a task, or that the
// drive's pass has yet to reach. If Ada uploads a virus and overwrites it at once, the second write
// replaces the task with one of a newer revision. A report on the old task then has no effect, and
// the edge that gets the new one finds both versions.

/// Keeps a drive's verdicts and their tasks while a log entry is evaluated.
struct DriveScans {
    let tree: DriveTree

    private var entry: OpenEntry { self.tree.entry }
    private var work: DriveWork { DriveWork(.scan, in: self.tree.name) }
    var policy: ScanPolicy? { self.tree.drive.derived.coverage.scan }

    /// Notes that a file gets some content, as its current or an old version. In a drive that was
    /// never scanned, a user's upload reads no row.
    func admit(_ file: StoredFile, to item: ItemNumber) throws(StoreError) {
        // A visitor's upload is marked even while the drive has no policy. The policy may be on its
        // way, and the content would then count as a user's own forever.
        var isByVisitor = self.tree.subject?.link != nil || file.details.isUntrusted
        // A user's browser also saves what visitors have typed.
        if !isByVisitor, self.entry.command is SaveText {
            let editing = try self.entry.view.get(Tables.editing[self.tree.name, item])
            isByVisitor = editing?.hadVisitor == true
        }
        guard self.policy != nil || isByVisitor else { return }
        let key = Tables.scans[self.tree.name, file.head.manifest]
        let known = try self.entry.view.get(key)
        var row = known ?? ScanRow.assumed(for: file, of: item)
        // A visitor who copies or moves a file hasn't supplied its content.
        let isReuse = self.entry.command is CopyFile || self.entry.command is MoveItem
        if known == nil, isByVisitor, !isReuse { row.isFromStranger = true }
        if known == nil, row.isFromStranger { try self.entry.set(key, to: row) }
        guard let policy = self.policy, row.isDue(under: policy) else { return }
        let (work, task) = (self.work, WorkTask(item: item, revision: self.entry.version))
        try work.update(in: self.entry) { (cursor) throws(StoreError) in
            try work.setTask(of: item, to: task, &cursor, in: self.entry)
        }
    }

    /// Applies a change of the policy, and starts a pass over all files if any may be due.
    func policyChanged(from old: ScanPolicy?) throws(StoreError) {
        guard let policy = self.policy, policy != old else { return }
        self.tree.invalidate()
        self.entry.invalidate(.drive(self.tree.name))
        // The strict rule also blocks what couldn't be scanned before.
        if policy.isOn, policy.isStrict, old?.isOn != true || old?.isStrict != true,
            try self.entry.view.contains(Tables.findings.prefix(0, self.tree.name)),
            try self.entry.view.clusterVersion() >= .release04
        {
            try self.tellAdministrators(.releaseNeeded, named: self.tree.name.text)
        }
        guard policy.isOn, old?.isOn != true || old?.generation != policy.generation else { return }
        let version = self.entry.version
        try self.work.update(in: self.entry) { cursor in
            cursor.position = WorkPosition(since: VersionID(rawValue: 0))
            (cursor.woken, cursor.backlog.isScanning) = (version, true)
        }
    }

    /// Writes a row. A new verdict drops cached answers, which also has leases checked again, and
    /// is reported if it blocks or releases the content.
    func replace(_ old: ScanRow, with new: ScanRow, of content: ManifestID) throws(StoreError) {
        var row = new
        if row.verdict != old.verdict { row.time = self.entry.now }
        try self.entry.set(Tables.scans[self.tree.name, content], to: row)
        guard row.verdict != old.verdict, let policy = self.policy else { return }
        // Nothing lists the files that share a manifest. Most scans change nobody's access, and
        // those must not empty the caches of the whole drive.
        let changesAccess = row.mayRead(under: policy) != old.mayRead(under: policy)
        // A finding ends editing, even of content that was unreadable before.
        let isFinding = row.verdict.isInfected && !old.verdict.isInfected
        self.tree.invalidate(only: changesAccess || isFinding ? nil : row.item)
        if isFinding { self.entry.invalidate(.access(self.tree.name)) }
        self.entry.invalidate(.drive(self.tree.name))
        if isFinding, let signature = row.verdict.signature {
            try self.tellAdministrators(.virusFound, named: signature)
            return try self.tellOwner(.fileQuarantined, about: row.item)
        }
        guard try self.entry.view.clusterVersion() >= .release04 else { return }
        if old.verdict.reason == nil, row.verdict.reason != nil, !row.mayRead(under: policy) {
            try self.tellAdministrators(.releaseNeeded, named: self.tree.name.text)
            try self.tellOwner(.fileBlocked, about: row.item)
        } else if changesAccess, case .released = row.verdict {
            try self.tellOwner(.fileReleased, about: row.item)
        }
    }

    /// Notifies the administrators, who don't get the file's name.
    private func tellAdministrators(
        _ kind: UserNotification.Kind, named name: String
    ) throws(StoreError) {
        let drive = self.tree.name
        try self.entry.notifications.queue(
            kind, for: .everyone, about: DriveItem(.root, in: drive), named: name, by: nil,
            from: drive)
    }

    private func tellOwner(
        _ kind: UserNotification.Kind, about number: ItemNumber
    ) throws(StoreError) {
        guard let owner = UserName(self.tree.owner.text),
            let item = try self.tree.view.item(number)
        else { return }
        try self.entry.notifications.queue(
            kind, for: owner, about: DriveItem(number, in: self.tree.name),
            named: item.name.description, by: nil, from: self.tree.name)
    }
}

extension DriveTree {
    var scans: DriveScans { DriveScans(tree: self) }
}
