import Catalog

/// Finds the members of a zip file that clamd skips (PKWARE's APPNOTE §4.3).
///
/// clamd answers `OK` without an alert for these, although other programs extract them:
///
/// - Members that the central directory doesn't list. For example, after `cat a.zip b.zip`, the
///   last end record gives an offset within b.zip. clamd counts it from the start of the whole
///   file, finds no directory there, and scans nothing. So the signature of a local header may
///   occur only within a listed member. Anything else may lie between members, such as a data
///   descriptor or the signing block of an Android app.
/// - Members whose local header, which clamd reads, contradicts the directory, which unzip reads.
/// - Members with a compression method that clamd lacks, such as LZMA.
/// - Members whose size or offset is in a ZIP64 field, as in all of Holdfast's own archives. clamd
///   reads only the classic field, which then has all bits set. But whatever clamd can scan is
///   below 2 GiB, so the real value fits that field, and a copy that has it there can be scanned.
struct ZipAudit {
    enum Result {
        case verdict(ScanVerdict)
        /// The verdict is clamd's on this copy.
        case zip64(ClassicCopy)
    }

    /// A zip file with its ZIP64 values in their classic fields. No byte moves.
    struct ClassicCopy {
        /// The copy lacks the archive's comment. After it, a value that equals the signature of an
        /// end record could pass for one.
        let sizeBytes: Int
        /// The fields of four bytes that are still to be written, by offset. None is in a member.
        fileprivate var fields: ArraySlice<Field>
        fileprivate var position = 0

        /// Returns the copy's next bytes, given the original's.
        mutating func convert(_ piece: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
            var bytes = piece
            let range = self.position..<self.position + piece.count
            self.position = range.upperBound
            while let field = self.fields.first, field.offset < range.upperBound {
                for index in 0..<4 where range.contains(field.offset + index) {
                    bytes[piece.startIndex + field.offset + index - range.lowerBound] =
                        UInt8(truncatingIfNeeded: field.value >> (8 * index))
                }
                guard field.offset + 4 <= range.upperBound else { break }
                self.fields.removeFirst()
            }
            return bytes
        }
    }

    fileprivate typealias Field = (offset: Int, value: Int)
    /// `coding` is the compression method, and whether the member is encrypted.
    private typealias Member = (offset: Int, storedBytes: Int, coding: [Int])

    private static let localHeader = (signature: 0x0403_4b50, sizeBytes: 30)
    private static let centralHeader = (signature: 0x0201_4b50, sizeBytes: 46)
    private static let endRecord = (signature: 0x0605_4b50, sizeBytes: 22)
    private static let zip64Record = (signature: 0x0606_4b50, sizeBytes: 56)
    private static let zip64Locator = (signature: 0x0706_4b50, sizeBytes: 20)
    /// A classic field with this value refers to a ZIP64 field.
    private static let saturated = 0xffff_ffff
    /// Stored, implode, deflate, deflate64 and bzip2.
    private static let scannedMethods = [0, 6, 8, 9, 12]
    /// What the classic count holds. By default, clamd gives up after 10,000.
    private static let maxMembers = 0xffff
    private static let maxCommentBytes = 65_535
    /// How much is read at once, and kept. Each step reads forward, so few windows are read twice.
    private static let windowBytes = 1 << 20

    private let sizeBytes: Int
    private let read: (Range<Int>) async throws -> [UInt8]
    private var window: (range: Range<Int>, bytes: [UInt8]) = (0..<0, [])
    /// The classic fields that refer to ZIP64 fields, with the values of those.
    private var fields: [Field] = []

    /// Returns what clamd's `OK` for some content is worth.
    ///
    /// - Parameter read: Returns all bytes of a range within the content.
    static func result(
        sizeBytes: Int, read: @escaping (Range<Int>) async throws -> [UInt8]
    ) async throws -> Result {
        // Behind any other beginning, clamd searches for local headers by itself.
        guard sizeBytes >= Self.localHeader.sizeBytes, try await read(0..<2) == Array("PK".utf8)
        else { return .verdict(.clean) }
        var audit = ZipAudit(sizeBytes: sizeBytes, read: read)
        let malformed = Result.verdict(.notScanned(.malformedArchive))
        guard let directory = try await audit.directory(), directory.count > 0 else {
            return try await audit.hasLocalHeader(from: 0, to: sizeBytes)
                ? malformed : .verdict(.clean)
        }
        guard directory.count <= Self.maxMembers else { return .verdict(.notScanned(.tooLarge)) }
        guard let members = try await audit.members(in: directory.range, count: directory.count)
        else { return malformed }
        // Nothing may overlap, or one member's converted header could spoil another's content.
        var covered = 0
        for member in members {
            guard covered <= member.offset,
                try await !audit.hasLocalHeader(from: covered, to: member.offset),
                let end = try await audit.end(of: member)
            else { return malformed }
            covered = end
        }
        guard covered <= directory.range.lowerBound,
            try await !audit.hasLocalHeader(from: covered, to: sizeBytes)
        else { return malformed }
        guard !audit.fields.isEmpty else { return .verdict(.clean) }
        let fields = audit.fields.sorted { $0.offset < $1.offset }
        return .zip64(ClassicCopy(sizeBytes: directory.end, fields: fields[...]))
    }

    private init(sizeBytes: Int, read: @escaping (Range<Int>) async throws -> [UInt8]) {
        self.sizeBytes = sizeBytes
        self.read = read
    }

    /// Returns the directory that the last end record names, and where that record ends.
    ///
    /// There is none unless all programs would find the same one. clamd goes by the offset in the
    /// end record, but unzip takes the directory that lies just before the end records. Someone
    /// could otherwise put a harmless directory at that offset, in front of an infected zip file.
    private mutating func directory() async throws -> (range: Range<Int>, count: Int, end: Int)? {
        let last = self.sizeBytes - Self.endRecord.sizeBytes
        let first = max(0, last - Self.maxCommentBytes)
        guard
            let end = try await self.lastOffset(of: Self.endRecord.signature, in: first..<last + 1)
        else { return nil }
        var count = try await self.number(at: end + 10, 2)
        var bytes = try await self.number(at: end + 12, 4)
        var start = try await self.number(at: end + 16, 4)
        var next = end
        let locator = end - Self.zip64Locator.sizeBytes
        if try await self.number(at: locator, 4) == Self.zip64Locator.signature {
            next = locator - Self.zip64Record.sizeBytes
            let classic = (count: count, bytes: bytes, start: start)
            count = try await self.number(at: next + 32, 8)
            bytes = try await self.number(at: next + 40, 8)
            start = try await self.number(at: next + 48, 8)
            guard try await self.number(at: next, 4) == Self.zip64Record.signature,
                try await self.number(at: locator + 8, 8) == next,
                [count, 0xffff].contains(classic.count),
                [bytes, Self.saturated].contains(classic.bytes),
                [start, Self.saturated].contains(classic.start)
            else { return nil }
            if classic != (count, bytes, start) {
                // The first field has both counts: that of this disk, and that of all.
                self.fields += [
                    (end + 8, count << 16 | count), (end + 12, bytes), (end + 16, start),
                ]
            }
        }
        guard start + bytes == next else { return nil }
        return (start..<next, count, end + Self.endRecord.sizeBytes)
    }

    /// Returns the members by offset, or `nil` unless their headers fill the directory.
    private mutating func members(in directory: Range<Int>, count: Int) async throws -> [Member]? {
        var header = directory.lowerBound
        var members: [Member] = []
        for _ in 0..<count {
            let extra = try await self.extraField(after: header + 46, lengthsAt: header + 28)
            guard try await self.number(at: header, 4) == Self.centralHeader.signature,
                let values = try await self.values(at: [24, 20, 42].map { header + $0 }, extra)
            else { return nil }
            members.append((values[2], values[1], try await self.coding(at: header + 8)))
            // A comment follows.
            header = extra.upperBound + (try await self.number(at: header + 32, 2))
        }
        return header == directory.upperBound ? members.sorted { $0.offset < $1.offset } : nil
    }

    /// Returns where a member's content ends, or `nil` if clamd wouldn't scan all of it.
    private mutating func end(of member: Member) async throws -> Int? {
        let header = member.offset
        let extra = try await self.extraField(after: header + 30, lengthsAt: header + 26)
        guard try await self.number(at: header, 4) == Self.localHeader.signature,
            try await self.coding(at: header + 6) == member.coding,
            Self.scannedMethods.contains(member.coding[0])
        else { return nil }
        // Unless a data descriptor follows, clamd goes by the size in the local header.
        if try await self.number(at: header + 6, 2) & 8 == 0 {
            let sizes = try await self.values(at: [header + 22, header + 18], extra)
            guard sizes?[1] == member.storedBytes else { return nil }
        }
        return extra.upperBound + member.storedBytes
    }

    private mutating func coding(at flags: Int) async throws -> [Int] {
        [try await self.number(at: flags + 2, 2), try await self.number(at: flags, 2) & 1]
    }

    /// Returns the range of a header's extra field, which follows its name.
    private mutating func extraField(after name: Int, lengthsAt lengths: Int) async throws
        -> Range<Int>
    {
        let start = name + (try await self.number(at: lengths, 2))
        return start..<start + (try await self.number(at: lengths + 2, 2))
    }

    /// Returns the values of a header's classic fields, or those that its ZIP64 block has for them
    /// (§4.5.3). Returns `nil` if one is missing, or programs might choose between two blocks.
    ///
    /// - Parameter offsets: The fields of the size, the stored size and the member's offset.
    private mutating func values(at offsets: [Int], _ extra: Range<Int>) async throws -> [Int]? {
        var values: [Int] = []
        for offset in offsets { values.append(try await self.number(at: offset, 4)) }
        guard values.contains(Self.saturated) else { return values }
        var (block, found) = (extra.lowerBound, [Range<Int>]())
        while block + 4 <= min(extra.upperBound, self.sizeBytes) {
            let end = block + 4 + (try await self.number(at: block + 2, 2))
            if try await self.number(at: block, 2) == 1 { found.append(block + 4..<end) }
            block = end
        }
        guard found.count == 1, block <= extra.upperBound else { return nil }
        var rest = found[0]
        for index in values.indices where values[index] == Self.saturated {
            guard rest.count >= 8 else { return nil }
            values[index] = try await self.number(at: rest.lowerBound, 8)
            rest = rest.dropFirst(8)
            // Only an unpacked size can be too large, and clamd finds that out by unpacking.
            self.fields.append((offsets[index], min(values[index], Self.saturated - 1)))
        }
        return values
    }

    private mutating func hasLocalHeader(from start: Int, to end: Int) async throws -> Bool {
        guard start < end else { return false }
        return try await self.lastOffset(of: Self.localHeader.signature, in: start..<end) != nil
    }

    /// Returns the last of some offsets at which a signature of four bytes begins.
    private mutating func lastOffset(of signature: Int, in offsets: Range<Int>) async throws -> Int?
    {
        let end = min(offsets.upperBound + 3, self.sizeBytes)
        var (position, recent) = (offsets.lowerBound, 0)
        var found: Int?
        while position < end {
            for byte in try await self.bytes(from: position).prefix(end - position) {
                recent = recent >> 8 | Int(byte) << 24
                position += 1
                if recent == signature { found = position - 4 }
            }
        }
        return found
    }

    /// Returns a little-endian number, or 0 if it isn't within the content. A huge one is lowered,
    /// so that sums can't overflow.
    private mutating func number(at offset: Int, _ widthBytes: Int) async throws -> Int {
        guard offset >= 0, offset + widthBytes <= self.sizeBytes else { return 0 }
        let bytes = try await self.bytes(from: offset, atLeast: widthBytes).prefix(widthBytes)
        return Int(min(bytes.reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }, 1 << 40))
    }

    /// Returns the rest of a window that contains the wanted bytes, which must exist.
    private mutating func bytes(from offset: Int, atLeast count: Int = 1) async throws
        -> ArraySlice<UInt8>
    {
        if offset < self.window.range.lowerBound || offset + count > self.window.range.upperBound {
            // Some bytes before the offset are included, since a header's fields aren't read in
            // order. Otherwise each of many members could cost a read.
            let start = max(0, offset - Self.centralHeader.sizeBytes)
            let range = start..<min(start + Self.windowBytes, self.sizeBytes)
            self.window = (range, try await self.read(range))
        }
        return self.window.bytes.dropFirst(offset - self.window.range.lowerBound)
    }
}
