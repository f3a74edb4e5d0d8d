import Primitives

/// Computes the layout of a ZIP64 archive before any file is read (PKWARE, "APPNOTE.TXT").
///
/// Files are stored uncompressed, so the archive's length and each file's offset follow from the
/// sizes alone. This makes downloads resumable.
public struct ZipLayout: Sendable {
    public struct File: Sendable {
        public let entry: ArchiveEntry
        public let crc32: UInt32
        /// The offset of the file's local header.
        public let start: UInt64
        fileprivate let headerBytes: UInt64

        /// The range of the file's content within the archive.
        public var content: Range<UInt64> {
            let start = self.start + self.headerBytes
            return start..<(start + self.entry.sizeBytes)
        }
    }

    /// The layout version. Increment it whenever the same files yield different bytes, so that no
    /// download resumes across the change.
    public static let version = 3

    public private(set) var files: [File] = []
    private var end: UInt64 = 0
    private var directoryBytes: UInt64 = 0

    public init() {}

    private static let fixedHeaderBytes: UInt64 = 30
    private static let fixedRecordBytes: UInt64 = 46
    /// The size of the extra fields. The ZIP64 field is always written, so that lengths don't
    /// depend on sizes or offsets.
    private static let headerExtraBytes: UInt64 = 20 + timestampBytes
    private static let recordExtraBytes: UInt64 = 28 + timestampBytes
    private static let timestampBytes: UInt64 = 9
    /// The size of the ZIP64 end of central directory record, its locator, and the classic record.
    private static let closingBytes: UInt64 = 56 + 20 + 22

    public mutating func append(_ entry: ArchiveEntry, crc32: UInt32) {
        let name = UInt64(Self.name(of: entry).count)
        let header = Self.fixedHeaderBytes + name + Self.headerExtraBytes
        self.files.append(
            File(entry: entry, crc32: crc32, start: self.end, headerBytes: header))
        self.end += header + entry.sizeBytes
        self.directoryBytes += Self.fixedRecordBytes + name + Self.recordExtraBytes
    }

    /// The size of the whole archive.
    public var sizeBytes: UInt64 { self.end + self.directoryBytes + Self.closingBytes }

    /// The offset of the central directory.
    public var directoryStart: UInt64 { self.end }

    /// Returns the local header that precedes a file's content.
    public func header(of file: File) -> [UInt8] {
        var writer = ByteWriter(capacity: Int(file.headerBytes))
        // APPNOTE §4.3.7. Sizes of 0xffffffff refer readers to the ZIP64 extra field, whose ID is
        // 1.
        writer.write(UInt32(0x0403_4b50))
        Self.writeCommon(file, into: &writer)
        writer.write(UInt32.max)
        writer.write(UInt32.max)
        let name = Self.name(of: file.entry)
        writer.write(UInt16(name.count))
        writer.write(UInt16(Self.headerExtraBytes))
        writer.writeRaw(name)
        writer.write(UInt16(1))
        writer.write(UInt16(16))
        writer.write(file.entry.sizeBytes)
        writer.write(file.entry.sizeBytes)
        Self.writeTimestamp(of: file.entry, into: &writer)
        return writer.bytes
    }

    /// The central directory and its end records, which finish the archive.
    public var directory: [UInt8] {
        var writer = ByteWriter(capacity: Int(self.directoryBytes + Self.closingBytes))
        for file in self.files { Self.writeRecord(file, into: &writer) }
        let count = UInt64(self.files.count)
        // The ZIP64 end of central directory record (§4.3.14). 44 bytes follow its size field.
        writer.write(UInt32(0x0606_4b50))
        writer.write(UInt64(44))
        writer.write(Self.madeBy)
        writer.write(Self.neededVersion)
        writer.write(UInt32(0))
        writer.write(UInt32(0))
        writer.write(count)
        writer.write(count)
        writer.write(self.directoryBytes)
        writer.write(self.end)
        // Its locator (§4.3.15). The archive is on one disk, whose number is 0.
        writer.write(UInt32(0x0706_4b50))
        writer.write(UInt32(0))
        writer.write(self.end + self.directoryBytes)
        writer.write(UInt32(1))
        // The classic end record (§4.3.16), whose maximum values refer readers to the ZIP64 one.
        writer.write(UInt32(0x0605_4b50))
        writer.write(UInt32(0))
        writer.write(UInt16.max)
        writer.write(UInt16.max)
        writer.write(UInt32.max)
        writer.write(UInt32.max)
        writer.write(UInt16(0))
        return writer.bytes
    }

    /// The "version made by" field. It declares Unix, so that readers apply the permissions.
    private static let madeBy: UInt16 = 3 << 8 | neededVersion
    private static let neededVersion: UInt16 = 45

    /// Returns the entry's path, made safe to extract on Windows. There, a backslash is a
    /// separator, `C:` is a drive, and `.. ` means `..`. Such characters are replaced by their
    /// fullwidth forms, as in rclone.
    private static func name(of entry: ArchiveEntry) -> [UInt8] {
        var path: [UInt8] = []
        // A substring's bytes are too slow for a directory of long paths, which takes one step.
        for name in Array(entry.path.utf8).split(separator: UInt8(ascii: "/")) {
            if !path.isEmpty { path.append(UInt8(ascii: "/")) }
            let isDots = name.allSatisfy { $0 == UInt8(ascii: ".") || $0 == UInt8(ascii: " ") }
            for byte in name {
                switch byte {
                case UInt8(ascii: "\\"): path += "\u{FF3C}".utf8
                case UInt8(ascii: ":") where path.count == 1: path += "\u{FF1A}".utf8
                case UInt8(ascii: ".") where isDots: path += "\u{FF0E}".utf8
                default: path.append(byte)
                }
            }
        }
        return entry.kind == .folder ? path + [UInt8(ascii: "/")] : path
    }

    private static func writeRecord(_ file: File, into writer: inout ByteWriter) {
        let name = Self.name(of: file.entry)
        // A central directory header (§4.3.12). The sizes and the offset are in the ZIP64 extra
        // field, and the Unix mode is in the upper half of the external attributes.
        writer.write(UInt32(0x0201_4b50))
        writer.write(Self.madeBy)
        Self.writeCommon(file, into: &writer)
        writer.write(UInt32.max)
        writer.write(UInt32.max)
        writer.write(UInt16(name.count))
        writer.write(UInt16(Self.recordExtraBytes))
        writer.write(UInt16(0))
        writer.write(UInt16(0))
        writer.write(UInt16(0))
        let isOpen = file.entry.isExecutable || file.entry.kind == .folder
        let type: UInt32 =
            switch file.entry.kind {
            case .file: 0o100_000
            case .folder: 0o040_000
            case .symbolicLink: 0o120_000
            }
        writer.write((type | (isOpen ? 0o755 : 0o644)) << 16)
        writer.write(UInt32.max)
        writer.writeRaw(name)
        writer.write(UInt16(1))
        writer.write(UInt16(24))
        writer.write(file.entry.sizeBytes)
        writer.write(file.entry.sizeBytes)
        writer.write(file.start)
        Self.writeTimestamp(of: file.entry, into: &writer)
    }

    /// Writes Info-ZIP's extended timestamp, in UTC. Readers interpret the MS-DOS time as local
    /// time.
    private static func writeTimestamp(of entry: ArchiveEntry, into writer: inout ByteWriter) {
        writer.write(UInt16(0x5455))
        writer.write(UInt16(5))
        writer.write(UInt8(1))
        writer.write(UInt32(clamping: entry.modifiedSeconds))
    }

    /// Writes the fields common to both headers: required version, UTF-8 flag, method (stored),
    /// time and checksum.
    private static func writeCommon(_ file: File, into writer: inout ByteWriter) {
        writer.write(Self.neededVersion)
        writer.write(UInt16(1 << 11))
        writer.write(UInt16(0))
        let (date, time) = Self.time(of: file.entry)
        writer.write(time)
        writer.write(date)
        writer.write(file.crc32)
    }

    /// Returns the MS-DOS date and time, clamped to the years 1980 to 2107.
    private static func time(of entry: ArchiveEntry) -> (date: UInt16, time: UInt16) {
        let seconds = min(max(entry.modifiedSeconds, 315_532_800), 4_354_819_199)
        let at = CalendarTime(Timestamp(milliseconds: seconds * 1_000))
        let date = UInt16(at.year - 1980) << 9 | UInt16(at.month) << 5 | UInt16(at.day)
        let time = UInt16(at.hour) << 11 | UInt16(at.minute) << 5 | UInt16(at.second / 2)
        return (date, time)
    }
}
