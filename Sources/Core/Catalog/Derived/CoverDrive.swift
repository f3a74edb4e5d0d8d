import OrderedStorage
import Primitives
import Wire

/// Sets a drive's `Coverage`, and has background work go over its existing files.
///
/// The coverage says which derived results, such as thumbnails, text and hashes, a drive's files
/// should have. If it grows, the affected kinds of work start over from the first change.
@Wire public struct CoverDrive: Command {
    public static let rules = CommandRules(
        tag: 248, scope: .dataGroups, proposer: .leader, isIdempotent: true)
    public typealias Outcome = AdvanceWork.Outcome
    private static let maxDrivesRead = 2_000
    private static let maxCommands = 64
    /// The rows that a command counts for `FileTypeCounts`. `SampleDrives` counts the rest.
    private static let maxCounted = 32

    @Label("_") public let drive: BucketName
    @Label("with") public let coverage: Coverage

    public var slot: Slot? { self.drive.slot }

    /// A `ScanPolicy` decides which files may be read, so it must reach drives on full disks too.
    /// That adds a bounded number of rows to each drive. The work that it starts waits for space.
    public var grows: Bool { self.coverage.scan == nil }

    /// Reads some of the group's drives, and returns commands for those that lack `coverage`.
    ///
    /// - Returns: Also the drive after which to continue, or `nil` at the end.
    public static func due(
        for coverage: Coverage, after last: BucketName?, in view: CatalogView
    ) throws(StoreError) -> (commands: [CoverDrive], last: BucketName?) {
        let cursor = view.scan(Tables.drives.all.after(last))
        var (commands, count) = ([CoverDrive](), 0)
        while let row = try cursor.next() {
            let (name, old) = (try row.fields(), try row.value().derived.coverage)
            if old.updated(to: coverage) != old, try view.owns(name.slot),
                try view.drive(name).item(.root)?.isPresent == true
            {
                commands.append(CoverDrive(name, with: coverage))
            }
            count += 1
            if count == Self.maxDrivesRead || commands.count == Self.maxCommands {
                return (commands, name)
            }
        }
        return (commands, nil)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .workRecorded }
        let old = tree.drive.derived.coverage
        let isNewer = self.coverage.revision > old.revision
        tree.drive.derived.coverage = old.updated(to: self.coverage)
        if tree.drive.typeCounts == nil {
            // Releases up to 0.2.0 have stored drives without them.
            var left = Self.maxCounted
            try tree.spaceCounter.resume(&left)
        }
        try tree.scans.policyChanged(from: old.scan)
        var kinds: [WorkKind] = isNewer ? [.thumbnails] : []
        if self.coverage.indexesText, isNewer || !old.indexesText { kinds.append(.text) }
        if self.coverage.checksHashes, !old.checksHashes { kinds.append(.fingerprints) }
        let files = try tree.view.item(.root)?.sums?.files ?? 0
        for kind in kinds where files > 0 {
            tree.drive.derived.coveredAt = entry.version
            try DriveWork(kind, in: self.drive).update(in: entry) { cursor in
                cursor.position = WorkPosition(since: VersionID(rawValue: 0))
                (cursor.woken, cursor.backlog.isScanning) = (entry.version, true)
            }
        }
        return .workRecorded
    }
}

/// Sets the `Coverage` with which a group's drives are created. Without it, a new drive would go
/// unscanned until the leader's next pass.
@Wire public struct CoverNewDrives: Command {
    public static let rules = CommandRules(
        tag: 47, scope: .dataGroups, proposer: .leader, isIdempotent: true)
    public typealias Outcome = AdvanceWork.Outcome

    @Label("with") public let coverage: Coverage

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        entry.put(Tables.coverage.key, self.coverage)
        return .workRecorded
    }
}

extension Coverage {
    /// Returns the coverage of a drive that has this one, and is given `wanted`.
    fileprivate func updated(to wanted: Coverage) -> Coverage {
        Coverage(
            revision: max(self.revision, wanted.revision), indexesText: wanted.indexesText,
            checksHashes: self.checksHashes || wanted.checksHashes,
            scan: wanted.scan ?? self.scan)
    }
}
