import Primitives

/// Decodes an `aws-chunked` body (Amazon S3 API Reference, "Transferring Payload in Multiple
/// Chunks"): optionally signed chunks, an empty final chunk, and a trailer.
package struct AWSChunkedDecoder: Sendable {
    /// One unit of decoded input.
    package enum Event: Equatable, Sendable {
        /// A range of the input that is object content.
        case bytes(Range<Int>)
        /// The end of a chunk, including the empty final one.
        case chunkEnded(signature: String?)
        /// The end of the body; nothing may follow.
        case ended(trailer: [TrailerLine])
    }

    package struct TrailerLine: Equatable, Sendable {
        /// The name in lower case.
        package let name: String
        package let value: String
    }

    /// The part of the encoding that is malformed.
    package enum Failure: Error, Equatable, Sendable {
        case chunkLine
        case chunkEnd
        case trailer
        case trailingBytes
        /// The input ended before the final chunk or within the trailer.
        case truncated
    }

    /// A chunk's header line holds only a size and a signature.
    private static let lineLimitBytes = 256
    /// Enough for a checksum and a signature, with a margin.
    private static let trailerLimitBytes = 4_096

    private enum State: Equatable {
        case chunkLine
        case chunk(restBytes: Int)
        /// Expecting the line break after a chunk's content.
        case chunkEnd
        case trailer
        case ended
    }

    private var state = State.chunkLine
    private var line: [UInt8] = []
    private var signature: String?
    private var trailer: [TrailerLine] = []
    private var trailerBytes = 0

    /// The size of the latest chunk.
    private(set) var chunkBytes = 0

    package init() {}

    /// How many of the next bytes are content.
    var restBytes: Int {
        guard case .chunk(let rest) = self.state else { return 0 }
        return rest
    }

    /// Passes over content, which the caller may have read without the decoder.
    mutating func skip(_ count: Int) {
        let left = self.restBytes - count
        invariant(count > 0 && left >= 0, "only content is skipped")
        self.state = left == 0 ? .chunkEnd : .chunk(restBytes: left)
    }

    /// Returns the next event and advances `position`, or returns `nil` if more input is needed.
    ///
    /// - Throws: `Failure` if the framing is malformed or exceeds a limit.
    package mutating func next(
        _ input: [UInt8], from position: inout Int
    ) throws(Failure) -> Event? {
        while true {
            switch self.state {
            case .chunkLine:
                guard let line = try self.takeLine(input, &position) else { return nil }
                self.chunkBytes = try self.readChunkLine(line)
                if self.chunkBytes == 0 {
                    self.state = .trailer
                    return .chunkEnded(signature: self.signature)
                }
                self.state = .chunk(restBytes: self.chunkBytes)
            case .chunk(let rest):
                guard position < input.count else { return nil }
                let count = min(rest, input.count - position)
                let range = position..<position + count
                position += count
                self.skip(count)
                return .bytes(range)
            case .chunkEnd:
                guard let line = try self.takeLine(input, &position) else { return nil }
                guard line.isEmpty else { throw .chunkEnd }
                self.state = .chunkLine
                return .chunkEnded(signature: self.signature)
            case .trailer:
                guard let line = try self.takeLine(input, &position) else { return nil }
                guard line.isEmpty else {
                    try self.readTrailer(line)
                    continue
                }
                self.state = .ended
                return .ended(trailer: self.trailer)
            case .ended:
                guard position == input.count else { throw .trailingBytes }
                return nil
            }
        }
    }

    /// Signals the end of the input. Some clients omit the empty line after the trailer.
    ///
    /// - Throws: `Failure.truncated` if the body is incomplete.
    package mutating func inputEnded() throws(Failure) -> Event? {
        switch self.state {
        case .ended: return nil
        case .trailer where self.line.isEmpty || self.line.last == UInt8(ascii: "\n"):
            try self.readTrailer(self.line)
            self.state = .ended
            return .ended(trailer: self.trailer)
        case .trailer, .chunkLine, .chunk, .chunkEnd: throw .truncated
        }
    }

    /// Returns a line without its line break, or `nil` until it is complete.
    private mutating func takeLine(
        _ input: [UInt8], _ position: inout Int
    ) throws(Failure) -> [UInt8]? {
        while position < input.count {
            let byte = input[position]
            position += 1
            let followsReturn = self.line.last == UInt8(ascii: "\r")
            // minio-go ends each trailer field with LF and then adds CRLF, which is no empty line.
            if byte == UInt8(ascii: "\n"), followsReturn || self.state != .trailer {
                var line = self.line
                self.line = []
                if followsReturn { line.removeLast() }
                return line
            }
            let limit = self.state == .trailer ? Self.trailerLimitBytes : Self.lineLimitBytes
            guard self.line.count < limit else { throw self.malformedLine }
            self.line.append(byte)
        }
        return nil
    }

    private var malformedLine: Failure {
        switch self.state {
        case .trailer: .trailer
        case .chunkEnd: .chunkEnd
        case .chunkLine, .chunk, .ended: .chunkLine
        }
    }

    /// Parses `hex` or `hex;chunk-signature=…`, and returns the chunk's size.
    private mutating func readChunkLine(_ line: [UInt8]) throws(Failure) -> Int {
        let parts = line.split(
            separator: UInt8(ascii: ";"), maxSplits: 1, omittingEmptySubsequences: false)
        // A 16th hexadecimal digit could reach the sign bit, and make the size negative.
        guard let digits = parts.first, (1...15).contains(digits.count) else { throw .chunkLine }
        var size = 0
        for character in digits {
            guard let digit = Hex.digit(character) else { throw .chunkLine }
            size = size << 4 | Int(digit)
        }
        self.signature = nil
        if parts.count == 2 {
            let name = Array("chunk-signature=".utf8)
            guard parts[1].starts(with: name) else { throw .chunkLine }
            self.signature = String(repairing: parts[1].dropFirst(name.count))
        }
        return size
    }

    private mutating func readTrailer(_ line: [UInt8]) throws(Failure) {
        self.trailerBytes += line.count
        guard self.trailerBytes <= Self.trailerLimitBytes else { throw .trailer }
        for field in line.split(separator: UInt8(ascii: "\n")) {
            guard let colon = field.firstIndex(of: UInt8(ascii: ":")), colon > field.startIndex,
                let name = String(checking: field[..<colon]),
                let value = String(checking: field[(colon + 1)...])
            else { throw .trailer }
            let trimmed = value.drop { $0 == " " }
            self.trailer.append(TrailerLine(name: name.lowercased(), value: String(trimmed)))
        }
    }
}
