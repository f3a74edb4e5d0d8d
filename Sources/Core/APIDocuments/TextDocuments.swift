import Primitives

/// A text file and its editing state, at one instant. Bytes are in Base64.
@Memberwise public struct OpenedTextDocument: APIDocument {
    /// The file's ID without its drive, whose name a link's visitor must not learn.
    public let item: String
    public let etag: String
    public let versionID: String
    public let content: String
    public let encoding: EncodingDocument
    public let state: String?
    public let saveIds: [String]
    public let scanned: Bool
}

/// The result of saving a text file with its editing state.
@Memberwise public struct SavedTextDocument: APIDocument {
    public let etag: String
}

/// A save that a later one has replaced.
@Memberwise public struct ReplacedSaveDocument: APIDocument {
    public let versionID: String
}
