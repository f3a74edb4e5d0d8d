import Formats
import Primitives

/// What virus scanning knows about a file's content.
@Memberwise public struct ScanDocument: APIDocument {
    /// `pending`, `clean`, `infected`, `not_scanned` or `released`.
    public let verdict: String
    /// Whether the content can be downloaded, previewed or copied.
    public let readable: Bool
    public let signature: String?
    /// Why it is `not_scanned`.
    public let reason: String?
}

/// A page of the content that scanning blocks. It has no file names.
@Memberwise public struct FindingsDocument: PagedDocument {
    public let findings: [Entry]
    public let nextCursor: String?

    @Memberwise public struct Entry: APIDocument {
        /// It changes with the verdict.
        public let id: String
        /// One of the files that have, or had, the content.
        public let fileID: String
        public let size: UInt64
        public let fromLink: Bool
        public let foundAt: String?
        public let scan: ScanDocument
    }
}
