import Primitives

/// Reads the headers of a tar archive: the formats of POSIX, and the long names of GNU tar.
///
/// A caller passes each block of 512 bytes that stands where a header may be. After an entry with a size it skips the
/// bytes of the file and their padding.
package struct TarReader: Sendable {
    package enum Step: Equatable, Sendable {
        /// Pass the next block.
        case next
        /// Pass so many bytes to `read(_:)`, rounded up to whole blocks: they say more about the next entry.
        case readDetails(bytes: Int)
        case entry(ArchiveEntry)
        /// An entry that no drive can have, such as a device. Skip its bytes.
        case skip(path: String, sizeBytes: UInt64)
        case end
    }

    package enum Fault: Error, Equatable, Sendable {
        /// - `block`: from the beginning of the archive.
        case malformed(reason: String)
    }

    /// More about one entry than any path and any link may need.
    private static let detailsLimitBytes = 1 << 20

    private var details: [String: [UInt8]] = [:]
    private var detailsType: UInt8?

    package init() {}

    package mutating func read(header block: [UInt8]) throws(Fault) -> Step {
        guard block.contains(where: { $0 != 0 }) else { return .end }
        var plain = block
        for place in 148..<156 { plain[place] = UInt8(ascii: " ") }
        let sum = plain.reduce(UInt64(0)) { $0 + UInt64($1) }
        guard Self.number(block[148..<156]) == sum else {
            throw .malformed(reason: "a header has a wrong checksum, so this is no tar archive")
        }
        guard var size = Self.number(block[124..<136]) else {
            throw .malformed(reason: "a header has no size")
        }
        let type = block[156]
        if [UInt8(ascii: "x"), UInt8(ascii: "L"), UInt8(ascii: "K"), UInt8(ascii: "g")]
            .contains(type)
        {
            guard size <= Self.detailsLimitBytes else {
                throw .malformed(reason: "a header is followed by \(size) bytes of details")
            }
            self.detailsType = type
            return size == 0 ? .next : .readDetails(bytes: Int(size))
        }
        defer { self.details = [:] }
        if let text = self.details["size"] {
            guard let number = UInt64(String(decoding: text, as: UTF8.self)) else {
                throw .malformed(reason: "the size of an entry is no number")
            }
            size = number
        }
        let name = self.details["path"] ?? Self.path(in: block)
        let path = String(decoding: name, as: UTF8.self)
        // Two names that aren't UTF-8 could become one.
        guard String(validating: name, as: UTF8.self) != nil else {
            return .skip(path: path, sizeBytes: size)
        }
        let target = self.details["linkpath"] ?? Self.text(block[157..<257])
        let kind: ArchiveEntry.Kind
        switch type {
        case 0, UInt8(ascii: "0"), UInt8(ascii: "7"):
            kind = path.hasByteSuffix("/") ? .folder : .file
        case UInt8(ascii: "5"): kind = .folder
        case UInt8(ascii: "2"):
            kind = .symbolicLink(target: String(decoding: target, as: UTF8.self))
        default: return .skip(path: path, sizeBytes: size)
        }
        var entry = ArchiveEntry(Self.plain(path), kind, sizeBytes: kind == .file ? size : 0)
        entry.isExecutable = kind == .file && (Self.number(block[100..<108]) ?? 0) & 0o100 != 0
        entry.modifiedNanoseconds =
            self.details["mtime"].flatMap {
                Timestamp.nanoseconds(ofDecimalSeconds: String(decoding: $0, as: UTF8.self))
            } ?? Self.seconds(block[136..<148]) * 1_000_000_000
        entry.contentHash = self.details[TarWriter.contentHashKeyword].flatMap {
            Hex.decode(String(decoding: $0, as: UTF8.self))
        }
        return .entry(entry)
    }

    /// Takes the bytes that `readDetails` asked for, without their padding.
    package mutating func read(details bytes: [UInt8]) throws(Fault) {
        let type = self.detailsType.take()
        switch type {
        case UInt8(ascii: "L"): self.details["path"] = Self.text(bytes[...])
        case UInt8(ascii: "K"): self.details["linkpath"] = Self.text(bytes[...])
        case UInt8(ascii: "x"): try self.read(records: bytes)
        // Details of all entries: names of people and programs.
        default: break
        }
    }

    private mutating func read(records: [UInt8]) throws(Fault) {
        var rest = records[...]
        while !rest.isEmpty {
            guard let space = rest.firstIndex(of: UInt8(ascii: " ")),
                let length = Int(String(decoding: rest[..<space], as: UTF8.self)),
                length > space - rest.startIndex + 1, length <= rest.count
            else { throw .malformed(reason: "the details of an entry can't be read") }
            let record = rest[(space + 1)..<(rest.startIndex + length - 1)]
            guard let equals = record.firstIndex(of: UInt8(ascii: "=")) else {
                throw .malformed(reason: "the details of an entry can't be read")
            }
            let name = String(decoding: record[..<equals], as: UTF8.self)
            self.details[name] = Array(record[(equals + 1)...])
            rest = rest[(rest.startIndex + length)...]
        }
    }

    /// Without slashes at the ends, and without the `./` that tar puts before relative paths.
    private static func plain(_ path: String) -> String {
        path.splitBytes(separator: "/").drop { $0 == "." }.joined(separator: "/")
    }

    private static func path(in block: [UInt8]) -> [UInt8] {
        let isPOSIX = block[257..<263].elementsEqual("ustar\u{0}".utf8)
        let prefix = isPOSIX ? Self.text(block[345..<500]) : []
        return (prefix.isEmpty ? [] : prefix + [UInt8(ascii: "/")]) + Self.text(block[0..<100])
    }

    private static func text(_ field: ArraySlice<UInt8>) -> [UInt8] {
        Array(field.prefix { $0 != 0 })
    }

    /// A time, limited to what 64 bits hold as nanoseconds. GNU tar writes those before 1970 in two's complement.
    private static func seconds(_ field: ArraySlice<UInt8>) -> Int64 {
        let seconds =
            field.first == 0xff
            ? field.suffix(8).reduce(Int64(0)) { $0 << 8 | Int64($1) }
            : Int64(clamping: Self.number(field) ?? 0)
        return min(max(seconds, .min / 1_000_000_000), .max / 1_000_000_000)
    }

    /// Octal digits, or a binary number whose first bit is set (GNU tar). An empty field is 0.
    private static func number(_ field: ArraySlice<UInt8>) -> UInt64? {
        if let first = field.first, first & 0x80 != 0 {
            let bytes = field.dropFirst()
            guard first == 0x80, bytes.dropLast(8).allSatisfy({ $0 == 0 }) else { return nil }
            return bytes.suffix(8).reduce(0) { $0 << 8 | UInt64($1) }
        }
        let digits = field.drop { $0 == UInt8(ascii: " ") }.prefix {
            $0 != 0 && $0 != UInt8(ascii: " ")
        }
        return digits.isEmpty ? 0 : UInt64(String(decoding: digits, as: UTF8.self), radix: 8)
    }
}
