import Primitives

/// Parses the headers of a tar archive, in the POSIX formats or with GNU long names.
///
/// The caller passes each 512-byte block at which a header may start. After an entry, it reads or
/// skips the content and its padding.
package struct TarReader: Sendable {
    /// What the caller must do after a header.
    package enum Step: Equatable, Sendable {
        /// Pass the next block.
        case next
        /// An extended header for the next entry follows. Pass this many bytes to
        /// `read(extendedHeader:)`, and skip their padding.
        case readExtendedHeader(bytes: Int)
        case entry(ArchiveEntry)
        /// The entry is unsupported. Report it and skip its bytes.
        case skip(path: String, sizeBytes: UInt64, SkipReason)
        case end
    }

    package enum SkipReason: Equatable, Sendable {
        /// The archive stores only the parts of the file between its holes.
        case sparseFile
        /// The entry refers to an earlier one for its content.
        case hardLink
        /// The entry is a device, a pipe, part of a multi-volume archive, or of an unknown type.
        case unsupportedType
        /// The name is empty, or the name or link target is not UTF-8.
        case invalidName
    }

    package enum Failure: Error, Equatable, Sendable {
        case malformed(reason: String)
    }

    /// The maximum size of an extended header, ample for any path and link target.
    private static let maxExtendedHeaderBytes = 1 << 20

    /// The supported pax keywords. Others are ignored, as POSIX requires.
    private static let keywords: Set<String> = [
        "path", "linkpath", "size", "mtime", "GNU.sparse.name", TarWriter.contentHashKeyword,
    ]
    /// The prefixes of the keywords by which GNU tar, bsdtar, Solaris and star mark sparse files.
    private static let sparseKeywords = ["GNU.sparse.", "SUN.holesdata", "SCHILY.realsize"]

    /// The values from extended headers, for the next entry and for all following ones.
    private var overrides: [String: [UInt8]] = [:]
    private var globalOverrides: [String: [UInt8]] = [:]
    private var extendedHeaderType: UInt8?
    /// The deferred step for a GNU sparse file, while more blocks of its map precede its data.
    private var afterSparseMap: Step?

    package init() {}

    /// Parses a 512-byte header block.
    ///
    /// - Throws: `Failure.malformed` if its checksum or size is invalid.
    package mutating func read(header block: [UInt8]) throws(Failure) -> Step {
        if self.afterSparseMap != nil {
            return block[504] == 0 ? self.afterSparseMap.take() ?? .next : .next
        }
        guard block.contains(where: { $0 != 0 }) else { return .end }
        var plain = block
        for place in 148..<156 { plain[place] = UInt8(ascii: " ") }
        let sum = plain.reduce(UInt64(0)) { $0 + UInt64($1) }
        guard Self.number(block[148..<156]) == sum else {
            throw .malformed(reason: "bad header checksum; this is not a tar archive")
        }
        guard var size = Self.number(block[124..<136]) else {
            throw .malformed(reason: "invalid size in a header")
        }
        let type = block[156]
        if "xXgLK".utf8.contains(type) {
            guard size <= Self.maxExtendedHeaderBytes else {
                throw .malformed(reason: "extended header too large (\(size) bytes)")
            }
            self.extendedHeaderType = type
            return size == 0 ? .next : .readExtendedHeader(bytes: Int(size))
        }
        // An empty value cancels a keyword.
        let overrides = self.globalOverrides.merging(self.overrides) { $1 }.filter {
            !$0.value.isEmpty
        }
        self.overrides = [:]
        if let text = overrides["size"] {
            guard let number = UInt64(String(decoding: text, as: UTF8.self)) else {
                throw .malformed(reason: "invalid size in an extended header")
            }
            size = number
        }
        // A directory has no data, regardless of its size field.
        let step = Self.step(for: block, size: type == UInt8(ascii: "5") ? 0 : size, overrides)
        guard type == UInt8(ascii: "S"), block[482] != 0 else { return step }
        self.afterSparseMap = step
        return .next
    }

    private static func step(for block: [UInt8], size: UInt64, _ overrides: [String: [UInt8]])
        -> Step
    {
        let name = overrides["GNU.sparse.name"] ?? overrides["path"] ?? Self.path(in: block)
        let path = String(decoding: name, as: UTF8.self)
        func skip(_ reason: SkipReason) -> Step { .skip(path: path, sizeBytes: size, reason) }
        // Two different names that aren't UTF-8 could decode to the same string.
        guard String(validating: name, as: UTF8.self) != nil else { return skip(.invalidName) }
        guard overrides["sparse"] == nil else { return skip(.sparseFile) }
        let kind: ArchiveEntry.Kind
        switch Unicode.Scalar(block[156]) {
        case "\0", "0", "7": kind = path.hasByteSuffix("/") ? .folder : .file
        case "5": kind = .folder
        case "2":
            let bytes = overrides["linkpath"] ?? Self.text(block[157..<257])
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
            overrides["mtime"].flatMap {
                Timestamp.nanoseconds(ofDecimalSeconds: String(decoding: $0, as: UTF8.self))
            } ?? Timestamp.nanoseconds(clamping: Self.seconds(block[136..<148]))
        entry.contentHash = overrides[TarWriter.contentHashKeyword].flatMap {
            Hex.decode(String(decoding: $0, as: UTF8.self))
        }
        return .entry(entry)
    }

    /// Parses the bytes requested by `readExtendedHeader`, without their padding.
    ///
    /// - Throws: `Failure.malformed` if a pax record is invalid.
    package mutating func read(extendedHeader bytes: [UInt8]) throws(Failure) {
        let type = self.extendedHeaderType.take()
        switch type {
        case UInt8(ascii: "L"): self.overrides["path"] = Self.text(bytes[...])
        case UInt8(ascii: "K"): self.overrides["linkpath"] = Self.text(bytes[...])
        case UInt8(ascii: "g"): try Self.read(records: bytes, into: &self.globalOverrides)
        default: try Self.read(records: bytes, into: &self.overrides)
        }
    }

    private static func read(records: [UInt8], into overrides: inout [String: [UInt8]])
        throws(Failure)
    {
        var rest = records[...]
        while !rest.isEmpty {
            guard let space = rest.firstIndex(of: UInt8(ascii: " ")),
                let length = Int(String(decoding: rest[..<space], as: UTF8.self)),
                length > space - rest.startIndex + 1, length <= rest.count
            else { throw .malformed(reason: "malformed extended header") }
            let record = rest[(space + 1)..<(rest.startIndex + length - 1)]
            guard let equals = record.firstIndex(of: UInt8(ascii: "=")) else {
                throw .malformed(reason: "malformed extended header")
            }
            let name = String(decoding: record[..<equals], as: UTF8.self)
            if Self.keywords.contains(name) { overrides[name] = Array(record[(equals + 1)...]) }
            if Self.sparseKeywords.contains(where: { name.hasBytePrefix($0) }) {
                overrides["sparse"] = [1]
            }
            rest = rest[(rest.startIndex + length)...]
        }
    }

    /// Strips leading and trailing slashes, and the `./` that tar prepends to relative paths.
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

    /// Parses seconds since 1970. GNU tar writes earlier times in two's complement.
    private static func seconds(_ field: ArraySlice<UInt8>) -> Int64 {
        field.first == 0xff
            ? field.suffix(8).reduce(Int64(0)) { $0 << 8 | Int64($1) }
            : Int64(clamping: Self.number(field) ?? 0)
    }

    /// Parses octal digits, or a base-256 number if the high bit is set (GNU tar). An empty field
    /// is 0.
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
