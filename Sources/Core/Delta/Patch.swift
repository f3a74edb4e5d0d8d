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
public struct Patch: Equatable, Sendable {
    public enum Operation: Equatable, Sendable {
        /// Copies a byte range of the base.
        case copy(Range<UInt64>)
        case literal(ArraySlice<UInt8>)
    }

    public static let mediaType = "application/x-rdiff-delta"
    /// The limit on a patch's copies, each of which can cost an edge a read.
    public static let maxCopies = 1024
    /// The limit on all of a patch's operations.
    public static let maxOperations = 4 * Self.maxCopies

    private static let magic: UInt32 = 0x7273_0236
    private static let end: UInt8 = 0x00
    private static let firstLiteral: UInt8 = 0x41
    private static let firstCopy: UInt8 = 0x45
    private static let lastCopy: UInt8 = 0x54

    private let operations: [Operation]

    public init(_ operations: [Operation]) { self.operations = operations }

    /// Creates the patch that builds `bytes`, which lie at `offset` in the target of `copies`.
    public init(building bytes: [UInt8], at offset: UInt64, from copies: CopyList) {
        let range = offset..<offset + UInt64(bytes.count)
        self.operations = copies.segments(of: range, maxCopies: Self.maxCopies).map { segment in
            let count = segment.target.count
            if let source = segment.source { return .copy(source..<source + UInt64(count)) }
            return .literal(bytes[Int(segment.target.lowerBound - offset)...].prefix(count))
        }
    }

    /// Parses a patch one command at a time, so that an edge needn't buffer it.
    public struct Parser: Sendable {
        /// A command. It never builds zero bytes.
        public enum Command: Equatable, Sendable {
            case copy(Range<UInt64>)
            /// The caller must take this many bytes from the input before the next command.
            case literal(count: UInt64)
        }

        /// The most that `next` reads: the magic number, and a copy with two numbers of 8 bytes.
        public static let maxCommandBytes = 21

        private let baseBytes: UInt64
        private var leftBytes: UInt64
        private var copyCount = 0
        private var commandCount = 0

        /// - Parameters:
        ///   - baseBytes: The size of the base, within which every copy must lie.
        ///   - outputBytes: The exact size of the content that the patch must build.
        public init(baseBytes: UInt64, outputBytes: UInt64) {
            self.baseBytes = baseBytes
            self.leftBytes = outputBytes
        }

        /// Returns the next command, or `nil` at the patch's end.
        ///
        /// - Throws: `FormatError` if the patch is malformed, doesn't fit the sizes, or exceeds
        ///   `maxCopies` or `maxOperations`.
        public mutating func next(from reader: inout ByteReader) throws(FormatError) -> Command? {
            if self.commandCount == 0, try reader.readBigEndian(UInt32.self) != Patch.magic {
                throw .invalid(field: "magic number", offset: 0)
            }
            let at = reader.offset
            let command = try reader.read(UInt8.self)
            if command == Patch.end {
                guard self.leftBytes == 0 else { throw .truncated(offset: reader.offset) }
                return nil
            }
            guard command <= Patch.lastCopy else { throw .invalid(field: "command", offset: at) }
            var (source, count): (UInt64?, UInt64) = (nil, UInt64(command))
            if command >= Patch.firstCopy {
                source = try reader.readNumber(width: (command - Patch.firstCopy) / 4)
            }
            if command >= Patch.firstLiteral {
                count = try reader.readNumber(width: (command - Patch.firstLiteral) % 4)
            }
            guard count > 0, count <= self.leftBytes else {
                throw .invalid(field: "count", offset: at)
            }
            self.leftBytes -= count
            self.commandCount += 1
            guard self.commandCount <= Patch.maxOperations else {
                throw .tooLarge(
                    field: "number of commands", size: self.commandCount,
                    limit: Patch.maxOperations)
            }
            guard let source else { return .literal(count: count) }
            guard source <= self.baseBytes, count <= self.baseBytes - source else {
                throw .invalid(field: "copy", offset: at)
            }
            self.copyCount += 1
            guard self.copyCount <= Patch.maxCopies else {
                throw .tooLarge(
                    field: "number of copies", size: self.copyCount, limit: Patch.maxCopies)
            }
            return .copy(source..<source + count)
        }
    }

    /// Returns the content that an encoded patch builds from a base in memory.
    ///
    /// - Throws: `FormatError` if `Parser` refuses the patch, or anything follows its end.
    public static func apply(_ patch: [UInt8], to base: [UInt8], outputBytes: Int)
        throws(FormatError) -> [UInt8]
    {
        var parser = Parser(baseBytes: UInt64(base.count), outputBytes: UInt64(outputBytes))
        var reader = ByteReader(patch)
        var output: [UInt8] = []
        output.reserveCapacity(outputBytes)
        while let command = try parser.next(from: &reader) {
            switch command {
            case .copy(let range): output += base[Int(range.lowerBound)..<Int(range.upperBound)]
            case .literal(let count): output += try reader.readRaw(Int(count))
            }
        }
        try reader.finish()
        return output
    }

    /// The patch in its shortest encoding.
    public var encoded: [UInt8] {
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
