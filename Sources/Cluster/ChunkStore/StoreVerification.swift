import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives

/// Verifies a store offline, without modifying it.
///
/// It checks every header and every frame of the live records, and compares the index with the
/// segments in both directions. Memory use grows with the number of records after the watermark, or
/// of all chunks if there is no index.
///
/// The *watermark* is the position up to which the index describes the segments. Records after it
/// aren't damage: the node would index them at its next start. They may also replace or delete
/// chunks that the index lists, so they are read first, and their outcome is kept in `later`.
package struct StoreVerification {
    /// Why a store could not be verified.
    package enum Failure: Error, Equatable, Sendable {
        case notAStore(directory: String)
        /// A running node holds the lock.
        case inUse(directory: String)
    }

    private let files: SegmentFiles
    private let index: ChunkIndex
    private let watermark: ChunkIndex.Position
    private var report = StoreReport()
    /// The final position of each chunk that appears after the watermark; `nil` if it is deleted.
    private var later: [ChunkName: ChunkIndex.Position?] = [:]
    /// The number of index rows whose record was found.
    private var rowsSeen = 0

    /// Verifies a store. Blocking.
    ///
    /// - Parameters:
    ///   - directory: A store's directory.
    ///   - index: The directory of its index, if that is elsewhere.
    ///   - openIndex: Opens an ordered store read-only.
    ///   - progress: Called before each segment with its position and the total.
    /// - Throws: `Failure`, `FileError` or `StoreError`. Corruption is reported, not thrown.
    package static func run(
        _ directory: String, index: String? = nil, _ fileSystem: any FileSystem,
        openIndex: (String, StoreOptions) throws(StoreError) -> any OrderedStore,
        progress: (_ segment: Int, _ of: Int) -> Void = { _, _ in }
    ) throws -> StoreReport {
        let segments = try fileSystem.status(directory + "/segments")
        guard segments?.isDirectory == true else { throw Failure.notAStore(directory: directory) }
        let path = index ?? directory + "/index"
        let lock = try Self.lock(directory, fileSystem)
        defer { lock?.close() }
        let hasIndex = try fileSystem.status(path) != nil && !fileSystem.list(path).isEmpty
        let store =
            hasIndex
            ? try openIndex(path, ChunkIndex.options)
            : try MemoryStoreFactory().open("index", ChunkIndex.options)
        defer { store.close() }
        var verification = try StoreVerification(
            SegmentFiles(
                files: fileSystem, directory: directory + "/segments", mode: .read),
            ChunkIndex(store: store))
        verification.report.hasIndex = hasIndex
        try verification.checkSegments(progress)
        try verification.findSurplusRows()
        return verification.report
    }

    /// Takes the store's lock. Returns `nil` if no node has created the lock file.
    private static func lock(_ directory: String, _ files: any FileSystem) throws -> (any File)? {
        let path = directory + "/lock"
        guard try files.status(path) != nil else { return nil }
        let lock = try files.open(path, .read)
        if try lock.tryLock() { return lock }
        lock.close()
        throw Failure.inUse(directory: directory)
    }

    private init(_ files: SegmentFiles, _ index: ChunkIndex) throws {
        self.files = files
        self.index = index
        self.watermark = try index.watermark()
    }

    /// Checks the records after the watermark first, because they override index rows.
    private mutating func checkSegments(_ progress: (Int, Int) -> Void) throws {
        let numbers = try self.files.numbers()
        let watermark = self.watermark
        let known = Set(try self.index.usages().filter { !$0.isRemoving }.map(\.segment))
        let after = numbers.filter { !known.contains($0) || $0 >= watermark.segment }
        let before = numbers.filter { known.contains($0) && $0 <= watermark.segment }
        self.report.segments = numbers.count
        for (position, segment) in after.enumerated() {
            progress(position, after.count + before.count)
            let isCovered = known.contains(segment) && segment == watermark.segment
            try self.checkAfterWatermark(segment, from: isCovered ? watermark.offset : 0)
        }
        for (position, segment) in before.enumerated() {
            progress(after.count + position, after.count + before.count)
            try self.checkBeforeWatermark(
                segment, upTo: segment == watermark.segment ? watermark.offset : UInt64.max)
        }
    }
}

// MARK: - After the watermark

extension StoreVerification {
    /// Treats unindexed records as recovery will.
    private mutating func checkAfterWatermark(_ segment: UInt64, from start: UInt64) throws {
        var iterator = try SegmentIterator(segment, in: self.files, from: start)
        var torn: (name: ChunkName, position: ChunkIndex.Position, frames: [Int])?
        while let (offset, header) = try iterator.next() {
            // A bad record at the end of a segment is a write that a crash has torn. If another
            // record follows it, it is reported as damage.
            if let bad = torn { self.report.addBad(bad.name, bad.position, frames: bad.frames) }
            torn = nil
            let position = ChunkIndex.Position(segment: segment, offset: offset)
            self.report.notYetIndexed += 1
            switch header {
            case .tombstones(let tombstones):
                self.report.tombstones += tombstones.chunks.count
                for chunk in tombstones.chunks {
                    let known = try self.known(chunk.name, beside: position)
                    if ScanDecision.action(for: .tombstone, known) == .remove {
                        self.forget(chunk.name, for: nil)
                    }
                }
            case .chunk(let record):
                self.report.records += 1
                let bad = try self.badFrames(of: record, at: position)
                if bad.isEmpty { iterator.pass(header, at: offset) }
                let known = try self.known(record.name, beside: position)
                switch ScanDecision.action(
                    for: bad.isEmpty ? .intactRecord : .badRecord, known)
                {
                case .insert, .supersede:
                    self.forget(record.name, for: position)
                    if !bad.isEmpty { torn = (record.name, position, bad) }
                case .markDead, .remove, .keep: self.report.dead += 1
                }
            }
        }
        if torn != nil {
            self.report.torn += 1
            self.report.live -= 1
        }
    }

    private func known(
        _ name: ChunkName, beside position: ChunkIndex.Position
    ) throws -> ScanDecision.Known {
        if let later = self.later[name] { return ScanDecision.Known(later, beside: position) }
        let location = try self.index.location(of: name)
        return ScanDecision.Known(location?.position, beside: position)
    }

    /// Records a chunk's new position, or its deletion.
    private mutating func forget(_ name: ChunkName, for position: ChunkIndex.Position?) {
        if case .some(.some) = self.later[name] {
            self.report.live -= 1
            self.report.dead += 1
        }
        self.later[name] = .some(position)
        if position != nil { self.report.live += 1 }
    }

    private func badFrames(
        of record: SegmentFormat.Record, at position: ChunkIndex.Position
    ) throws -> [Int] {
        let location = ChunkIndex.Location(record, position.segment, position.offset)
        do throws(SegmentReader.Failure) {
            let lengths = try SegmentReader(files: self.files)
                .frames(0..<record.frames.count, of: record.name, at: location).lengths
            return lengths.indices.filter { lengths[$0] == 0 }
        } catch {
            switch error {
            case .noRecord: return Array(record.frames.indices)
            case .file(let failure): throw failure
            }
        }
    }
}

// MARK: - Before the watermark

extension StoreVerification {
    /// Checks that every indexed record has a row, live or dead.
    private mutating func checkBeforeWatermark(_ segment: UInt64, upTo end: UInt64) throws {
        var iterator = try SegmentIterator(segment, in: self.files)
        while let (offset, header) = try iterator.next(), offset < end {
            iterator.pass(header, at: offset)
            let position = ChunkIndex.Position(segment: segment, offset: offset)
            switch header {
            case .tombstones(let tombstones):
                self.report.tombstones += tombstones.chunks.count
                for chunk in tombstones.chunks {
                    let location = try self.index.location(of: chunk.name)
                    // The chunk was deleted but is still indexed.
                    if let location, location.position < position { self.report.rowsSurplus += 1 }
                }
            case .chunk(let record):
                self.report.records += 1
                try self.take(record, at: position)
            }
        }
    }

    private mutating func take(
        _ record: SegmentFormat.Record, at position: ChunkIndex.Position
    ) throws {
        let location = try self.index.location(of: record.name)
        if location?.position == position {
            self.rowsSeen += 1
            guard self.later[record.name] == nil else {
                self.report.dead += 1
                return
            }
            self.report.live += 1
            let bad = try self.badFrames(of: record, at: position)
            if !bad.isEmpty { self.report.addBad(record.name, position, frames: bad) }
            return
        }
        let isKnown = try self.index.hasDeadRecord(of: record.name, at: position)
        if isKnown { self.report.dead += 1 } else { self.report.rowsMissing += 1 }
    }

    /// Counts the index rows, and lists those without a record if the count is off.
    private mutating func findSurplusRows() throws {
        let reader = SegmentReader(files: self.files)
        let page = 1000
        // The first pass only counts. If every row's record was seen, that saves the second, which
        // reads a header for each row.
        for isNaming in [false, true] {
            var last: ChunkName?
            var rows = 0
            repeat {
                let locations = try self.index.locations(after: last, limit: page)
                rows += locations.count
                last = locations.count == page ? locations.last?.name : nil
                guard isNaming else { continue }
                for (name, location) in locations where self.later[name] == nil {
                    guard try !Self.recordExists(name, location, reader) else { continue }
                    self.report.rowsSurplus += 1
                    self.report.addBad(name, location.position, frames: [])
                }
            } while last != nil
            if rows == self.rowsSeen { return }
        }
    }

    private static func recordExists(
        _ name: ChunkName, _ location: ChunkIndex.Location, _ reader: SegmentReader
    ) throws -> Bool {
        do throws(SegmentReader.Failure) {
            _ = try reader.frames(0..<0, of: name, at: location)
            return true
        } catch {
            switch error {
            case .noRecord, .file(.notFound): return false
            case .file(let failure): throw failure
            }
        }
    }
}
