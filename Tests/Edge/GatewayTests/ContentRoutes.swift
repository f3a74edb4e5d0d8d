import FilesAPI
import HTTPSyntax
import NextcloudAPI
import S3API
import SimulatedAPI
import Testing
import WebUI

/// Sorts the routes of all APIs by whether they move content. One that isn't listed here needs a
/// request in `ContentCalls`.
enum ContentRoutes {
    /// Returns the routes in the APIs' own tables, without those that only manage accounts and
    /// buckets, and without `HEAD`.
    static func all(_ user: APIClient) async throws -> Set<String> {
        func names(_ api: String, _ routes: [FilesRoute]) -> [String] {
            routes.filter { $0.method != .head && !Self.sections.contains($0.pattern[0]) }
                .map { "\(api) \($0.method) \($0.pattern.joined(separator: "/"))" }
        }
        let methods = try await user.expect(200, "OPTIONS /dav/").requiredHeader("allow")
        var all = names("v1", FilesRoute.all) + names("presigned", FilesRoute.presigned)
        all += S3Route.all.map(\.name).filter { !$0.contains("Bucket") }.map { "s3 \($0)" }
        all += methods.split(separator: ", ").map { "dav \($0)" }
        all += NextcloudAPI.routeNames.map { "nextcloud \($0)" }
        all += (WebUI.linkParameters + ["POST"]).map { "link \($0)" }
        return Set(all)
    }

    /// The first segments of the files API's routes that concern no file's content.
    private static let sections = """
        openapi.yaml sessions me sso users user-imports password-reset teams directory policy \
        branding config invitations access-keys buckets webhooks cluster edges drives folders \
        audit tree changes notifications photos favorites access rules links scanning mounts shares
        """.split(separator: " ")

    /// Routes that read or change only metadata, or move references to content with one command,
    /// in which the drive checks the permission.
    static let withoutTransfer = Self.list([
        "v1 GET": """
        files files/{} files/{}/children files/{}/replaced-saves/{} files/{}/versions \
        files/{}/rewind files/{}/rewind/activity files/{}/locks files/{}/activity \
        files/{}/locations files/{}/access files/{}/grants files/{}/links files/{}/nested-links \
        uploads uploads/{} trash jobs jobs/{}
        """,
        "v1 POST": """
        files/{}/versions/{}/restore files/{}/rewind files/{}/fences/{} files/{}/grants \
        files/{}/links files/{}/links/{}/reveal files/{}/links/{}/mail trash/{}/restore
        """,
        "v1 PATCH": "files/{}/links/{}",
        "v1 DELETE": """
        files/{} files/{}/versions files/{}/versions/{} files/{}/locks/{} files/{}/grants/{} \
        files/{}/links/{} uploads/{} trash trash/{} jobs/{}
        """,
        "presigned GET": "files/metadata/{} files/{}",
        "presigned POST": "files/upload files/share api/initiate-upload api/get-presigned-url",
        "presigned PATCH": "files/{}/chunks",
        "presigned DELETE": "files/{}",
        "s3": """
        ListObjects ListObjectVersions ListMultipartUploads ListParts HeadObject DeleteObject \
        DeleteObjects GetObjectAttributes GetObjectAcl PutObjectAcl GetObjectTagging \
        PutObjectTagging DeleteObjectTagging GetObjectRetention PutObjectRetention \
        GetObjectLegalHold PutObjectLegalHold GetObjectLockConfiguration \
        PutObjectLockConfiguration GetPublicAccessBlock PutPublicAccessBlock \
        DeletePublicAccessBlock CreateMultipartUpload AbortMultipartUpload
        """,
        "dav": "OPTIONS HEAD PROPFIND PROPPATCH DELETE MKCOL LOCK UNLOCK REPORT SEARCH",
        "nextcloud": "avatar search trashbin",
        // These only qualify another parameter.
        "link": "size after ticket upload item encoding save_id keep text_size state_size sha256",
    ])

    /// Routes whose transfer is tested in another way.
    static let testedElsewhere: [String: String] = [
        "v1 GET files/{}/relay": "RelayTests and ScannedEditingTests",
        "v1 POST jobs": "RevocationTests+Jobs, since its response comes first",
        "link relay": "RelayTests and ScannedEditingTests",
        "s3 PostObject": "RevocationMatrix, since a form needs a signed policy",
        "v1 GET search": "reads at most 1 MiB of a file for a snippet, under its own check",
        "v1 POST uploads/{}/complete": "the completion of POST uploads",
        "presigned POST files/presigned-url": "the completion of POST uploads",
    ]

    private static func list(_ groups: [String: String]) -> Set<String> {
        Set(
            groups.flatMap { group in group.value.split(separator: " ").map { "\(group.key) \($0)" }
            })
    }
}
