import Catalog
import ObjectAccess
import Primitives

/// The files that a folder's copy to another drive lacks, because virus scanning withholds them.
struct SkippedFiles {
    /// With more, the whole copy fails.
    private static let maxCount = 10_000

    private var numbers: [ItemNumber] = []
    private(set) var first: (path: String, verdict: ScanVerdict)?

    mutating func add(_ entry: DriveWalk.Entry, _ verdict: ScanVerdict) throws {
        guard self.numbers.count < Self.maxCount else { throw Denial.quarantined(verdict) }
        self.numbers.append(entry.item.number)
        if self.first == nil { self.first = (entry.path, verdict) }
    }

    /// A sentence for the user, without a final period.
    var summary: String {
        let (count, path) = (self.numbers.count, self.first?.path ?? "")
        return count == 1
            ? "1 file was skipped, because virus scanning blocks it: \(path)"
            : "\(count) files were skipped, because virus scanning blocks them. One is \(path)"
    }

    /// Finishes a move: deletes everything in its source except these files and their folders.
    /// They must not go to the trash, where they would expire.
    ///
    /// - Throws: `DriveRefusal.changed` if the source has changed since the job began.
    func deleteOthers(of job: DriveJob, _ drives: DriveAccess, by mover: LiveSubject) async throws {
        func drive() async throws -> DriveHandle {
            let subject = try await mover.current(deadline: drives.stepDeadline)
            return drives.drive(job.source.drive, for: subject)
        }
        var kept = Set(self.numbers)
        for number in self.numbers {
            let found = try await drive().find(ItemPath(from: number))
            kept.formUnion(found.located.folders.map(\.number))
        }
        let source = try await drive().find(ItemPath(from: job.source.number))
        guard source.item.change == job.sourceChange else { throw DriveRefusal.changed }
        var (folders, moved) = ([job.source.number], [Item]())
        func deleteMoved() async throws {
            let results = await drives.deleteMoved(
                all: exchange(&moved, with: []).map { ($0, $0.change) }, in: job.source.drive,
                by: try await mover.current(deadline: drives.stepDeadline), isMoved: job.isMarked)
            for result in results { try result.get() }
        }
        while let folder = folders.popLast() {
            var children = try await drive().children(of: folder)
            while let child = try await children.next() {
                if kept.contains(child.number) {
                    if child.isFolder { folders.append(child.number) }
                    continue
                }
                // What has arrived or changed since the check above wasn't copied.
                guard child.change <= job.sourceChange else { throw DriveRefusal.changed }
                moved.append(child)
                if moved.count == CatalogLimits.filesPerCommand { try await deleteMoved() }
            }
        }
        try await deleteMoved()
    }
}
