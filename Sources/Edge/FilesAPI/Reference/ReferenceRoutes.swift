import HTTPSyntax

/// The calls of the file service that textbooks on system design take as their example. Programs that were written for
/// them work here as they are. Each is a thin adapter over the operations of `/v1`, for the drive of the user who asks.
extension FilesRoute {
    package static let reference: [FilesRoute] = [
        .init(.post, "files", ReferenceOperations.store),
        .init(.post, "files/upload", ReferenceOperations.beginUpload),
        .init(.post, "files/presigned-url", ReferenceOperations.beginUploadByHashes),
        .init(.post, "files/share", ReferenceOperations.share),
        .init(.get, "files/metadata/{}", ReferenceOperations.metadata),
        .init(.get, "files/download/{}", ReferenceOperations.download),
        .init(.get, "files/{}", FileOperations.get),
        .init(.delete, "files/{}", ReferenceOperations.delete),
        .init(.get, "files/{}/presigned-url", ReferenceOperations.download),
        .init(.patch, "files/{}/chunks", ReferenceOperations.checkChunks),
        // An upload by S3 can write to the user's whole drive, so a session with a scope must not have one.
        .init(.post, "api/initiate-upload", for: .allFiles, PartOperations.begin),
        .init(.post, "api/get-presigned-url", for: .allFiles, PartOperations.sign),
        .init(.put, "api/parts/{}/{}", for: .allFiles, signedBy: .ownDrive, PartOperations.put),
        .init(.post, "api/complete-upload", for: .allFiles, PartOperations.complete),
    ]

    private static let referencePrefixes = ["/files/", "/dropbox/v1/files/", "/api/"]
    private static let referencePaths = ["/files", "/dropbox/v1/files"]

    /// Whether a request is one of these calls. Buckets may have the same names, and their clients sign in another way.
    static func isReference(_ head: RequestHead) -> Bool {
        let isOfUser =
            head.headers.text("authorization")?.lowercased().hasPrefix("bearer ") == true
        let isSigned =
            head.query.map { String(decoding: $0, as: UTF8.self) }?
            .contains("&signature=") == true
        guard isOfUser || isSigned else { return self.mayHaveTokenInBody(head) }
        return self.referencePaths.contains { head.path.elementsEqual($0.utf8) }
            || self.referencePrefixes.contains { head.path.starts(with: $0.utf8) }
    }

    /// Whether a request is one of these calls with a JSON body and no other credential, so that
    /// the body may have an `auth_token`. S3 uploads JSON only by PUT, and the body of
    /// `POST /files` is a file.
    static func mayHaveTokenInBody(_ head: RequestHead) -> Bool {
        head.method != .put && head.query == nil && head.contentLength != 0
            && self.referencePrefixes.contains {
                head.path.starts(with: $0.utf8)
                    && head.path.dropFirst($0.utf8.count).contains { $0 != UInt8(ascii: "/") }
            }
            && !head.headers.contains("authorization")
            && head.headers.text("content-type")?.lowercased().hasPrefix("application/json") == true
    }

    /// What comes before the patterns of these calls in a path.
    static func referencePrefixBytes(of path: ArraySlice<UInt8>) -> Int {
        path.starts(with: "/dropbox/v1/".utf8) ? "/dropbox/v1/".utf8.count : 1
    }
}
