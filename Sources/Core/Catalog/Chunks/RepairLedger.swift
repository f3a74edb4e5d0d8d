package import Placement
package import Primitives
internal import Wire

/// A group's count of missing and endangered copies, as the rows of its chunks record them.
///
/// The ledger has a row of its own. Every entry that changes a count also changes this row. While
/// slots move, both groups count their rows.
package struct RepairLedger: Equatable, Sendable {
    /// The layout with which the group compares its chunks. `.none` before there was one.
    package var layout: LayoutVersion = .none
    /// The group needs a walk over all chunks that begins at this log index or later. Nil once such
    /// a walk has ended. Then the ledger counts every chunk that is not where the layout wants it.
    package var walkWantedFrom: LogIndex? = .zero
    package var count = RepairCount()
    /// Copies that stores have made or proven since the group began. The stores have read all of
    /// them back.
    package var copiesMade: UInt64 = 0
    package var bytesMade: UInt64 = 0

    package init() {}

    /// Whether nodes owe no copies by this layout. Ignores chunks without any proven copy, and
    /// chunks that the leader must still compare with the layout.
    package func isSettled(by layout: LayoutVersion) -> Bool {
        self.layout >= layout && self.walkWantedFrom == nil && self.count.copiesOwed == 0
    }
}

/// The repairs that some chunks need.
package struct RepairCount: Equatable, Sendable {
    /// Chunks that the leader must compare with the layout.
    package var chunksUnplaced: UInt64 = 0
    /// Copies that nodes must make or prove, of chunks that have at least one.
    package var copiesOwed: UInt64 = 0
    package var bytesOwed: UInt64 = 0
    /// Chunks that lack copies and have only one.
    package var chunksWithOneCopy: UInt64 = 0
    /// Chunks without a proven copy. They are lost, unless a node that owes a copy finds one.
    package var chunksWithoutCopy: UInt64 = 0

    package init() {}

    /// The repairs that one chunk needs.
    init(_ row: ChunkRow) {
        guard row.isLiving, let repair = row.repair else { return }
        if repair.isUnplaced { self.chunksUnplaced = 1 }
        guard !repair.owing.isEmpty else { return }
        guard !row.holders.isEmpty else {
            self.chunksWithoutCopy = 1
            return
        }
        self.copiesOwed = UInt64(repair.owing.count)
        self.bytesOwed = self.copiesOwed * UInt64(row.sealedLength)
        if row.holders.count == 1 { self.chunksWithOneCopy = 1 }
    }

    package static func += (a: inout Self, b: Self) { a.combine(b) { $0 &+ $1 } }

    /// Never below zero: a wrong count must not stop all voters of a group at the same entry.
    package static func -= (a: inout Self, b: Self) { a.combine(b) { $0 - min($0, $1) } }

    private mutating func combine(_ other: Self, _ combined: (UInt64, UInt64) -> UInt64) {
        self.chunksUnplaced = combined(self.chunksUnplaced, other.chunksUnplaced)
        self.copiesOwed = combined(self.copiesOwed, other.copiesOwed)
        self.bytesOwed = combined(self.bytesOwed, other.bytesOwed)
        self.chunksWithOneCopy = combined(self.chunksWithOneCopy, other.chunksWithOneCopy)
        self.chunksWithoutCopy = combined(self.chunksWithoutCopy, other.chunksWithoutCopy)
    }
}

extension RepairLedger: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.layout.rawValue)
        writer.writeOptional(self.walkWantedFrom) { $0.write($1.rawValue) }
        writer.write(self.count)
        writer.write(self.copiesMade)
        writer.write(self.bytesMade)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.init()
        self.layout = LayoutVersion(try reader.read())
        self.walkWantedFrom = try reader.readOptional { (reader) throws(FormatError) in
            LogIndex(try reader.read())
        }
        self.count = try RepairCount(from: &reader)
        self.copiesMade = try reader.read()
        self.bytesMade = try reader.read()
    }
}

extension RepairCount: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.chunksUnplaced)
        writer.write(self.copiesOwed)
        writer.write(self.bytesOwed)
        writer.write(self.chunksWithOneCopy)
        writer.write(self.chunksWithoutCopy)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.chunksUnplaced = try reader.read()
        self.copiesOwed = try reader.read()
        self.bytesOwed = try reader.read()
        self.chunksWithOneCopy = try reader.read()
        self.chunksWithoutCopy = try reader.read()
    }
}
