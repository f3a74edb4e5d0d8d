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
        /// An entry whose bytes are not the content of a file. Report it, and skip its bytes.
        case skip(path: String, sizeBytes: UInt64, SkipReason)
        case end
    }

    package enum SkipReason: Equatable, Sendable {
        /// The archive has only the parts of the file between its holes.
        case sparseFile
        /// The entry refers to an earlier one for its content.
        case hardLink
        /// A device, a pipe, a part of a multi-volume archive, or an unknown type.
        case unsupportedType
        /// The name is empty, or it or a link's target is not UTF-8.
        case invalidName
    }

    package enum Failure: Error, Equatable, Sendable {
        /// - `block`: from the beginning of the archive.
        case malformed(reason: String)
    }

    /// More about one entry than any path and any link may need.
    private static let detailsLimitBytes = 1 << 20

    /// The pax keywords that are kept. Others are ignored, as POSIX demands.
    private static let keywords: Set<String> = [
        "path", "linkpath", "size", "mtime", "GNU.sparse.name", TarWriter.contentHashKeyword,
    ]
    /// The prefixes of the keywords by which GNU tar, bsdtar, Solaris and star mark sparse files.
    private static let sparseKeywords = ["GNU.sparse.", "SUN.holesdata", "SCHILY.realsize"]

    /// What extended headers say about the next entry, and about all following ones.
    private var details: [String: [UInt8]] = [:]
    private var globalDetails: [String: [UInt8]] = [:]
    private var detailsType: UInt8?
    /// The step for a sparse file of GNU tar, while further blocks of its map precede its bytes.
    private var afterSparseMap: Step?

    package init() {}

    package mutating func read(header block: [UInt8]) throws(Failure) -> Step {
        if self.afterSparseMap != nil {
            return block[504] == 0 ? self.afterSparseMap.take() ?? .next : .next
        }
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
        if "xXgLK".utf8.contains(type) {
            guard size <= Self.detailsLimitBytes else {
                throw .malformed(reason: "a header is followed by \(size) bytes of details")
            }
            self.detailsType = type
            return size == 0 ? .next : .readDetails(bytes: Int(size))
        }
        // An empty value cancels a keyword.
        let details = self.globalDetails.merging(self.details) { $1 }.filter { !$0.value.isEmpty }
        self.details = [:]
        if let text = details["size"] {
            guard let number = UInt64(String(decoding: text, as: UTF8.self)) else {
                throw .malformed(reason: "the size of an entry is no number")
            }
            size = number
        }
        // No bytes follow a directory, whatever its size says.
        let step = Self.step(for: block, size: type == UInt8(ascii: "5") ? 0 : size, details)
        guard type == UInt8(ascii: "S"), block[482] != 0 else { return step }
        self.afterSparseMap = step
        return .next
    }

    private static func step(for block: [UInt8], size: UInt64, _ details: [String: [UInt8]]) -> Step
    {
        let name = details["GNU.sparse.name"] ?? details["path"] ?? Self.path(in: block)
        let path = String(decoding: name, as: UTF8.self)
        func skip(_ reason: SkipReason) -> Step { .skip(path: path, sizeBytes: size, reason) }
        // Two names that aren't UTF-8 could become one.
        guard String(validating: name, as: UTF8.self) != nil else { return skip(.invalidName) }
        guard details["sparse"] == nil else { return skip(.sparseFile) }
        let kind: ArchiveEntry.Kind
        switch Unicode.Scalar(block[156]) {
        case "\0", "0", "7": kind = path.hasByteSuffix("/") ? .folder : .file
        case "5": kind = .folder
        case "2":
            let bytes = details["linkpath"] ?? Self.text(block[157..<257])
            guard let target = String(validating: bytes, as: UTF8.self) else {
                return skip(.invalidName)
            }
            kind = .symbolicLink(target: target)
        case "1": return skip(.hardLink)
        case "S": return skip(.sparseFile)
        default: return skip(.unsupportedType)
        }
        guard kind == .file || size == 0 else { return skip(.unsupportedType) }
        var entry = ArchiveEntry(Self.plain(path), kind, sizeBytes: size)
        guard kind == .folder || !entry.path.isEmpty else { return skip(.invalidName) }
        entry.isExecutable = kind == .file && (Self.number(block[100..<108]) ?? 0) & 0o100 != 0
        entry.modifiedNanoseconds =
            details["mtime"].flatMap {
                Timestamp.nanoseconds(ofDecimalSeconds: String(decoding: $0, as: UTF8.self))
            } ?? Timestamp.nanoseconds(clamping: Self.seconds(block[136..<148]))
        entry.contentHash = details[TarWriter.contentHashKeyword].flatMap {
            Hex.decode(String(decoding: $0, as: UTF8.self))
        }
        return .entry(entry)
    }

    /// Takes the bytes that `readDetails` asked for, without their padding.
    package mutating func read(details bytes: [UInt8]) throws(Failure) {
        let type = self.detailsType.take()
        switch type {
        case UInt8(ascii: "L"): self.details["path"] = Self.text(bytes[...])
        case UInt8(ascii: "K"): self.details["linkpath"] = Self.text(bytes[...])
        case UInt8(ascii: "g"): try Self.read(records: bytes, into: &self.globalDetails)
        default: try Self.read(records: bytes, into: &self.details)
        }
    }

    private static func read(records: [UInt8], into details: inout [String: [UInt8]]) throws(Failure)
    {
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
            if Self.keywords.contains(name) { details[name] = Array(record[(equals + 1)...]) }
            if Self.sparseKeywords.contains(where: { name.hasBytePrefix($0) }) {
                details["sparse"] = [1]
            }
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

    /// Seconds since 1970. GNU tar writes earlier times in two's complement.
    private static func seconds(_ field: ArraySlice<UInt8>) -> Int64 {
        field.first == 0xff
            ? field.suffix(8).reduce(Int64(0)) { $0 << 8 | Int64($1) }
            : Int64(clamping: Self.number(field) ?? 0)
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
