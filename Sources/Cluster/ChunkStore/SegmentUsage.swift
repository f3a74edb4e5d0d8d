/// How much of a segment is still in use.
package struct SegmentUsage: Equatable, Sendable {
    package let segment: UInt64
    /// The end offset of the last record.
    package var endBytes: UInt64 = 0
    /// The size of the live records, including padding.
    package var liveBytes: UInt64 = 0
    /// The size of the dead records that have not been reclaimed yet.
    package var deadBytes: UInt64 = 0
    /// The number of tombstone records.
    package var tombstones: UInt32 = 0
    /// Whether the segment is empty and its file is being removed.
    package var isRemoving = false

    /// The live share at or below which a segment is compacted. It is low because holes have
    /// already freed most space; compaction saves only tombstones, files and extents.
    package static let sparsePercent: UInt64 = 25
    /// That share on a disk without holes, where nothing else frees space.
    private static let sparsePercentWithoutHoles: UInt64 = 75

    /// Whether the segment is worth compacting on some kind of disk.
    var mayBeSparse: Bool { self.isSparse(hasHoles: false) }

    func isSparse(hasHoles: Bool) -> Bool {
        let percent = hasHoles ? Self.sparsePercent : Self.sparsePercentWithoutHoles
        return self.liveBytes * 100 <= self.endBytes * percent
    }

    /// Orders segments for compaction: by live share, then by age.
    func isSparser(_ other: SegmentUsage) -> Bool {
        let mine = self.liveBytes.multipliedFullWidth(by: max(other.endBytes, 1))
        let theirs = other.liveBytes.multipliedFullWidth(by: max(self.endBytes, 1))
        if mine == theirs { return self.segment < other.segment }
        return (mine.high, mine.low) < (theirs.high, theirs.low)
    }
}
