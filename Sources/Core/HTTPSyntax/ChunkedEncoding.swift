/// Writes the framing of the chunked transfer coding (RFC 9112 §7.1). The caller writes the data.
public enum ChunkedEncoding {
    /// Appends the size line for a chunk of `count` bytes. `count` must not be zero, which would
    /// end the body.
    public static func appendPrefix(ofChunk count: Int, to output: inout [UInt8]) {
        output += String(count, radix: 16).utf8
        output.append(contentsOf: Self.chunkEnd)
    }

    /// The CRLF that follows each chunk's data.
    public static let chunkEnd: [UInt8] = [ByteClass.carriageReturn, ByteClass.lineFeed]

    /// Appends the last chunk and the final empty line.
    public static func appendEnd(to output: inout [UInt8]) {
        output.append(UInt8(ascii: "0"))
        output.append(contentsOf: Self.chunkEnd)
        output.append(contentsOf: Self.chunkEnd)
    }
}
