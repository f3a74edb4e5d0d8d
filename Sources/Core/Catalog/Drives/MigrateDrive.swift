import OrderedStorage
import Primitives
import Wire

/// The rewrites of a drive's stored rows, in the order in which they run. Raw values count up from
/// 0, and never change.
///
/// A migration begins once the drive's group has its version, and runs in steps, between which
/// users change the drive. So commands write the new format as soon as it has begun, and readers
/// rely on that format only once it has finished.
enum DriveMigration: UInt8, CaseIterable {
    /// Builds the `SpellingIndex`, and `Tables.subfolders` with it.
    case spellings = 0

    /// The cluster version whose formats it writes.
    var version: ClusterVersion {
        switch self {
        case .spellings: .release04
        }
    }

    /// Migrates up to `maxRows` rows.
    ///
    /// - Parameter position: What the previous step has returned. It is empty for the first.
    /// - Returns: The position for the next step, or `nil` at the end.
    fileprivate func step(
        after position: [UInt8], maxRows: Int, in tree: DriveTree
    ) throws(StoreError) -> [UInt8]? {
        switch self {
        case .spellings: try tree.spellings.migrate(after: position, maxRows: maxRows)
        }
    }
}

/// How far a drive has come in the list of `DriveMigration`s. It is in the drive's row, so it goes
/// through slot moves, backups and restores with the rows that it describes.
@Wire struct MigrationProgress: WireMessage, Equatable {
    var finishedCount: UInt8 = 0
    /// The position within the next migration, or `nil` if that hasn't begun.
    @Limit(CatalogLimits.rowKeyBytes) var position: [UInt8]?

    /// Returns the progress of a drive that is created at a version, and has nothing to migrate.
    static func ofNewDrive(at version: ClusterVersion) -> Self {
        Self(finishedCount: UInt8(DriveMigration.allCases.count { $0.version <= version }))
    }

    func hasFinished(_ migration: DriveMigration) -> Bool {
        migration.rawValue < self.finishedCount
    }

    func hasBegun(_ migration: DriveMigration) -> Bool {
        self.hasFinished(migration)
            || migration.rawValue == self.finishedCount && self.position != nil
    }

    /// Returns the migration to begin or continue, or `nil` if `version` allows no further one.
    fileprivate func next(at version: ClusterVersion) -> DriveMigration? {
        DriveMigration(rawValue: self.finishedCount).flatMap { $0.version <= version ? $0 : nil }
    }
}

extension Drive {
    /// Whether the drive has finished all migrations that this release knows.
    public var isMigrated: Bool { self.derived.migrations.next(at: .supported.upperBound) == nil }
}

/// Runs one step of a drive's next `DriveMigration`, if it has one.
@Wire public struct MigrateDrive: Command {
    public static let rules = CommandRules(
        tag: 410, scope: .dataGroups, proposer: .leader, isIdempotent: true, grows: true)
    public typealias Outcome = AdvanceWork.Outcome
    static let rowsPerStep = 512

    @Label("_") public let drive: BucketName
    @Limit(Self.rowsPerStep) public let maxRows: Int

    public var slot: Slot? { self.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        // An entry has steps for many drives, since most are small. If all were large, users'
        // commands would wait for too long behind it. So the later steps wait for the next entry.
        guard entry.totalRows < CatalogLimits.rowsPerEntry / 4,
            let tree = try entry.tree(of: self.drive)
        else { return .workRecorded }
        var progress = tree.drive.derived.migrations
        guard let migration = progress.next(at: try entry.view.clusterVersion()) else {
            return .workRecorded
        }
        progress.position = try migration.step(
            after: progress.position ?? [], maxRows: self.maxRows, in: tree)
        if progress.position == nil { progress.finishedCount += 1 }
        tree.drive.derived.migrations = progress
        return .workRecorded
    }
}

/// Finds the drives of a group that await a `DriveMigration`. It stays at each until that is done.
///
/// Adopted slots may bring more such drives, so the caller must then begin a new pass.
public struct MigrationPass: Sendable {
    private static let maxDrivesRead = 2_000
    private static let maxCommands = 64

    /// The group's version when the pass began. If that changes, it starts over.
    private var version: ClusterVersion?
    /// The drive up to which none awaits a migration.
    private var last: BucketName?
    public private(set) var isFinished = false

    public init() {}

    /// Reads some more drives, and returns the commands that are due for them.
    public mutating func due(in view: CatalogView) throws(StoreError) -> [MigrateDrive] {
        let version = try view.clusterVersion()
        if version != self.version {
            (self.version, self.last) = (version, nil)
            self.isFinished = MigrationProgress().next(at: version) == nil
        }
        guard !self.isFinished else { return [] }
        let cursor = view.scan(Tables.drives.all.after(self.last))
        var commands: [MigrateDrive] = []
        for _ in 0..<Self.maxDrivesRead where commands.count < Self.maxCommands {
            guard let row = try cursor.next() else {
                self.isFinished = commands.isEmpty
                break
            }
            let name = try row.fields()
            if try row.value().derived.migrations.next(at: version) != nil,
                try view.owns(name.slot), try view.drive(name).opened()?.item(.root) != nil
            {
                commands.append(MigrateDrive(name, maxRows: MigrateDrive.rowsPerStep))
                continue
            }
            // Each step of a large drive would read all the drives after it again.
            guard commands.isEmpty else { break }
            self.last = name
        }
        return commands
    }
}
