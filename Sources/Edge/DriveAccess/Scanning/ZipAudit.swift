/// Finds members of a zip file that its central directory doesn't list (PKWARE's APPNOTE §4.3).
///
/// clamd scans only the members that the directory lists, and answers `OK` without an alert for the
/// rest, which other programs still extract. For example, after `cat a.zip b.zip`, the last end
/// record gives an offset within b.zip. clamd counts it from the start of the whole file, finds no
/// directory there, and scans nothing. The same happens if the end record is cut off.
///
/// So the signature of a local header may occur only within a listed member. Anything else may lie
/// between members, such as a data descriptor or the signing block of an Android app.
struct ZipAudit {
    private static let localHeader = (signature: 0x0403_4b50, sizeBytes: 30)
    private static let centralHeader = (signature: 0x0201_4b50, sizeBytes: 46)
    private static let endRecord = (signature: 0x0605_4b50, sizeBytes: 22)
    /// A ZIP64 end record and its locator.
    private static let zip64EndBytes = 56 + 20
    private static let maxCommentBytes = 65_535
    /// How much is read at once, and kept. Each step reads forward, so few windows are read twice.
    private static let windowBytes = 1 << 20

    private let sizeBytes: Int
    private let read: (Range<Int>) async throws -> [UInt8]
    private var window: (range: Range<Int>, bytes: [UInt8]) = (0..<0, [])

    /// Returns whether content begins like a zip file, and has a member that isn't listed.
    ///
    /// - Parameter read: Returns all bytes of a range within the content.
    static func hasUnlistedMember(
        sizeBytes: Int, read: @escaping (Range<Int>) async throws -> [UInt8]
    ) async throws -> Bool {
        // Behind any other beginning, clamd searches for local headers by itself.
        guard sizeBytes >= Self.localHeader.sizeBytes, try await read(0..<2) == Array("PK".utf8)
        else { return false }
        var audit = ZipAudit(sizeBytes: sizeBytes, read: read)
        var covered = 0
        for member in try await audit.listedMembers() {
            if try await audit.hasLocalHeader(from: covered, to: member.offset) { return true }
            guard try await audit.number(at: member.offset, 4) == Self.localHeader.signature else {
                return true
            }
            let nameBytes = try await audit.number(at: member.offset + 26, 2)
            let extraBytes = try await audit.number(at: member.offset + 28, 2)
            var storedBytes = member.storedBytes
            // Unless a data descriptor follows, clamd goes by the size in the local header. A
            // larger one in the directory must not cover the next member.
            if try await audit.number(at: member.offset + 6, 2) & 8 == 0 {
                storedBytes = min(storedBytes, try await audit.number(at: member.offset + 18, 4))
            }
            let start = member.offset + Self.localHeader.sizeBytes + nameBytes + extraBytes
            // clamd skips a member that reaches beyond the end.
            guard start + storedBytes <= sizeBytes else { return true }
            covered = max(covered, start + storedBytes)
        }
        return try await audit.hasLocalHeader(from: covered, to: sizeBytes)
    }

    private init(sizeBytes: Int, read: @escaping (Range<Int>) async throws -> [UInt8]) {
        self.sizeBytes = sizeBytes
        self.read = read
    }

    /// Returns the members that the last end record leads to, by offset. Its count has 16 bits.
    ///
    /// There are none unless all programs would find the same directory. clamd goes by the offset
    /// in the end record, but unzip takes the directory that lies just before that record. Someone
    /// could otherwise put a harmless directory at that offset, in front of an infected zip file.
    private mutating func listedMembers() async throws -> [(offset: Int, storedBytes: Int)] {
        let last = self.sizeBytes - Self.endRecord.sizeBytes
        let first = max(0, last - Self.maxCommentBytes)
        guard
            let end = try await self.lastOffset(of: Self.endRecord.signature, in: first..<last + 1)
        else { return [] }
        let count = try await self.number(at: end + 10, 2)
        let directoryBytes = try await self.number(at: end + 12, 4)
        let directory = try await self.number(at: end + 16, 4)
        var header = directory
        var members: [(offset: Int, storedBytes: Int)] = []
        for _ in 0..<count {
            guard try await self.number(at: header, 4) == Self.centralHeader.signature else {
                return []
            }
            let storedBytes = try await self.number(at: header + 20, 4)
            var next = header + Self.centralHeader.sizeBytes
            // These are the lengths of the name, the extra field and the comment.
            for field in [28, 30, 32] { next += try await self.number(at: header + field, 2) }
            let offset = try await self.number(at: header + 42, 4)
            members.append((offset, storedBytes))
            header = next
        }
        guard header == directory + directoryBytes,
            try await self.isDirectory(directory..<header, before: end)
        else { return [] }
        return members.sorted { $0.offset < $1.offset }
    }

    /// Returns whether the end record follows a directory. Between them may be a ZIP64 end record
    /// that names the same directory, and its locator, as `zip` writes to a pipe.
    private mutating func isDirectory(_ directory: Range<Int>, before end: Int) async throws -> Bool
    {
        let record = directory.upperBound
        if record == end { return true }
        guard record + Self.zip64EndBytes == end else { return false }
        // The directory's size and offset, and the locator's offset of the record, have 64 bits.
        for (field, value) in [(40, directory.count), (48, directory.lowerBound), (64, record)] {
            guard try await self.number(at: record + field, 8) == value else { return false }
        }
        return true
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

    /// Returns a little-endian number, or 0 if it would reach beyond the end.
    private mutating func number(at offset: Int, _ widthBytes: Int) async throws -> Int {
        guard offset + widthBytes <= self.sizeBytes else { return 0 }
        let bytes = try await self.bytes(from: offset, atLeast: widthBytes).prefix(widthBytes)
        return bytes.reversed().reduce(0) { $0 << 8 | Int($1) }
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
