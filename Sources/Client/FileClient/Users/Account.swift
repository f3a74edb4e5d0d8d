import Formats
import HTTPSyntax

/// The signed-in user, and the space that their drive uses.
package struct Account: Encodable, Sendable {
    package let user: String
    package let name: String
    package let email: String
    package let isAdministrator: Bool
    /// The bytes that count toward the quota: files, unfinished uploads and buckets.
    package let usedBytes: UInt64
    /// The quota, or `nil` if it is unlimited.
    package let quotaBytes: UInt64?

    package init(_ drives: DriveClient) async throws(FileClientError) {
        let response = try await drives.send(.get, ["me"], about: "your account")
        guard let value = JSONValue(response.body), let user = value["username"]?.text else {
            throw .malformedResponse(subject: "your account")
        }
        let size = { (name: String) in value["drive"]?[name].flatMap(DriveFile.size) }
        self.user = user
        self.name = value["display_name"]?.text ?? ""
        self.email = value["email"]?.text ?? ""
        self.isAdministrator = value["administrator"] == .bool(true)
        self.usedBytes = ["file_bytes", "upload_bytes", "bucket_bytes"].compactMap(size)
            .reduce(0, &+)
        self.quotaBytes = size("quota_bytes")
    }
}
