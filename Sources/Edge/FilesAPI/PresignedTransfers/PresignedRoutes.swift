import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives
import Signing

/// The presigned API: programs find files by fingerprint, and transfer them by presigned URLs.
/// Each call is a thin adapter over `/v1`. Names are paths in the user's own drive.
extension FilesRoute {
    package static let presigned: [FilesRoute] = [
        .init(
            API.Presigned.store, query: "name compression", status: .created, conditional: true,
            readsBody: true, compressed: true, PresignedOperations.store),
        .init(
            API.Presigned.beginUpload, status: .created, conditional: true,
            PresignedOperations.beginUpload),
        .init(
            API.Presigned.beginUploadInParts, status: .created, conditional: true,
            maxBytes: PresignedOperations.maxBodyBytes, PresignedOperations.announce),
        .init(API.Presigned.share, status: .created, PresignedOperations.share),
        .init(API.Presigned.getMetadata, lookup: .metadata, PresignedOperations.metadata),
        .init(API.Presigned.download, lookup: .content, PresignedOperations.download),
        .init(API.Presigned.getFile, lookup: .metadata, PresignedOperations.get),
        .init(
            API.Presigned.deleteFile, conditional: true, lookup: .parts,
            PresignedOperations.delete),
        .init(API.Presigned.getDownloadURL, lookup: .content, PresignedOperations.download),
        .init(
            API.Presigned.checkParts, maxBytes: PresignedOperations.maxBodyBytes, lookup: .parts,
            PresignedOperations.checkParts),
        // A multipart upload can write anywhere in the user's drive, so scoped sessions can't use
        // it.
        .init(API.Presigned.beginMultipart, for: .allFiles, PartOperations.begin),
        .init(API.Presigned.signPart, for: .allFiles, PartOperations.sign),
        .init(
            API.Presigned.putPart, for: .allFiles, query: "fileName", readsBody: true,
            compressed: true, PartOperations.put),
        .init(
            API.Presigned.completeMultipart, for: .allFiles, conditional: true, maxBytes: 1 << 20,
            PartOperations.complete),
    ]

    private static let presignedPrefixes = ["/files/", "/dropbox/v1/files/", "/api/"]
        .map { Array($0.utf8) }
    private static let presignedPaths = ["/files", "/dropbox/v1/files"].map { Array($0.utf8) }

    fileprivate static func hasPresignedPath(_ head: RequestHead) -> Bool {
        let path = head.path
        return self.presignedPaths.contains { path.elementsEqual($0) }
            || self.presignedPrefixes.contains { path.starts(with: $0) }
    }

    /// Returns whether a request is a call of the presigned API. Buckets may have the same names,
    /// but S3 clients authenticate differently.
    static func isPresignedCall(_ head: RequestHead) -> Bool {
        guard self.hasPresignedPath(head) else { return false }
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
            && head.isJSON
    }

    private static func isTargetForTokenInBody(_ head: RequestHead) -> Bool {
        head.query == nil
            && self.presignedPrefixes.contains {
                head.path.starts(with: $0)
                    && head.path.dropFirst($0.count).contains { $0 != UInt8(ascii: "/") }
            }
    }

    /// Returns the length of the prefix that precedes a route's pattern in a path.
    static func presignedPrefixBytes(of path: ArraySlice<UInt8>) -> Int {
        path.starts(with: "/dropbox/v1/".utf8) ? "/dropbox/v1/".utf8.count : 1
    }
}

/// Requests to the presigned API's paths that have no credential, and so go to the S3 API.
extension FilesAPI {
    /// Returns whether an anonymous S3 write may have passed this API's preflight instead of its
    /// bucket's. A browser remembers a preflight for the URL, whatever headers it then omits.
    package static func mayHaveAnsweredPreflight(of head: RequestHead) -> Bool {
        (head.method == .put || head.method == .delete) && FilesRoute.hasPresignedPath(head)
            && head.isUnsigned
    }

    /// Returns the 401 that replaces S3's error, if the request is a call that lacks its token.
    /// That doesn't depend on whether the bucket or the file exists.
    package static func missingToken(in head: RequestHead, refusedWith status: Status) -> Refusal? {
        guard FilesRoute.hasPresignedPath(head), head.isUnsigned,
            let captures = Self.routes(at: head)?.first(where: { $0.0.method == head.method })?.1
        else { return nil }
        if status == .notImplemented { return Refusal.notSignedIn }
        // A form has its S3 signature in the body.
        let isForm =
            head.headers.text("content-type")?.lowercased().hasBytePrefix("multipart/") == true
        guard status == .forbidden, head.query == nil, !isForm,
            captures.allSatisfy({ DriveItem(id: $0) != nil || FilesRequest.fingerprint($0) != nil })
        else { return nil }
        return Refusal.notSignedIn
    }
}
