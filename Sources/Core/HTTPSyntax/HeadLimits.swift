/// Limits on how much framing data a peer can make the parser buffer.
public struct HeadLimits: Equatable, Sendable {
    /// The maximum length of a domain name (RFC 1035 §2.3.4) and a port, else 400. Responses repeat
    /// the host in every URL.
    static let maxHostBytes = 255 + 6

    /// The maximum size of the request or status line, including its CRLF, else 414.
    public var startLineBytes: Int
    /// The maximum size of the head, including the empty line, else 431. At most 65,535.
    public var headBytes: Int
    /// The maximum number of headers, else 431. The default is more than fit in the 8 KB of headers
    /// that Amazon S3 allows on a PUT.
    public var headerCount: Int
    /// The maximum size of a chunk size line, including extensions and CRLF, else 400.
    public var chunkLineBytes: Int
    /// The maximum amount by which a body's chunk lines may exceed twice its data, else 400.
    public var chunkExcessBytes: Int
    /// The maximum size of the trailers, including the empty line, else 431. At most 65,535.
    public var trailerBytes: Int

    public init(
        startLineBytes: Int = 16_384, headBytes: Int = 65_535, headerCount: Int = 1_024,
        chunkLineBytes: Int = 1024, chunkExcessBytes: Int = 16_384, trailerBytes: Int = 16_384
    ) {
        self.startLineBytes = startLineBytes
        self.headBytes = min(headBytes, Int(UInt16.max))
        self.headerCount = headerCount
        self.chunkLineBytes = chunkLineBytes
        self.chunkExcessBytes = chunkExcessBytes
        self.trailerBytes = min(trailerBytes, Int(UInt16.max))
    }
}
