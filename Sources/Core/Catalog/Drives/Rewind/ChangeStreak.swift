import OrderedStorage
import Primitives
import Wire

/// One device's recent overwrites and deletions in a drive.
///
/// Each file prolongs the streak by its share of `period`. So everyday work ends it again and
/// again, while anything that reaches the `threshold` within that time keeps it going.
///
/// A streak detects mass changes, such as those of ransomware. For example, a drive of 400 files
/// has a threshold of 100, and each file adds 72 seconds. Overwriting a file every 5 minutes never
/// gets far, but overwriting one every second leads to a warning at the 100th.
@Wire struct ChangeStreak: WireMessage, Equatable {
    static let maxPerDrive = 8
    private static let period: Duration = .seconds(7_200)
    fileprivate static let maxPause: Duration = .seconds(1_800)
    /// This many changes before the only pause are taken for the user's own work.
    private static let maxStraySteps: UInt64 = 4

    @Wire struct Tally: WireMessage, Equatable {
        var start: Timestamp
        var changed: UInt64 = 0
        var deleted: UInt64 = 0

        var files: UInt64 { self.changed &+ self.deleted }

        fileprivate mutating func add(_ other: Tally) {
            self.start = min(self.start, other.start)
            self.changed &+= other.changed
            self.deleted &+= other.deleted
        }
    }

    /// A hash of the user and the session's label.
    let device: UInt64
    /// The `VersionID.position` of the first change. Newer content doesn't count, so each file
    /// counts once, and temporary files never.
    let first: UInt64
    /// The number of files in the drive at that point.
    let driveFiles: UInt64
    var last: Timestamp
    var end: Timestamp
    var all: Tally
    /// `all` without the stray changes at its start, or `nil` if it has none.
    var withoutStrays: Tally?
    /// The number of files, including renamed ones.
    var steps: UInt64 = 0

    fileprivate var threshold: UInt64 { min(max(self.driveFiles / 4, 20), 1_000) }
    fileprivate var isMassive: Bool { self.all.files >= self.threshold }

    fileprivate mutating func add(_ step: Tally, at now: Timestamp) {
        if !self.isMassive, now >= self.last + RewindActivity.pause || step.files >= self.threshold
        {
            self.withoutStrays = self.steps <= Self.maxStraySteps ? Tally(start: now) : nil
        }
        self.all.add(step)
        self.withoutStrays?.add(step)
        let files = min(max(step.files, 1), self.threshold)
        self.steps &+= files
        self.last = now
        let earned = self.isMassive ? Self.maxPause : Self.period * files / self.threshold
        self.end = min(self.end + earned, now + Self.maxPause)
    }
}

/// Follows a drive's `ChangeStreak`s, and warns its owner of each `MassChange`.
struct MassChangeWatch {
    let tree: DriveTree

    func noteOverwrite(of item: Item, with new: StoredFile, in folders: [Item]) {
        // WebDAV clients create an empty file first, and a repeated import loses nothing.
        guard let old = item.file, old.head.size > 0, old.head.etag != new.head.etag,
            old.details.contentHash == nil || old.details.contentHash != new.details.contentHash
        else { return }
        self.note(.init(start: self.tree.entry.now, changed: 1), of: item, in: folders)
    }

    func noteDeletion(of item: Item, in folders: [Item]) throws(StoreError) {
        let files = item.sums?.files ?? 1
        guard files > 0, !(self.tree.entry.command is RemoveCopy) else { return }
        let start = try self.timeOfCopy(of: item) ?? self.tree.entry.now
        self.note(.init(start: start, deleted: files), of: item, in: folders)
    }

    /// A rename loses nothing, but may be how a mass change begins.
    func noteRename(of item: Item, in folders: [Item]) {
        if !item.isFolder { self.note(.init(start: self.tree.entry.now), of: item, in: folders) }
    }

    /// Once the damage is being repaired, further damage deserves a new warning.
    func noteRepair() {
        guard self.tree.drive.streaks.contains(where: \.isMassive) else { return }
        self.tree.drive.streaks.removeAll(where: \.isMassive)
    }

    /// Ransomware may write `a.txt.locked` before it deletes `a.txt`. Returns when it did.
    private func timeOfCopy(of item: Item) throws(StoreError) -> Timestamp? {
        guard let head = item.file?.head else { return nil }
        let place = ItemLocation.child(of: item.folder, key: item.name.key + [UInt8(ascii: ".")])
        let rows = self.tree.entry.view.scan(Tables.items.prefix(self.tree.name, place))
        guard let copy = try rows.next()?.value(), !copy.isFolder, copy.bytes >= head.size,
            copy.created > head.modified, self.tree.entry.now < copy.created + ChangeStreak.maxPause
        else { return nil }
        return copy.created
    }

    private func note(_ step: ChangeStreak.Tally, of item: Item, in folders: [Item]) {
        let (entry, now) = (self.tree.entry, self.tree.entry.now)
        guard let subject = self.tree.subject, let files = folders.first?.sums?.files else {
            return
        }
        if subject.isHarmless, subject.manages(self.tree.owner) { return self.noteRepair() }
        let label = subject.origin?.device ?? ""
        let fresh = ChangeStreak(
            device: StableHash.of("\(subject.user) \(label)".utf8), first: entry.version.position,
            driveFiles: files, last: now, end: now, all: .init(start: now))
        var streaks = self.tree.drive.streaks.filter { $0.last <= now && now <= $0.end }
        var streak = streaks.first { $0.device == fresh.device } ?? fresh
        let content = item.file?.head.version ?? item.createdChange
        if content.position >= streak.first, step.files < streak.threshold {
            // Files that were imported during a streak need one of their own.
            guard !streak.isMassive, files >= streak.driveFiles &+ streak.threshold else { return }
            streak = fresh
        }
        streak.add(step, at: now)
        streaks.removeAll { $0.device == fresh.device }
        streaks.sort { ($0.steps, $0.first) > ($1.steps, $1.first) }
        self.tree.drive.streaks = streaks.prefix(ChangeStreak.maxPerDrive - 1) + [streak]

        guard streak.isMassive, step.files > 0 else { return }
        let tally = streak.withoutStrays ?? streak.all
        let change = MassChange(
            id: streak.first, device: label, before: tally.start + .milliseconds(-1),
            changed: tally.changed, deleted: tally.deleted)
        entry.notifications.warn(of: change, by: subject.user, in: self.tree)
    }
}
