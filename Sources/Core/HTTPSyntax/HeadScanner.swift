/// The incremental line and header scanner shared by requests, responses and trailers. It stores
/// only offsets.
///
/// The caller passes the same growing buffer until the head is complete. A line is validated only
/// once it is complete, so the result does not depend on how the input was split.
struct HeadScanner: Sendable {
    enum Step {
        case needMore
        /// The range of the start line, without its CRLF. The next `step` continues after it.
        case startLine(Range<Int>)
        /// The empty line was found, and the head ends at this offset.
        case complete(end: Int)
        case refused(HTTPRefusal)
    }

    /// The offset of the message, after any leading empty line.
    private(set) var start = 0
    private(set) var lines: [HeaderLine] = []
    private(set) var framingHeaders = FramingHeaders()

    private var lineStart = 0
    /// The offset up to which the current line has been searched for a line feed.
    private var searched = 0
    private var awaitsStartLine: Bool

    /// Creates a scanner. `hasStartLine` is `false` for trailers.
    init(hasStartLine: Bool) {
        self.awaitsStartLine = hasStartLine
    }

    mutating func step(
        _ bytes: UnsafeRawBufferPointer, startLineBytes: Int, headBytes: Int, headerCount: Int
    ) -> Step {
        while true {
            let limit =
                self.start + (self.awaitsStartLine ? min(startLineBytes, headBytes) : headBytes)
            let window = min(bytes.count, limit)
            guard let lineFeed = bytes.firstLineFeed(from: self.searched, to: window) else {
                self.searched = max(self.searched, window)
                guard window == limit else { return .needMore }
                return .refused(self.awaitsStartLine ? .requestLineTooLong : .headTooLarge)
            }
            let line = self.lineStart..<lineFeed
            self.lineStart = lineFeed + 1
            self.searched = lineFeed + 1
            guard let last = line.last, bytes[last] == ByteClass.carriageReturn else {
                return .refused(.bareLineFeed)
            }
            let content = line.lowerBound..<last
            if self.awaitsStartLine {
                if content.isEmpty {
                    guard self.start == 0 else { return .refused(.emptyLines) }
                    self.start = self.lineStart
                    continue
                }
                self.awaitsStartLine = false
                return .startLine(content)
            }
            if content.isEmpty { return .complete(end: self.lineStart) }
            guard self.lines.count < headerCount else { return .refused(.tooManyHeaders) }
            if let refusal = self.parseHeader(content, bytes) { return .refused(refusal) }
        }
    }

    /// Parses one header line (RFC 9112 §5).
    private mutating func parseHeader(
        _ line: Range<Int>, _ bytes: UnsafeRawBufferPointer
    ) -> HTTPRefusal? {
        if ByteClass.isWhitespace(bytes[line.lowerBound]) { return .foldedHeader }
        var colon = line.lowerBound
        while colon < line.upperBound, ByteClass.isToken(bytes[colon]) { colon &+= 1 }
        guard colon > line.lowerBound, colon < line.upperBound, bytes[colon] == ByteClass.colon
        else { return .malformedHeaderName }

        let value = bytes.trimmingWhitespace(colon + 1..<line.upperBound)
        guard bytes.isHeaderValue(value) else { return .forbiddenByteInHeader }

        if self.lines.isEmpty { self.lines.reserveCapacity(16) }
        self.lines.append(
            HeaderLine(
                nameStart: UInt16(line.lowerBound - self.start),
                nameCount: UInt16(colon - line.lowerBound),
                valueStart: UInt16(value.lowerBound - self.start), valueCount: UInt16(value.count)))
        return self.framingHeaders.add(name: line.lowerBound..<colon, value: value, in: bytes)
    }

    /// Copies the head out of the buffer, converting names to lower case.
    func headers(_ bytes: UnsafeRawBufferPointer, end: Int) -> Headers {
        let count = end - self.start
        let head = [UInt8](unsafeUninitializedCapacity: count) { copy, initialized in
            let target = UnsafeMutableRawBufferPointer(copy)
            target.copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes[self.start..<end]))
            for line in self.lines {
                for position in line.name {
                    target[position] = ByteClass.lowered(target[position])
                }
            }
            initialized = count
        }
        return Headers(bytes: head, lines: self.lines)
    }
}
