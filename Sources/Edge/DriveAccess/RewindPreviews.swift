import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Wire

/// Keeps the next lines of recent rewind previews, so that only their first page reads the folder's
/// history. A whole plan would be too large to keep.
package struct RewindPreviews: Sendable {
    /// The totals of a plan, and some of its changes with their paths.
    package struct Lines: Sendable {
        package typealias Line = (change: RewindPlan.Change, path: [ItemName]?, past: [ItemName]?)

        package let folder: LocatedItem
        package let counts: [RewindPlan.Change.Kind: Int]
        package let total: Int
        package let mayEvictHistory: Bool
        private let start: Int
        private var lines: [Line] = []
        fileprivate private(set) var sizeBytes = 0

        /// Takes the changes that are wanted now, and later ones up to `maxBytes`.
        fileprivate init(_ wanted: Range<Int>, of preview: FolderRewind.Preview) {
            let plan = preview.plan
            (self.folder, self.mayEvictHistory) = (preview.folder, plan.mayEvictHistory)
            (self.total, self.start) = (plan.changes.count, wanted.lowerBound)
            self.counts = plan.changes.reduce(into: [:]) { $0[$1.kind, default: 0] += 1 }
            for change in plan.changes.dropFirst(self.start) {
                if self.lines.count >= wanted.count, self.sizeBytes >= Self.maxBytes { break }
                let (path, past) = (plan.path(of: change.item), plan.pastPath(of: change.item))
                self.lines.append((change, path, past))
                let names = (path ?? []) + (past ?? [])
                self.sizeBytes += names.reduce(96) { $0 + 32 + $1.utf8.count }
            }
        }

        /// About 10,000 lines.
        private static let maxBytes = 2 << 20

        /// Returns the plan's changes in a range, or `nil` if some of them weren't kept.
        package func page(_ range: Range<Int>) -> ArraySlice<Line>? {
            let end = min(range.upperBound, self.total)
            guard self.start <= range.lowerBound, end <= self.start + self.lines.count else {
                return nil
            }
            return self.lines.dropFirst(range.lowerBound - self.start).prefix(range.count)
        }
    }

    private struct Key: Hashable {
        let folder: DriveItem
        let time: Timestamp
        /// The user, their teams and their scope, which decide how much history they see.
        let viewer: [UInt8]
    }

    private let cache = TTLCache<Key, Lines>(
        lifetime: .seconds(300), refreshAge: .seconds(300), maxEntries: 64, maxBytes: 8 << 20,
        sizeBytes: { $0.sizeBytes })

    /// Returns lines that include the wanted ones. They are planned again for a first page, and if
    /// the folder has changed.
    package static func lines(
        _ wanted: Range<Int>, of folder: ItemNumber, to time: Timestamp, in drive: DriveHandle,
        plan: () async throws -> FolderRewind.Preview
    ) async throws -> Lines {
        let (subject, environment) = (drive.subject, drive.access.environment)
        let cache = drive.access.rewindPreviews.cache
        let key = Key(
            folder: DriveItem(folder, in: drive.name), time: time,
            viewer: subject.recipients.flatMap { $0.encoded } + (subject.scope?.encoded ?? []))
        if wanted.lowerBound > 0, let kept = cache.fresh(key, at: environment.now),
            kept.page(wanted) != nil
        {
            // The user may have lost the grant that reached back so far, and kept a newer one.
            let now = try await drive.query(
                HistoryQuery(below: folder, since: time, in: drive.name, for: subject))
            if now.folder.role >= .editor, now.earliest <= time, !now.isTooEarly,
                now.folder.item.change == kept.folder.item.change
            {
                return kept
            }
        }
        let preview = try await plan()
        let lines = await environment.blocking(.compute) { Lines(wanted, of: preview) }
        _ = try await cache.value(
            key, in: environment, deadline: drive.deadline(), bypassCache: true
        ) { lines }
        return lines
    }
}
