import Primitives

/// A resumable upload.
@Memberwise package struct UploadDocument: ListedDocument {
    package static let listName = "uploads"
    package let id: String
    package let username: String
    package let fileID: String
    package let name: String
    package let parentID: String
    package let size: UInt64
    package let chunkSize: UInt64
    package let chunkCount: Int
    package let received: Int
    package let status: String
    package let createdAt: String
    package let modifiedAt: String?
}

/// An upload, with the first and last number of each run of missing chunks.
@Memberwise package struct UploadProgressDocument: APIDocument {
    @Flattened package var upload: UploadDocument
    package let missing: [[Int]]
    package let file: FileDocument?
    @Omittable package var chunks: [Chunk]?

    @Memberwise package struct Chunk: APIDocument {
        package let number: Int
        package let size: UInt64
        package let status: String
        package let url: String?
        package let sha256: String?
    }
}

/// The response to a chunk. It has the file if that is now complete.
@Memberwise package struct StoredChunkDocument: APIDocument {
    package let status: String
    package let file: FileDocument?
}

/// The result of each change in a batch.
@Memberwise package struct BatchDocument: APIDocument {
    package let results: [EntryResult<Change>]

    @Memberwise package struct Change: APIDocument {
        @Omittable package var file: FileDocument?
        @Omittable package var deletedAt: String?
    }
}

/// The line that precedes a file's bytes in the response to a fetch.
@Memberwise package struct FetchedDocument: APIDocument {
    package let versionID: String
    package let size: UInt64
    package let length: UInt64
}

/// Signed URLs, with what a client needs to verify the downloads.
@Memberwise package struct DownloadURLsDocument: APIDocument {
    package let files: [EntryResult<Signed>]

    @Memberwise package struct Signed: APIDocument {
        package let url: String
        package let originURL: String
        package let expiresAt: String
        @Flattened package var content: Content
    }

    @Memberwise package struct Content: APIDocument {
        package let id: String
        package let versionID: String
        package let size: UInt64
        package let executable: Bool
        package let contentHash: String?
        package let sha256: String?
    }
}

/// A page of a version's block hashes, concatenated and in Base64.
@Memberwise package struct BlockHashesDocument: APIDocument {
    package let versionID: String
    package let size: UInt64
    package let blocks: String
    package let nextOffset: Int?
}

/// The fencing token for a writer's later changes.
@Memberwise package struct FenceDocument: APIDocument {
    package let token: String
}
