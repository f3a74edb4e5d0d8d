import ChunkProtocol
import IORuntime
import Primitives
import Telemetry

/// Lets several threads write the large records of a group, before its commit.
///
/// A *group* is the jobs that share one sync, not a Raft group. `concurrentPuts` chooses the
/// records, `reserve` assigns their offsets, the threads call `Reservation.write`, and the commit
/// indexes each with `settle`.
extension SegmentWriter {
    /// The number of reservations that are written at a time. The other threads are left to reads.
    static let concurrentWrites = 2

    /// The location of a put's record, which any thread may write.
    struct Reservation: Sendable {
        /// The put's index in its group.
        let job: Int
        let piece: NewRecord
        let file: any File
        let location: ChunkIndex.Location

        /// Verifies and writes the record, without syncing. Blocking.
        func write(_ counters: ChunkStore.Counters) -> Written {
            var piece = self.piece
            if let bad = piece.stage(counters) {
                return Written(reservation: self, answer: .checksumMismatch(frame: UInt16(bad)))
            }
            do throws(FileError) { try piece.write(to: self.file, at: self.location) } catch {
                return Written(reservation: self, answer: Answer(error))
            }
            return Written(reservation: self, answer: .done)
        }
    }

    /// A reservation whose write has ended, perhaps with an error.
    struct Written: Sendable {
        let reservation: Reservation
        let answer: Answer
    }

    /// Returns the large puts that may overtake the rest of their group and fit in one segment, or
    /// none if they aren't worth the thread switches. It doesn't block.
    func concurrentPuts(in group: [Job]) -> [(job: Int, piece: NewRecord)] {
        // Index rows that didn't fit on the disk (`unwritten`) must be written before any new
        // record, or the index would skip theirs.
        guard group.count > 1, self.unwritten == nil, !self.files.isReadOnly else { return [] }
        let puts = Self.leadingPuts(in: group, areLarge: true, within: self.settings.segmentBytes)
        let bytes: UInt64 = puts.reduce(0) { $0 + UInt64($1.piece.record.recordBytes) }
        return puts.count > 1 && bytes >= self.settings.minConcurrentBytes ? puts : []
    }

    /// Returns the large or the small puts that may overtake the rest of their group, as far as
    /// their records fit into `maxBytes`. No two have the same chunk.
    static func leadingPuts(
        in group: [Job], areLarge: Bool, within maxBytes: UInt64
    ) -> [(job: Int, piece: NewRecord)] {
        var puts: [(job: Int, piece: NewRecord)] = []
        var names: Set<ChunkName> = []
        var bytes: UInt64 = 0
        for (number, job) in group.enumerated() {
            // A put that overtook a delete of its chunk would be acknowledged, and gone.
            if case .delete = job { break }
            guard case .put(let piece) = job, names.insert(piece.record.name).inserted,
                piece.usesDirectIO == areLarge, bytes + UInt64(piece.record.recordBytes) <= maxBytes
            else { continue }
            puts.append((number, piece))
            bytes += UInt64(piece.record.recordBytes)
        }
        return puts
    }

    /// Gives consecutive locations to those puts whose chunks are new, or to none if the disk is
    /// too full. Blocking. The next call must be `commit`, once all their writes have ended.
    mutating func reserve(_ puts: [(job: Int, piece: NewRecord)]) throws -> [Reservation] {
        let index = self.index
        let new = try puts.filter { try index.location(of: $0.piece.record.name) == nil }
        let bytes: UInt64 = new.reduce(0) { $0 + UInt64($1.piece.record.recordBytes) }
        var space = FreeSpace(files: self.files, reserveBytes: self.settings.reserveBytes)
        var syncs: UInt64 = 0
        defer { self.counters.syncs.add(syncs) }
        guard !new.isEmpty, try self.allocate(bytes, for: .chunk, &space, &syncs),
            let current = self.current
        else { return [] }
        // File systems run direct writes one at a time if they extend the file. And if the last
        // one failed, the file would end before the watermark, which looks like lost data.
        do throws(FileError) { try current.file.truncate(to: current.offset + bytes) } catch {
            guard case .full = error else { throw error }
            return []
        }
        var offset = current.offset
        return new.map { put -> Reservation in
            let location = ChunkIndex.Location(put.piece.record, current.number, offset)
            offset += location.recordBytes
            return Reservation(
                job: put.job, piece: put.piece, file: current.file, location: location)
        }
    }

    /// Indexes the next reservation. A failed write may have left a readable record, and later ones
    /// follow it, so it becomes a dead record and is reclaimed like any other.
    mutating func settle(_ written: Written, _ edit: inout IndexEdit) throws {
        let (name, location) = (written.reservation.piece.record.name, written.reservation.location)
        invariant(self.current?.offset == location.offset, "reservations are indexed in order")
        self.advance(to: location.offset + location.recordBytes)
        if written.answer == .done {
            try edit.insert(name, at: location, replacing: nil)
        } else {
            try edit.markDead(name, location.position, recordBytes: location.recordBytes)
        }
    }
}
