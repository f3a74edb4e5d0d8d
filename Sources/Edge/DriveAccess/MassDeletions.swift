import Catalog
import IORuntime
import Primitives

/// Many items that somebody's programs have deleted from a drive in a short time, perhaps by mistake.
package struct MassDeletion: Equatable, Sendable {
    /// When the first and the last of them were deleted.
    package var since: Timestamp
    package var until: Timestamp
    package var items: UInt64
    package var users: [UserName]

    /// An entry of the trash.
    package struct Entry: Equatable, Sendable {
        package let time: Timestamp
        /// The item itself and everything below it.
        package let items: UInt64
        package let user: UserName

        package init(at time: Timestamp, items: UInt64, by user: UserName) {
            self.time = time
            self.items = items
            self.user = user
        }
    }

    /// Deletions with a longer pause between them are apart.
    package static let period: Duration = .seconds(60)
    private static let manyItems: UInt64 = 1_000
    /// A part of a smaller drive is nothing to speak of.
    private static let minItems: UInt64 = 50

    /// The mass deletions among entries of the trash: more than 1,000 items within a minute, or more than half of the
    /// drive.
    ///
    /// - Parameters:
    ///   - entries: the latest first.
    ///   - present: how many items the drive has now.
    package static func find(in entries: [Entry], present: UInt64) -> [MassDeletion] {
        var found: [MassDeletion] = []
        var rest = entries[...]
        while let last = rest.first {
            // Everything without a pause belongs together.
            var end = rest.startIndex + 1
            while end < rest.endIndex, rest[end - 1].time < rest[end].time + Self.period {
                end += 1
            }
            let together = rest[..<end]
            rest = rest[end...]
            let items = together.reduce(0) { $0 + $1.items }
            let most = self.maxInPeriod(together)
            let isHalf = present + items >= Self.minItems && most > (present + items) / 2
            guard let first = together.last, most > Self.manyItems || isHalf else { continue }
            found.append(
                MassDeletion(
                    since: first.time, until: last.time, items: items,
                    users: Set(together.map(\.user)).sorted { $0.text < $1.text }))
        }
        return found
    }

    private static func maxInPeriod(_ entries: ArraySlice<Entry>) -> UInt64 {
        var (most, sum) = (UInt64(0), UInt64(0))
        var start = entries.startIndex
        for entry in entries {
            sum += entry.items
            while entries[start].time > entry.time + Self.period {
                sum -= entries[start].items
                start += 1
            }
            most = max(most, sum)
        }
        return most
    }
}

extension DriveAccess {
    /// How far back mass deletions are looked for.
    private static let lookBack: Duration = .seconds(-7 * 86_400)
    private static let maxEntries = 10_000

    /// What somebody may have deleted from a drive by mistake. Only the trash knows, so deleting costs nothing more.
    package func massDeletions(
        in drive: BucketName, for subject: some SubjectConvertible, deadline: Instant
    ) async throws(DriveError) -> [MassDeletion] {
        let use = try await self.ask(DriveQuery(drive, for: subject), deadline: deadline)
        let trash = try await self.trash(
            of: drive, for: subject, since: self.environment.wallClock + Self.lookBack,
            deadline: deadline)
        let entries = trash.compactMap { place -> MassDeletion.Entry? in
            guard case .deleted(let time, let user) = place.item.state else { return nil }
            return MassDeletion.Entry(at: time, items: place.item.count, by: user)
        }
        // The drive's own folder is none of its items.
        return MassDeletion.find(in: entries, present: use.root.count - 1)
    }

    /// The latest entries of the trash, the latest first.
    private func trash(
        of drive: BucketName, for subject: some SubjectConvertible, since: Timestamp,
        deadline: Instant
    ) async throws(DriveError) -> [LocatedItem] {
        var (found, after) = ([LocatedItem](), TrashPlace?.none)
        while found.count < Self.maxEntries {
            let page = try await self.ask(
                TrashQuery(of: drive, for: subject, after: after), deadline: deadline)
            found += page.items.prefix { $0.item.wasDeleted(since: since) }
            guard let next = page.next, next.deleted >= since else { break }
            after = next
        }
        return found
    }

    /// Brings back everything that was deleted in a time, to where it was.
    ///
    /// - Parameter stepTimeout: for each of them.
    /// - Returns: how many entries of the trash came back, and how many could not.
    package func restoreAll(
        in drive: BucketName, since: Timestamp, until: Timestamp, by subject: Subject,
        stepTimeout: Duration
    ) async throws(DriveError) -> (restored: Int, failed: Int) {
        let deleted = try await self.trash(
            of: drive, for: subject, since: since, deadline: self.environment.now + stepTimeout
        ).filter { !$0.item.wasDeleted(since: until + .milliseconds(1)) }
        let results = await self.restore(
            deleted.map { ($0, drive) }, by: subject, stepTimeout: stepTimeout)
        let restored = results.count { if case .success = $0 { true } else { false } }
        return (restored, results.count - restored)
    }
}

extension Item {
    /// The item itself and everything below it.
    fileprivate var count: UInt64 { self.sums.map { 1 + $0.files + $0.folders } ?? 1 }

    fileprivate func wasDeleted(since time: Timestamp) -> Bool {
        if case .deleted(let deleted, _) = self.state { deleted >= time } else { false }
    }
}
