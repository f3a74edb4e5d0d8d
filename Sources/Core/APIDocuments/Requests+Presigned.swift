import Primitives

/// A request of the presigned API, whose clients often send their own record of a file.
public protocol PresignedRequest: RequestDocument {}

extension PresignedRequest {
    public static var isSnakeCase: Bool { false }
    public static var ignoredNames: [String] { Requests.descriptiveNames }
}

extension Requests {
    /// The fields that describe a file and ask for nothing. The server records all this itself.
    public static let descriptiveNames = [
        "status", "uploadedBy", "createdAt", "updatedAt", "lastModified",
    ]
    /// The fields that describe a part and ask for nothing.
    public static let descriptivePartNames = ["status", "index", "url", "eTag"]

    /// `POST /files/upload`.
    @Memberwise public struct PresignedUpload: PresignedRequest {
        public let metadata: Metadata

        @Memberwise public struct Metadata: PresignedRequest {
            public let name: String
            public let size: UInt64
            public var type: String?
            public var fingerprint: String?
            public var compression: String?
        }
    }

    /// `POST /files/presigned-url`.
    @Memberwise public struct UploadInParts: PresignedRequest {
        public let name: String
        public let size: UInt64
        public var mimeType: String?
        public var fingerprint: String?
        /// Another name for `fingerprint`.
        public var id: String?
        public var compression: String?
        public var chunks: [Part]?

        @Memberwise public struct Part: PresignedRequest {
            public static let ignoredNames = Requests.descriptivePartNames + ["status"]
            public let id: String
            public var size: UInt64?
        }
    }

    /// `PATCH /files/{id}/chunks`.
    @Memberwise public struct PartReport: PresignedRequest {
        /// A client may send the record that it announced again.
        public static let ignoredNames =
            Requests.descriptiveNames + ["name", "size", "mimeType", "fingerprint"]
        public let chunks: [Part]

        @Memberwise public struct Part: PresignedRequest {
            public static let ignoredNames = Requests.descriptivePartNames + ["size"]
            public let id: String
            public let status: String
            /// What the part's upload has returned, in either spelling.
            public var etag: String?
            public var capitalizedETag: String?

            private enum CodingKeys: String, CodingKey {
                case id, status, etag
                case capitalizedETag = "ETag"
            }
        }
    }

    /// `POST /files/share`. It grants access, so it ignores nothing.
    @Memberwise public struct PresignedShare: RequestDocument {
        public let fileID: String
        public var sharedWith: StringList?
        public var users: StringList?
        public var permissions: String?
    }

    /// `POST /api/initiate-upload`.
    @Memberwise public struct NewMultipartUpload: PresignedRequest {
        public let fileName: String
    }

    /// `POST /api/get-presigned-url`.
    @Memberwise public struct PartURL: PresignedRequest {
        public let fileName: String
        public let uploadId: String
        public let partNumber: UInt64
    }

    /// `POST /api/complete-upload`.
    @Memberwise public struct MultipartCompletion: PresignedRequest {
        public let fileName: String
        public let uploadId: String
        public let parts: [Part]

        @Memberwise public struct Part: PresignedRequest {
            public let number: UInt64
            public let etag: String

            private enum CodingKeys: String, CodingKey {
                case number = "PartNumber"
                case etag = "ETag"
            }
        }
    }
}
