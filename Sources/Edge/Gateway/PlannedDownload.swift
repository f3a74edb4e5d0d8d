/// What a response with stored bytes is about to send, after its conditions and ranges were
/// evaluated.
package struct PlannedDownload: Sendable {
    /// The ETag of the file or archive.
    package let etag: String
    /// The size of the whole file or archive.
    package let sizeBytes: UInt64
    /// The length of the response's body.
    package let lengthBytes: UInt64
    /// Whether the response is one range that leaves out the first byte.
    package let isResumed: Bool

    init(_ body: OutgoingRanges, etag: String, sizeBytes: UInt64) {
        self.etag = etag
        self.sizeBytes = sizeBytes
        self.lengthBytes = body.lengthBytes
        switch body {
        case .one(let range): self.isResumed = range.lowerBound > 0
        case .several: self.isResumed = false
        }
    }
}
