import Primitives

/// A request that names a destination: by `path`, or by `parent_id` and `name`.
public protocol DestinationRequest: RequestDocument {
    var path: String? { get set }
    var parentID: String? { get set }
    var name: String? { get set }
}

/// Requests about files, their transfer and their sharing.
extension Requests {
    /// `POST /v1/folders`.
    @Memberwise public struct NewFolder: DestinationRequest {
        public var path: String?
        public var parentID: String?
        public var name: String?
        public var parents: Bool?
    }

    /// `PATCH /v1/files/{id}` and `POST /v1/files/{id}/copy`.
    @Memberwise public struct MoveOrCopy: DestinationRequest {
        public var path: String?
        public var parentID: String?
        public var name: String?
        public var parents: Bool?
        public var replace: Bool?
    }

    /// `POST /v1/jobs`.
    @Memberwise public struct Selection: RequestDocument {
        /// The most IDs that one request may have.
        public static let maxCount = 2_500

        public let kind: String
        public let items: [String]
        public let parentID: String
    }

    /// `POST /v1/trash/{id}/restore`.
    @Memberwise public struct Restore: RequestDocument {
        public static let isOptional = true
        public var name: String?
    }

    /// `POST /v1/files/{id}/rewind`.
    @Memberwise public struct Rewind: RequestDocument {
        public let to: String
    }

    /// `PUT /v1/me/photo-folders`.
    @Memberwise public struct PhotoFolders: RequestDocument {
        public var included: [String]?
        public var excluded: [String]?
    }

    /// `PUT /v1/me/shared-copies/{id}`.
    @Memberwise public struct SharedCopy: RequestDocument {
        public let original: String
    }

    /// `POST /v1/uploads`.
    @Memberwise public struct NewUpload: DestinationRequest {
        public var path: String?
        public var parentID: String?
        public var name: String?
        public var fileID: String?
        public var parents: Bool?
        public var keepBoth: Bool?
        public var ifAbsent: Bool?
        public var ifVersion: String?
        public var ifMoveKeepsReaders: PlannedMove?
        public var restoreGeneration: String?
        public let size: UInt64
        public var chunkSize: UInt64?
        public var chunks: [String]?
        public var blocks: String?
        public var contentHash: String?
        public var fingerprint: String?
        public var compression: String?
        public var base: Base?
        public var mimeType: String?
        public var modifiedAt: String?
        public var executable: Bool?
        public var ownerOnly: Bool?
        public var signedURLs: Bool?

        @Memberwise public struct Base: RequestDocument {
            public let fileID: String
            public let versionID: String
        }
    }

    /// `POST /v1/uploads/{id}/complete`.
    @Memberwise public struct UploadCompletion: DestinationRequest {
        public static let isOptional = true
        public var path: String?
        public var parentID: String?
        public var name: String?
        public var ifMoveKeepsReaders: PlannedMove?
    }

    /// A move that a client has yet to send.
    @Memberwise public struct PlannedMove: RequestDocument {
        public let id: String
        public let parentID: String
    }

    /// `POST /v1/batch`.
    @Memberwise public struct Batch: RequestDocument {
        public var restoreGeneration: String?
        public var atomic: Bool?
        public let changes: [Change]
    }

    /// One change in a batch. Its action decides which fields it may have.
    @Memberwise public struct Change: DestinationRequest {
        public let action: String
        public var id: String?
        public var versionID: String?
        public var path: String?
        public var parentID: String?
        public var name: String?
        public var newFolders: [String]?
        public var targetID: String?
        public var replace: Bool?
        public var size: UInt64?
        public var modifiedAt: String?
        public var executable: Bool?
        public var ownerOnly: Bool?
        public var symlink: Bool?
        public var encoding: String?
        public var ifAbsent: Bool?
        public var ifVersion: String?
        public var ifChange: String?
        public var ifAt: Place?
        public var ifReaders: String?
        public var ifMoveKeepsReaders: PlannedMove?
        public var ifUnshared: Bool?

        @Memberwise public struct Place: RequestDocument {
            public let parentID: String
            public let name: String
        }
    }

    /// `POST /v1/fetch`.
    @Memberwise public struct Fetch: RequestDocument {
        public var restoreGeneration: String?
        public let files: [File]

        @Memberwise public struct File: RequestDocument {
            public let id: String
            public var versionID: String?
            public var ranges: [[UInt64]]?
        }
    }

    /// `POST /v1/download-urls`.
    @Memberwise public struct DownloadURLs: RequestDocument {
        public var restoreGeneration: String?
        public let files: [File]
        public var expiresIn: UInt64?
        public var network: String?
        public var bindSession: Bool?

        @Memberwise public struct File: RequestDocument {
            public var id: String?
            public var path: String?
            public var versionID: String?
            public var thumbnail: String?
        }
    }

    /// `POST /v1/files/{id}/grants`.
    @Memberwise public struct Grant: RequestDocument {
        public let username: String
        public let role: String
        public var expiresAt: String??
    }

    /// `POST /v1/files/{id}/links` and `PATCH /v1/files/{id}/links/{link}`.
    @Memberwise public struct ShareLink: RequestDocument {
        public var label: String??
        public var password: String??
        public var role: String?
        public var lifetimeSeconds: UInt64??
        public var maxDownloads: UInt64??
        public var publicCacheSeconds: UInt64??
    }

    /// `POST /v1/files/{id}/links/{link}/mail`.
    @Memberwise public struct LinkMail: RequestDocument {
        public let to: StringList
    }

    /// `PATCH /v1/shares/with-me/{id}`.
    @Memberwise public struct ShareAnswer: RequestDocument {
        public let state: String
    }

    /// `POST /v1/me/notifications/read`.
    @Memberwise public struct ReadNotifications: RequestDocument {
        public let ids: [String]
    }
}
