import DriveAccess
import Gateway
import HTTPSyntax
import Primitives
import Signing

/// The presigned API: programs find files by fingerprint, and transfer them by presigned URLs.
/// Each call is a thin adapter over `/v1`. Names are paths in the user's own drive.
extension FilesRoute {
    package static let presigned: [FilesRoute] = [
        .init(.post, "files", compressed: true, PresignedOperations.store),
        .init(.post, "files/upload", PresignedOperations.beginUpload),
        .init(.post, "files/presigned-url", PresignedOperations.beginUploadByHashes),
        .init(.post, "files/share", PresignedOperations.share),
        .init(.get, "files/metadata/{}", lookup: .metadata, PresignedOperations.metadata),
        .init(.get, "files/download/{}", lookup: .content, PresignedOperations.download),
        .init(.get, "files/{}", lookup: .metadata, FileOperations.get),
        .init(.delete, "files/{}", PresignedOperations.delete),
        .init(.get, "files/{}/presigned-url", lookup: .content, PresignedOperations.download),
        .init(.patch, "files/{}/chunks", lookup: .chunks, PresignedOperations.checkChunks),
        // A multipart upload can write anywhere in the user's drive, so scoped sessions can't use
        // it.
        .init(.post, "api/initiate-upload", for: .allFiles, PartOperations.begin),
        .init(.post, "api/get-presigned-url", for: .allFiles, PartOperations.sign),
        .init(.put, "api/parts/{}/{}", for: .allFiles, compressed: true, PartOperations.put),
        .init(.post, "api/complete-upload", for: .allFiles, PartOperations.complete),
    ]

    private static let presignedPrefixes = ["/files/", "/dropbox/v1/files/", "/api/"]
    private static let presignedPaths = ["/files", "/dropbox/v1/files"]

    /// Returns whether a request is a call of the presigned API. Buckets may have the same names,
    /// but S3 clients authenticate differently.
    static func isPresignedCall(_ head: RequestHead) -> Bool {
        guard
            self.presignedPaths.contains(where: { head.path.elementsEqual($0.utf8) })
                || self.presignedPrefixes.contains(where: { head.path.starts(with: $0.utf8) })
        else { return false }
        return head.hasBearerToken || SignedURL.isPresent(in: head.query)
            || self.mayHaveTokenInBody(head) || self.isPreflightWithToken(head)
    }

    /// Returns whether a request is the preflight of a call with a token in a header or its body.
    private static func isPreflightWithToken(_ head: RequestHead) -> Bool {
        // A script can't set `Date`, so an S3 signature in a header comes with `x-amz-date`.
        guard head.method == .options, let request = CrossOriginRequest(head),
            !request.headers.contains(where: { $0.hasBytePrefix("x-amz-") })
        else { return false }
        if request.headers.contains("authorization") { return true }
        return ["POST", "PATCH", "DELETE"].contains(request.method)
            && request.headers.contains("content-type") && self.isTargetForTokenInBody(head)
    }

    /// Returns whether a request is a call of the presigned API with a JSON body and no other
    /// credential, so that the body may have an `auth_token`. S3 uploads JSON only by PUT, and the
    /// body of `POST /files` is a file.
    static func mayHaveTokenInBody(_ head: RequestHead) -> Bool {
        head.method != .put && head.contentLength != 0 && self.isTargetForTokenInBody(head)
            && !head.headers.contains("authorization")
            && head.headers.text("content-type")?.lowercased().hasPrefix("application/json") == true
    }

    private static func isTargetForTokenInBody(_ head: RequestHead) -> Bool {
        head.query == nil
            && self.presignedPrefixes.contains {
                head.path.starts(with: $0.utf8)
                    && head.path.dropFirst($0.utf8.count).contains { $0 != UInt8(ascii: "/") }
            }
    }

    /// Returns whether a request is an upload of the presigned API that lacks any credential. S3
    /// has no such operation, and would answer 501 where the client needs a 401.
    static func isUploadWithoutToken(_ head: RequestHead) -> Bool {
        let isPart = head.method == .put && head.path.starts(with: "/api/parts/".utf8)
        let isFile =
            head.method == .post
            && self.presignedPaths.contains { head.path.elementsEqual($0.utf8) }
        guard isPart || isFile, !head.headers.contains("authorization"),
            !head.headers.contains("cookie")
        else { return false }
        let parameters = QueryParameter.split(head.query ?? [])
        guard parameters.isEmpty else {
            let name = isPart ? "fileName" : "name"
            return parameters.allSatisfy { $0.name.elementsEqual(name.utf8) }
        }
        // A form that is posted to a bucket is S3's PostObject.
        let isForm = head.headers.text("content-type")?.lowercased().hasPrefix("multipart/") == true
        return isFile && !(isForm && head.path.elementsEqual("/files".utf8))
    }

    /// Returns the length of the prefix that precedes a route's pattern in a path.
    static func presignedPrefixBytes(of path: ArraySlice<UInt8>) -> Int {
        path.starts(with: "/dropbox/v1/".utf8) ? "/dropbox/v1/".utf8.count : 1
    }
}

extension RequestHead {
    var hasBearerToken: Bool {
        self.headers.text("authorization")?.prefix(7).lowercased() == "bearer "
    }
}
