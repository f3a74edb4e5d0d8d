import Primitives

/// Instructions that build some content from a base file, in librsync's delta format, which
/// `rdiff` reads and writes (https://librsync.github.io/page_formats.html).
///
/// A patch is a magic number, commands and a zero byte. A command is one byte, followed by
/// big-endian numbers of 1, 2, 4 or 8 bytes:
///
///     0x01...0x40             that many literal bytes follow
///     0x41 + w                a count of 2^w bytes, and that many literal bytes
///     0x45 + 4 * v + w        copy from the base: an offset of 2^v bytes, and a count of 2^w bytes
package struct Patch: Equatable, Sendable {
    package enum Operation: Equatable, Sendable {
        /// Copies a byte range of the base.
        case copy(Range<UInt64>)
        case literal(ArraySlice<UInt8>)
    }

    /// The limit on a patch's copies, each of which can cost an edge a read.
    package static let maxCopies = 1024
    /// The limit on all of a patch's operations.
    package static let maxOperations = 4 * Self.maxCopies

    private static let magic: UInt32 = 0x7273_0236
    private static let end: UInt8 = 0x00
    private static let firstLiteral: UInt8 = 0x41
    private static let firstCopy: UInt8 = 0x45
    private static let lastCopy: UInt8 = 0x54

    package let operations: [Operation]

    package init(_ operations: [Operation]) { self.operations = operations }

    /// Creates the patch that builds `bytes`, which lie at `offset` in the target of `copies`.
    package init(building bytes: [UInt8], at offset: UInt64, from copies: CopyList) {
        let range = offset..<offset + UInt64(bytes.count)
        self.operations = copies.segments(of: range, maxCopies: Self.maxCopies).map { segment in
            let count = segment.target.count
            if let source = segment.source { return .copy(source..<source + UInt64(count)) }
            return .literal(bytes[Int(segment.target.lowerBound - offset)...].prefix(count))
        }
    }

    /// Decodes a patch. No operation of the result is empty.
    ///
    /// - Parameters:
    ///   - baseBytes: The size of the base, within which every copy must lie.
    ///   - outputBytes: The exact size of the content that the patch must build.
    /// - Throws: `FormatError` if the patch is malformed, doesn't fit these sizes, or exceeds
    ///   `maxCopies` or `maxOperations`.
    package init(decoding bytes: [UInt8], baseBytes: UInt64, outputBytes: Int) throws(FormatError) {
        var reader = ByteReader(bytes)
        guard try reader.readBigEndian(UInt32.self) == Self.magic else {
            throw .invalid(field: "magic number", offset: 0)
        }
        var operations: [Operation] = []
        var (leftBytes, copyCount) = (UInt64(outputBytes), 0)
        while true {
            let at = reader.offset
            let command = try reader.read(UInt8.self)
            if command == Self.end { break }
            guard command <= Self.lastCopy else { throw .invalid(field: "command", offset: at) }
            var (source, count): (UInt64?, UInt64) = (nil, UInt64(command))
            if command >= Self.firstCopy {
                source = try reader.readNumber(width: (command - Self.firstCopy) / 4)
            }
            if command >= Self.firstLiteral {
                count = try reader.readNumber(width: (command - Self.firstLiteral) % 4)
            }
            guard count > 0, count <= leftBytes else { throw .invalid(field: "count", offset: at) }
            leftBytes -= count
            if let source {
                guard source <= baseBytes, count <= baseBytes - source else {
                    throw .invalid(field: "copy", offset: at)
                }
                operations.append(.copy(source..<source + count))
                copyCount += 1
            } else {
                operations.append(.literal(try reader.readRaw(Int(count))))
            }
            guard copyCount <= Self.maxCopies else {
                throw .tooLarge(field: "number of copies", size: copyCount, limit: Self.maxCopies)
            }
            guard operations.count <= Self.maxOperations else {
                throw .tooLarge(
                    field: "number of commands", size: operations.count, limit: Self.maxOperations)
            }
        }
        guard leftBytes == 0 else { throw .truncated(offset: reader.offset) }
        try reader.finish()
        self.operations = operations
    }

    /// Returns the size of the largest valid patch that builds `outputBytes` bytes.
    package static func maxEncodedBytes(outputBytes: Int) -> Int {
        outputBytes + 17 * Self.maxOperations + 5
    }

    /// The patch in its shortest encoding.
    package var encoded: [UInt8] {
        var writer = ByteWriter()
        writer.writeBigEndian(Self.magic)
        for operation in self.operations {
            switch operation {
            case .copy(let range):
                let (offset, count) = (range.lowerBound, UInt64(range.count))
                writer.write(Self.firstCopy + 4 * offset.width + count.width)
                writer.writeNumber(offset)
                writer.writeNumber(count)
            case .literal(let bytes) where bytes.count < Self.firstLiteral:
                if !bytes.isEmpty { writer.write(UInt8(bytes.count)) }
                writer.writeRaw(bytes)
            case .literal(let bytes):
                writer.write(Self.firstLiteral + UInt64(bytes.count).width)
                writer.writeNumber(UInt64(bytes.count))
                writer.writeRaw(bytes)
            }
        }
        writer.write(Self.end)
        return writer.bytes
    }
}

extension UInt64 {
    /// The smallest `w` for which this number fits in 2^w bytes.
    fileprivate var width: UInt8 {
        self <= UInt8.max ? 0 : self <= UInt16.max ? 1 : self <= UInt32.max ? 2 : 3
    }
}

extension ByteReader {
    fileprivate mutating func readNumber(width: UInt8) throws(FormatError) -> UInt64 {
        try self.readRaw(1 << Int(width)).reduce(0) { $0 << 8 | UInt64($1) }
    }
}

extension ByteWriter {
    fileprivate mutating func writeNumber(_ number: UInt64) {
        withUnsafeBytes(of: number.bigEndian) { self.writeRaw($0.suffix(1 << Int(number.width))) }
    }
}
