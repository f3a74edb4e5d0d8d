import Primitives

/// A resumable upload.
@Memberwise public struct UploadDocument: ListedDocument {
    public static let listName = "uploads"
    public let id: String
    public let username: String
    public let fileID: String
    public let name: String
    public let parentID: String
    public let size: UInt64
    public let chunkSize: UInt64
    public let chunkCount: Int
    public let received: Int
    public let status: String
    public let createdAt: String
    public let modifiedAt: String?
}

/// An upload, with the first and last number of each run of missing parts.
@Memberwise public struct UploadProgressDocument: APIDocument {
    @Flattened public var upload: UploadDocument
    public let missing: [[Int]]
    public let file: FileDocument?
    @Omittable public var chunks: [Part]?

    @Memberwise public struct Part: APIDocument {
        public let number: Int
        public let size: UInt64?
        public let status: String
        public let url: String?
        public let sha256: String?
    }
}

/// The response to a part. It has the file if that is now complete.
@Memberwise public struct StoredPartDocument: APIDocument {
    public let status: String
    /// The number of the part's bytes that are stored.
    public let offset: UInt64
    public let file: FileDocument?
}

/// The result of each change in a batch.
@Memberwise public struct BatchDocument: APIDocument {
    public let results: [EntryResult<Change>]

    @Memberwise public struct Change: APIDocument {
        @Omittable public var file: FileDocument?
        @Omittable public var deletedAt: String?
    }
}

/// The line that precedes a file's bytes in the response to a fetch.
@Memberwise public struct FetchedDocument: APIDocument {
    public let versionID: String
    public let size: UInt64
    public let length: UInt64
}

/// Signed URLs, with what a client needs to verify the downloads.
@Memberwise public struct DownloadURLsDocument: APIDocument {
    public let files: [EntryResult<Signed>]

    @Memberwise public struct Signed: APIDocument {
        public let url: String
        public let originURL: String
        public let expiresAt: String
        @Flattened public var content: Content
    }

    @Memberwise public struct Content: APIDocument {
        public let id: String
        public let versionID: String
        public let size: UInt64
        public let executable: Bool
        public let contentHash: String?
        public let sha256: String?
    }
}

/// A page of a version's block hashes, concatenated and in Base64.
@Memberwise public struct BlockHashesDocument: APIDocument {
    public let versionID: String
    public let size: UInt64
    public let blocks: String
    public let nextOffset: Int?
}

/// The fencing token for a writer's later changes.
@Memberwise public struct FenceDocument: APIDocument {
    public let token: String
}
