import Cryptography
import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import Testing

/// The OCS path of the sharing API.
let sharing = "apps/files_sharing/api/v1"
/// The folder in which `dora` uploads chunks.
let upload = "/remote.php/dav/uploads/dora/upload"
/// A modification time in seconds, and as an HTTP date.
let mtime = (seconds: "981173106", date: "Sat, 03 Feb 2001 04:05:06 GMT")

/// Returns a value for the header `OC-Checksum`.
func sha1(_ bytes: some Sequence<UInt8>) -> String { "SHA1:" + Hex.encode(SHA1.hash(Array(bytes))) }

/// Returns the content of a large file. It repeats with a period that divides no chunk size.
func content(_ count: Int) -> [UInt8] {
    var content = bytes(4_099)
    while content.count < count { content += content }
    return Array(content[..<count])
}

func isHTTPDate(_ text: String) -> Bool { HTTPDate.parse(Array(text.utf8)[...]) != nil }

/// The mobile apps whose requests the tests imitate: Nextcloud for Android 35.0, and the iOS app
/// with NextcloudKit 7.4.1.
enum MobileApp: CaseIterable {
    case android, iOS

    var headers: [String: String] {
        switch self {
        case .android:
            [
                "User-Agent": "Mozilla/5.0 (Android) Nextcloud-android/35.0.0",
                "OCS-APIREQUEST": "true",
            ]
        case .iOS:
            [
                "User-Agent": "Mozilla/5.0 (iOS) Nextcloud-iOS/35.2.1", "OCS-APIRequest": "true",
                "Accept": "application/json",
            ]
        }
    }

    /// The properties that the apps ask for in every listing.
    static let properties = """
        d:displayname d:getcontenttype d:resourcetype d:getcontentlength d:getlastmodified
        d:creationdate d:getetag d:quota-used-bytes d:quota-available-bytes oc:permissions oc:fileid
        oc:id oc:size oc:favorite oc:owner-id oc:owner-display-name oc:comments-unread oc:share-types
        oc:checksums nc:is-encrypted nc:mount-type nc:has-preview nc:note nc:sharees
        nc:rich-workspace nc:creation_time nc:upload_time nc:lock nc:system-tags
        nc:metadata-photos-size nc:metadata-files-live-photo nc:hidden nc:share-download-limits
        nc:trashbin-filename nc:trashbin-original-location nc:trashbin-deletion-time
        """
}

extension DAVClient {
    static let form = ["Content-Type": "application/x-www-form-urlencoded"]

    /// The same user with Nextcloud's desktop client.
    var desktop: DAVClient { self.with(agent: "Mozilla/5.0 (Linux) mirall/3.7.3 (Nextcloud)") }

    /// The body with which the login page signs the user in.
    var loginForm: String {
        "username=\(self.api.name)&password=" + APIClient.password.replacing(" ", with: "+")
    }

    /// Adds the account to a mobile app through its embedded browser, and returns the app.
    func signIn(_ app: MobileApp) async throws -> DAVClient {
        let phone = self.anonymous.with(headers: app.headers)
        let location = try await phone.expect(303, "POST /index.php/login/flow", self.loginForm)
            .requiredHeader("location")
        return phone.with(password: location.split(separator: ":").last.map(String.init))
    }

    /// Sends an OCS request such as `GET cloud/user`, and returns the `data` of its JSON response.
    @discardableResult
    func ocs(
        _ line: String, _ form: String? = nil, status: Int = 200,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> JSONValue {
        var line = line.replacing(" ", with: " /ocs/v2.php/", maxReplacements: 1)
        if self.headers["Accept"] == nil {
            line += (line.contains("?") ? "&" : "?") + "format=json"
        }
        return try await self.expect(
            status, line, form, headers: form == nil ? [:] : Self.form,
            sourceLocation: sourceLocation
        )
        .has(["ocs": ["meta": ["statuscode": .integer(status)]]], sourceLocation: sourceLocation)
        .value("ocs.data", sourceLocation: sourceLocation)
    }

    func capabilities() async throws -> JSONValue {
        try await self.ocs("GET cloud/capabilities").value("capabilities")
    }

    /// Maps the items in the root folder, including shares, to their permission flags.
    func permissions() async throws -> [String: String] {
        try await self.list("", "oc:permissions").reduce(into: [:]) {
            $0[$1.path] = $1["oc:permissions"]
        }
    }

    /// Waits until an item in the root folder has these permission flags, or is gone for `nil`.
    func waitFor(
        _ path: String, permissions: String?, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        try await self.api.eventually(sourceLocation: sourceLocation) {
            try await self.permissions()[path] == permissions
        }
    }

    /// Lets an administrator, `ada`, create the team `crew` with editors.
    static func createTeam(of members: DAVClient...) async throws {
        let ada = try await APIClient(members[0].api.testbed, "ada")
        try await ada.expect(201, "POST teams", ["name": "crew"])
        for member in members {
            try await ada.expect(
                204, "PUT teams/crew/members/\(member.api.name)", ["role": "editor"])
        }
    }
}
