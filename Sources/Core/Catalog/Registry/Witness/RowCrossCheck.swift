import OrderedStorage
import Primitives
import Wire

/// Looks for rows that a scan has left out, where no other replica can be asked.
///
/// **The problem.** A store that skips a range of keys does so in every scan, so a second scan
/// proves nothing. But rows refer to each other, and a point lookup takes another path through the
/// store.
///
/// **The method.** A first pass notes the keys that the scan returns. A second takes the keys that
/// each row names, such as a file's manifest or a row's index entries, and looks up those that the
/// scan didn't return. Nothing names the objects of a bucket, so they are compared with the count
/// that the bucket stores.
///
/// **Invariants.**
///
/// - A name that leads to no row is no finding. Only a row that exists, and wasn't returned, is.
/// - A count that is too low is no finding, and neither is one in a slot that is moving.
/// - The keys take 4 MiB in a Bloom filter. It can hide one missing row, but hardly a range.
///
/// **Example.** A scan skips the manifests 21 to 40. The object `b/30` names manifest 30, which the
/// filter lacks and a lookup finds. Had the scan skipped the objects instead, the bucket's count of
/// 40 would exceed the 20 that were returned.
public struct RowCrossCheck: Sendable {
    private static let filterBits = 1 << 25

    private let intervals: [RowInterval]
    /// The digest of what the first pass has returned.
    public private(set) var digest = RowDigest()
    /// What shows that the scan is incomplete, as a phrase.
    public private(set) var finding: String?
    private var unscanned: [RowInterval]
    private var unchecked: [RowInterval]
    private var filter = [UInt64](repeating: 0, count: Self.filterBits / 64)
    /// Each bucket's returned rows, weighted as in `BucketUsage.items`.
    private var weights: [BucketName: UInt64] = [:]

    /// - Parameter intervals: All rows of the group, or of some slots.
    public init(of intervals: [RowInterval]) {
        (self.intervals, self.unscanned, self.unchecked) = (intervals, intervals, intervals)
    }

    public var isFinished: Bool { self.finding != nil || self.unchecked.isEmpty }

    /// Reads one more page. All steps must read the same snapshot. This may block on the disk.
    public mutating func step(over snapshot: any OrderedSnapshot) throws(StoreError) {
        let (unscanned, unchecked) = (self.unscanned, self.unchecked)
        if unscanned.isEmpty {
            let view = CatalogView(snapshot)
            let page = try RowPage(of: unchecked, in: snapshot) {
                (row, family) throws(StoreError) in
                try self.check(row, in: family, view)
            }
            self.unchecked = page.rest(of: unchecked)
        } else {
            let page = try RowPage(of: unscanned, in: snapshot) { self.note($0, in: $1) }
            self.digest.add(page.digest)
            self.unscanned = page.rest(of: unscanned)
        }
    }

    private mutating func note(_ row: KeyValue, in family: Family) {
        let (first, second) = Self.bits(of: row.key, in: family)
        self.filter[first / 64] |= 1 << UInt64(first % 64)
        self.filter[second / 64] |= 1 << UInt64(second % 64)
        guard let (bucket, weight) = RowLinks(row, in: family)?.counted else { return }
        self.weights[bucket, default: 0] += weight
    }

    private mutating func check(
        _ row: KeyValue, in family: Family, _ view: CatalogView
    ) throws(StoreError) {
        let links = RowLinks(row, in: family)
        for (family, key) in [(family, row.key)] + (links?.named ?? [])
        where !self.wasReturned(key, in: family) {
            guard self.intervals.contains(where: { $0.family == family && $0.keys.contains(key) }),
                try view.value(family, key) != nil
            else { continue }
            self.finding = "a scan leaves out rows of the family '\(family)'"
        }
        guard let bucket = links?.bucket, !bucket.isDrive, try view.owns(bucket.name.slot),
            try view.usage(of: bucket.name, ownedBy: bucket.owner).items
                > self.weights[bucket.name] ?? 0
        else { return }
        self.finding = "the bucket '\(bucket.name)' counts more objects than a scan finds"
    }

    private func wasReturned(_ key: [UInt8], in family: Family) -> Bool {
        let (first, second) = Self.bits(of: key, in: family)
        return self.filter[first / 64] >> UInt64(first % 64)
            & self.filter[second / 64] >> UInt64(second % 64) & 1 == 1
    }

    private static func bits(of key: [UInt8], in family: Family) -> (Int, Int) {
        var hash = RunningHash(from: UInt64(family.index))
        hash.absorb(key)
        let value = hash.value
        return (Int(value >> 32) % Self.filterBits, Int(value & 0xffff_ffff) % Self.filterBits)
    }
}
