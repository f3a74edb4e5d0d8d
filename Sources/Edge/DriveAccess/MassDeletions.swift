import Catalog
import IORuntime
import Primitives

/// A burst of deletions from a drive, which may have been a mistake.
package struct MassDeletion: Equatable, Sendable {
    /// The time of the first deletion. `until` is that of the last.
    package var since: Timestamp
    package var until: Timestamp
    package var items: UInt64
    package var users: [UserName]

    /// An entry in the trash.
    @Memberwise package struct Entry: Equatable, Sendable {
        @Label("at") package let time: Timestamp
        /// The number of deleted items: the entry itself and its descendants.
        package let items: UInt64
        @Label("by") package let user: UserName
    }

    /// A pause this long separates two bursts.
    package static let period: Duration = .seconds(60)
    private static let manyItems: UInt64 = 1_000
    /// Drives with fewer items are exempt from the rule about half of the drive.
    private static let minItems: UInt64 = 50

    /// Finds the bursts that deleted more than 1,000 items, or more than half of the drive, within
    /// a minute.
    ///
    /// - Parameters:
    ///   - entries: The trash entries, newest first.
    ///   - present: The number of items now in the drive.
    package static func find(in entries: [Entry], present: UInt64) -> [MassDeletion] {
        var found: [MassDeletion] = []
        var rest = entries[...]
        while let last = rest.first {
            // Consecutive deletions without a pause form one burst.
            var end = rest.startIndex + 1
            while end < rest.endIndex, rest[end - 1].time < rest[end].time + Self.period {
                end += 1
            }
            let together = rest[..<end]
            rest = rest[end...]
            let items = together.reduce(0) { $0 + $1.items }
            let peak = self.maxInPeriod(together)
            let isHalf = present + items >= Self.minItems && peak > (present + items) / 2
            guard let first = together.last, peak > Self.manyItems || isHalf else { continue }
            found.append(
                MassDeletion(
                    since: first.time, until: last.time, items: items,
                    users: Set(together.map(\.user)).sorted { $0.text < $1.text }))
        }
        return found
    }

    private static func maxInPeriod(_ entries: ArraySlice<Entry>) -> UInt64 {
        var (peak, sum) = (UInt64(0), UInt64(0))
        var start = entries.startIndex
        for entry in entries {
            sum += entry.items
            while entries[start].time > entry.time + Self.period {
                sum -= entries[start].items
                start += 1
            }
            peak = max(peak, sum)
        }
        return peak
    }
}

extension DriveHandle {
    /// How far back to search.
    private static let lookBack: Duration = .seconds(-7 * 86_400)
    private static let maxEntries = 10_000

    /// Returns a drive's mass deletions of the last week. They are derived from the trash, so
    /// detection adds no cost to deleting.
    package func massDeletions() async throws -> [MassDeletion] {
        let use = try await self.usage()
        let trash = try await self.trash(since: self.access.environment.wallClock + Self.lookBack)
        let entries = trash.compactMap { located -> MassDeletion.Entry? in
            guard case .deleted(let time, let user) = located.item.state else { return nil }
            return MassDeletion.Entry(at: time, items: located.item.count, by: user)
        }
        // The root folder doesn't count.
        return MassDeletion.find(in: entries, present: use.root.count - 1)
    }

    /// Returns the trash entries deleted since a time, newest first, up to about `maxEntries`.
    private func trash(since: Timestamp) async throws -> [LocatedItem] {
        let deadline = self.deadline()
        var (found, after) = ([LocatedItem](), TrashPosition?.none)
        while found.count < Self.maxEntries {
            let page = try await self.access.query(
                TrashQuery(of: self.name, for: self.subject, after: after), deadline: deadline)
            found += page.items.prefix { $0.item.wasDeleted(since: since) }
            guard let next = page.next, next.deleted >= since else { break }
            after = next
        }
        return found
    }

    /// Restores everything that was deleted within a time range, inclusive.
    ///
    /// - Returns: The numbers of trash entries that were and weren't restored, and whether the
    ///   search stopped at `maxEntries`.
    package func restoreAll(
        since: Timestamp, until: Timestamp
    ) async throws -> (restored: Int, failed: Int, isTruncated: Bool) {
        let trash = try await self.trash(since: since)
        let deleted = trash.filter { !$0.item.wasDeleted(since: until + .milliseconds(1)) }
        let results = await self.access.restore(
            deleted.map { ($0, self.name) }, by: self.subject)
        let restored = results.count { if case .success = $0 { true } else { false } }
        return (restored, results.count - restored, trash.count >= Self.maxEntries)
    }
}

extension Item {
    /// The number of items: this one and its descendants.
    fileprivate var count: UInt64 { self.sums.map { 1 + $0.files + $0.folders } ?? 1 }

    fileprivate func wasDeleted(since time: Timestamp) -> Bool {
        if case .deleted(let deleted, _) = self.state { deleted >= time } else { false }
    }
}
