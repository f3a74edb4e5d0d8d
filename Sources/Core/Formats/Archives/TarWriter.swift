import Primitives

/// Writes tar headers in the POSIX pax format (IEEE Std 1003.1, "pax Interchange Format").
///
/// Follow each header with the file's content and `padding(after:)`, and finish the archive with
/// `end`.
public enum TarWriter {
    private static let blockBytes = 512
    /// The largest value that fits in a 12-byte octal field.
    private static let maxOctalValue: UInt64 = 0o77_777_777_777

    /// Returns the header blocks of an entry, including an extended header if it needs one.
    public static func header(of entry: ArchiveEntry) -> [UInt8] {
        var path = Array(entry.path.utf8)
        var target: [UInt8] = []
        let type: UInt8
        switch entry.kind {
        case .file: type = UInt8(ascii: "0")
        case .folder:
            type = UInt8(ascii: "5")
            path.append(UInt8(ascii: "/"))
        case .symbolicLink(let text):
            type = UInt8(ascii: "2")
            target = Array(text.utf8)
        }
        // Readers without pax support use the first 100 bytes.
        var records: [UInt8] = []
        if path.count > 100 { records += Self.record("path", path) }
        if target.count > 100 { records += Self.record("linkpath", target) }
        if entry.sizeBytes > Self.maxOctalValue {
            records += Self.record("size", Array(String(entry.sizeBytes).utf8))
        }
        if entry.modifiedNanoseconds % 1_000_000_000 != 0 || entry.modifiedSeconds < 0 {
            records += Self.record(
                "mtime",
                Array(Timestamp.decimalSeconds(nanoseconds: entry.modifiedNanoseconds).utf8))
        }
        var bytes: [UInt8] = []
        if !records.isEmpty {
            bytes += Self.block(
                Array("pax".utf8), target: [], type: UInt8(ascii: "x"), size: UInt64(records.count),
                mode: 0o644, seconds: 0)
            bytes += records + Self.padding(after: UInt64(records.count))
        }
        let isOpen = entry.isExecutable || entry.kind == .folder
        return bytes
            + Self.block(
                path, target: target, type: type, size: min(entry.sizeBytes, Self.maxOctalValue),
                mode: isOpen ? 0o755 : 0o644, seconds: max(entry.modifiedSeconds, 0))
    }

    /// Returns the zeros that fill the last block of a file.
    public static func padding(after sizeBytes: UInt64) -> [UInt8] {
        let rest = Int(sizeBytes % UInt64(Self.blockBytes))
        return [UInt8](repeating: 0, count: rest == 0 ? 0 : Self.blockBytes - rest)
    }

    public static let end = [UInt8](repeating: 0, count: 2 * blockBytes)

    /// Returns a pax record. Its length prefix includes itself.
    private static func record(_ name: String, _ value: [UInt8]) -> [UInt8] {
        let rest = Array(" \(name)=".utf8) + value + [UInt8(ascii: "\n")]
        var length = rest.count
        while String(length).utf8.count + rest.count != length {
            length = String(length).utf8.count + rest.count
        }
        return Array(String(length).utf8) + rest
    }

    private static func block(
        _ path: [UInt8], target: [UInt8], type: UInt8, size: UInt64, mode: UInt64, seconds: Int64
    ) -> [UInt8] {
        var block = [UInt8](repeating: 0, count: Self.blockBytes)
        func write(_ bytes: some Collection<UInt8>, at place: Int) {
            for (offset, byte) in bytes.enumerated() { block[place + offset] = byte }
        }
        func write(_ number: UInt64, at place: Int, digits: Int) {
            write(String(number, radix: 8, width: digits).utf8, at: place)
        }
        // The ustar header has the name at 0, mode at 100, owner at 108, group at 116, size at 124,
        // time at 136, checksum at 148, type at 156, link target at 157 and magic at 257.
        write(path.prefix(100), at: 0)
        write(mode, at: 100, digits: 7)
        write(0, at: 108, digits: 7)
        write(0, at: 116, digits: 7)
        write(size, at: 124, digits: 11)
        write(UInt64(min(seconds, Int64(Self.maxOctalValue))), at: 136, digits: 11)
        // The checksum is computed with its own field set to spaces.
        write([UInt8](repeating: UInt8(ascii: " "), count: 8), at: 148)
        block[156] = type
        write(target.prefix(100), at: 157)
        write("ustar\u{0}00".utf8, at: 257)
        let sum = block.reduce(UInt64(0)) { $0 + UInt64($1) }
        write(sum, at: 148, digits: 6)
        block[154] = 0
        return block
    }
}
