/// A way in which one read or write of a simulated disk goes wrong.
package enum DiskError: Sendable, CaseIterable {
    /// A read fails with EIO.
    case failedRead
    /// A write fails with EIO and changes nothing. An ordered store then refuses all writes.
    case failedWrite
    /// A read returns a flipped bit although the disk is intact. An ordered store notices by its
    /// checksums, and reports corruption.
    case flippedRead
    /// A write lands on another block of the same file. In an ordered store, one of the written
    /// pairs is corrupt from then on. A logged store suffers this only in its first family: the
    /// Raft log's others hold votes, and a node that loses one must be replaced.
    case misdirectedWrite

    /// Whether the disk reports success, so that only checksums can tell.
    package var isCorruption: Bool {
        switch self {
        case .failedRead, .failedWrite: false
        case .flippedRead, .misdirectedWrite: true
        }
    }
}
