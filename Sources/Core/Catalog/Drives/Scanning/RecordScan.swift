import OrderedStorage
import Primitives
import Wire

/// Content that is due for a scan.
@Wire public struct DueContent: WireMessage, Equatable {
    public let file: DriveItem
    public let content: ManifestID
    public let sizeBytes: UInt64
    /// Whether a file request has delivered it, which matters if it has no `ScanRow` yet.
    let hasSender: Bool
    /// The `ScanPolicy.generation` when the content was found to be due.
    ///
    /// `RequestRescan` raises it. A clean result from before that doesn't count as the new scan.
    let generation: UInt64
}

/// Finds the newest content of a file that is due for a scan. It checks no permission, since it
/// serves only background work, and also finds files in the trash.
@Wire public struct DueContentQuery: Query {
    public static let rules = QueryRules(tag: 28, mayAnswerFromMemory: false)
    private static let maxVersionsRead = 256

    @Label("of") public let file: DriveItem
    /// The previous result's `next`.
    public var after: VersionID?

    public var slot: Slot? { self.file.drive.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundDueContent> {
        let (name, number) = (self.file.drive, self.file.number)
        let drive = view.drive(name)
        guard let policy = try drive.scanPolicy(), policy.isOn,
            let current = try drive.item(number)?.file
        else { return .found(FoundDueContent()) }
        if self.after == nil, let due = try self.due(current, under: policy, view) {
            return .found(due)
        }
        // Even one that has got a verdict through a copy, since only `RecordScan` takes it off the
        // list.
        if self.after == nil,
            let id = try view.scan(Tables.unscannedSaves.prefix(name, number)).next()?.fields().2,
            let save = try view.get(Tables.retainedSaves[name, number, id])
        {
            return .found(try self.found(save.version.file, under: policy, view))
        }
        let versions = view.scan(
            Tables.fileVersions.prefix(name, number).after(self.after.map { (name, number, $0) }))
        var last = self.after
        for _ in 0..<Self.maxVersionsRead {
            guard let row = try versions.next() else { return .found(FoundDueContent()) }
            if var due = try self.due(try row.value().file, under: policy, view) {
                // The next query begins at this same version, and passes it once its scan is
                // recorded.
                due.next = last
                return .found(due)
            }
            last = try row.fields().2
        }
        return .found(FoundDueContent(next: last))
    }

    private func due(_ stored: StoredFile, under policy: ScanPolicy, _ view: CatalogView)
        throws(StoreError) -> FoundDueContent?
    {
        let row = try view.drive(self.file.drive).scanRow(of: stored, self.file.number)
        guard row.isDue(under: policy) else { return nil }
        return try self.found(stored, under: policy, view)
    }

    private func found(_ stored: StoredFile, under policy: ScanPolicy, _ view: CatalogView)
        throws(StoreError) -> FoundDueContent
    {
        let (head, drive) = (stored.head, self.file.drive)
        return FoundDueContent(
            target: DueContent(
                file: self.file, content: head.manifest, sizeBytes: head.size,
                hasSender: stored.details.sender != nil, generation: policy.generation),
            object: try FoundObject(head, in: drive, withManifest: true, view))
    }
}

/// The result of a `DueContentQuery`. If all of it is `nil`, nothing is due.
@Wire public struct FoundDueContent: WireMessage, Equatable {
    public var target: DueContent?
    public var object: FoundObject?
    /// The old version after which to ask again, or `nil` to start over.
    public var next: VersionID?
}

/// Records a scanner's answer.
@Wire public struct RecordScan: Command {
    public static let rules = CommandRules(
        tag: 34, scope: .dataGroups, proposer: .edge, isIdempotent: true)
    public typealias Outcome = AdvanceWork.Outcome

    @Label("_") public let result: ScanVerdict
    @Label("of") public let target: DueContent

    public var slot: Slot? { self.target.file.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let (target, drive) = (self.target, self.target.file.drive)
        guard let tree = try entry.tree(of: drive), let policy = tree.scans.policy,
            try entry.view.manifest(target.content, in: drive) != nil
        else { return .workRecorded }
        let old =
            try entry.view.get(Tables.scans[drive, target.content])
            ?? ScanRow(
                isFromStranger: target.hasSender, item: target.file.number,
                sizeBytes: target.sizeBytes)
        // A task may run twice, at scanners with different signatures. A finding always counts, but
        // a late `OK` must not undo one.
        let isCurrent = target.generation == policy.generation
        var row = old
        if self.result.isInfected || (isCurrent && old.isDue(under: policy)) {
            (row.verdict, row.item) = (old.verdict.updated(by: self.result), target.file.number)
            row.generation = policy.generation
            try tree.scans.replace(old, with: row, of: target.content)
        }
        try RetainedSaves(tree: tree).note(row.verdict, on: target.content, of: target.file.number)
        return .workRecorded
    }
}

/// Has all content of all drives scanned again. Verdicts hold until they are replaced.
@Wire public struct RequestRescan: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 35, scope: .dataGroups, proposer: .operator, isIdempotent: true)
    public typealias Outcome = AdvanceWork.Outcome

    /// The row whose revision is the `ScanPolicy.generation`. It is no `ConfigSection`'s.
    static var key: RowKey<ConfigRow> { Tables.config("rescan") }

    public var slot: Slot? { AccountPolicy.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var row = try entry.view.get(Self.key) ?? ConfigRow()
        (row.revision, row.changed) = (row.revision &+ 1, entry.now)
        try entry.set(Self.key, to: row)
        return .workRecorded
    }
}
