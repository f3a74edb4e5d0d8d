import WebDAV
import FilesAPI
import HTTPSyntax
import SignedURLs
import WebUI

/// The door that a request is for. The path decides first: bucket names have three characters or
/// more, so shorter first segments are free for other doors.
package enum EdgeDoor: Equatable, Sendable {
    case s3
    case files
    /// The web page, and the pages behind links into drives.
    case page
    /// WebDAV, and the calls of sync clients.
    case dav
    case links
    /// The door of links, for a path of S3.
    case signedForCloudFront
    /// A door that this release does not have.
    case reserved

    private static let reservedPrefix = Array("/u/".utf8)
    private static let pagePrefixes = [WebUI.pagePrefix, WebUI.linkPrefix]

    /// - Parameter namesBucket: whether the host names the bucket, so that the whole path is a key.
    package init(_ head: RequestHead, namesBucket: Bool) {
        let path = head.path
        if !namesBucket, path.starts(with: SignedURLAPI.pathPrefix) {
            self = .links
        } else if !namesBucket, FilesAPI.answers(head) {
            self = .files
        } else if !namesBucket, WebDAVAPI.answers(head) {
            self = .dav
        } else if !namesBucket,
            Self.pagePrefixes.contains(where: { path.starts(with: $0) })
                || path.elementsEqual("/ui".utf8) || WebUI.isVisit(head)
        {
            self = .page
        } else if !namesBucket, path.starts(with: Self.reservedPrefix) {
            self = .reserved
        } else if SignedURLAPI.isSignedForCloudFront(head) {
            self = .signedForCloudFront
        } else {
            self = .s3
        }
    }

    /// The bytes before the bucket's name in a path.
    var prefixBytes: Int { self == .links ? SignedURLAPI.pathPrefix.count : 1 }
}
