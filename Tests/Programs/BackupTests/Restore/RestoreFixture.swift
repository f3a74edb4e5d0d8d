import Catalog
import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Testing

/// Uses every feature that stores something, and reads all of it back through the APIs.
struct RestoreFixture: Sendable {
    private(set) var twoFactorSecret = ""
    private(set) var invitation = ""
    private(set) var signedURL = ""
    private(set) var upload = ""
    private var accessKey = (id: "", secret: "")
    private var links: [String] = []
    private var protectedLink = ""
    private var multipartUpload = ""

    /// The content of `upload`, which lacks its first chunk.
    static let uploaded = [UInt8].large([UInt8].blockBytes + 9_000)

    init(ada: APIClient, ben: APIClient) async throws {
        try await self.addAccounts(ada: ada, ben: ben)
        try await self.addFiles(of: ben)
        try await self.addObjects(of: ben)
        // Shares and bucket charges reach other groups in the background.
        try await ben.wait(.seconds(12))
    }

    private mutating func addAccounts(ada: APIClient, ben: APIClient) async throws {
        let (cleo, gone) = (try await ada.addUser("cleo"), try await ada.addUser("gone"))
        try await ada.createTeam((ben, "manager"), (ada, "viewer"))
        try await ada.expect(204, "PUT branding", ["name": "Fernhill", "logo": "iVBORw0KGgo="])
        try await ada.expect(201, "POST teams/crew/drives", ["name": "crew-plans"])
        try await ada.expect(
            204, "PATCH users/ben",
            ["display_name": "Ben", "quota_bytes": 90_000_000, "may_create_buckets": true])
        try await gone.create("gone/will")
        try await ada.expect(204, "DELETE users/gone?new_owner=ben")
        _ = try await ada.addUser("dan")
        try await ada.expect(204, "PATCH users/dan", ["disabled": true])
        _ = try await ada.addUser("eve")
        self.invitation = try await ada.expect(201, "POST users/eve/invitation").string("token")
        self.twoFactorSecret = try await cleo.expect(201, "POST me/two-factor").string("secret")
        try await cleo.expect(
            200, "PUT me/two-factor",
            ["secret": "\(self.twoFactorSecret)", "code": self.code(cleo)])
        let key = try await ben.expect(201, "POST access-keys")
        self.accessKey = (key.string("id"), key.string("secret"))
        let signer = URLKey(
            id: "K-ben", algorithm: .ecdsaP256,
            publicKey: try #require(Hex.decode(CloudFrontSample.signerKey)), wrappedPrivateKey: [],
            grant: URLKeyGrant(owner: try #require(OwnerID("ben"))))
        _ = try await ben.testbed.submit(AnyCommand(AddURLKey(signer)), in: .system)
    }

    private mutating func addFiles(of ben: APIClient) async throws {
        let notes = try await ben.create("ben/docs/notes", "first")
        let docs = try await ben.id("ben/docs")
        try await ben.expect(200, "PUT content/ben/docs/notes", body: bytes(600_000))
        try await ben.expect(201, "POST files/\(notes)/copy", ["path": "crew/notes"])
        try await ben.expect(201, "POST files/\(notes)/copy", ["path": "ben/shared chunks"])
        try await ben.expect(200, "DELETE files/\(ben.create("ben/trashed"))")
        try await ben.expect(201, "PUT content/crew-plans/empty")
        let image = try await ben.create("ben/docs/image", "GIF89a")
        try await ben.eventually {
            try await ben.request("GET files/\(image)/thumbnail").status == .ok
        }
        let dav = DAVClient(ben, root: "/dav/ben/").with(password: ben.token)
        try await dav.patch(
            "docs", #"<x:color xmlns:x="urn:x">red</x:color>"#)
        try await ben.expect(
            200, "LOCK /dav/ben/docs/image", text: DAVClient.lockInfo,
            headers: ["Timeout": "Second-3600"])
        try await ben.grant("editor", on: docs, to: "ada")
        try await ben.grant("viewer", on: notes, to: "crew")
        self.links = [try await ben.link(notes).string("path")]
        self.protectedLink = try await ben.link(docs, ["password": "sesame"]).string("path")
        self.signedURL = try await ben.get("/files/download/\(notes)").string("download_url")
        let plan: JSONValue = ["path": "ben/late", "size": .integer(Int64(Self.uploaded.count))]
        self.upload = try await ben.expect(201, "POST uploads", plan).string("id")
        try await ben.expect(
            200, "PUT uploads/\(self.upload)/chunks/2", body: Self.uploaded.parts()[1])
    }

    private mutating func addObjects(of ben: APIClient) async throws {
        let versioning =
            "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
        let cors = """
            <CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>\
            <AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>
            """
        try await ben.waitForRevocation()
        try await self.s3("PUT", "", ben)
        try await self.s3("PUT", "?versioning", ben, Array(versioning.utf8))
        try await self.s3("PUT", "?cors", ben, Array(cors.utf8))
        try await ben.wait(.seconds(2))
        for body in [bytes(10), bytes(300_000)] { try await self.s3("PUT", "/big", ben, body) }
        try await self.s3("PUT", "/deleted", ben, bytes(5_000))
        try await self.s3("DELETE", "/deleted", ben)
        let begun = try await self.s3("POST", "/parts?uploads", ben)
        let id = try #require(try XMLElement.read(begun.body).all("UploadId").first).text
        self.multipartUpload = "/parts?uploadId=\(id)"
        try await self.s3("PUT", self.multipartUpload + "&partNumber=1", ben, bytes(20_000))
        self.links.append("/ben-files/big?\(CloudFrontSample.query)&Key-Pair-Id=K-ben")
    }

    /// Returns the code that cleo's authenticator app shows.
    func code(_ client: APIClient) -> JSONValue {
        let step = UInt64(client.testbed[0].environment.wallClock.seconds / 30)
        return .text(TOTP(secret: Base32.decode(self.twoFactorSecret) ?? []).code(of: step))
    }

    /// Sends a request for ben's bucket that his access key signs, and that must succeed.
    @discardableResult
    private func s3(
        _ method: String, _ target: String, _ client: APIClient, _ body: [UInt8] = []
    ) async throws -> APIResponse {
        let edge = client.testbed[client.edge]
        var request = SignableRequest(
            method: method, target: "/ben-files" + target, headers: [.init("host", edge.host)])
        SigV4Signer(
            accessKey: self.accessKey.id, secret: self.accessKey.secret, region: "us-east-1",
            primitives: OpenSSLPrimitives()
        ).presign(&request, expiresSeconds: 600, at: edge.environment.wallClock)
        let response = try await client.anonymous.send(method, request.target, body: body)
        try #require(response.status.rawValue < 300, "\(method) \(target): \(response.text)")
        return response
    }

    // MARK: Reading

    /// Returns the responses to requests that read everything, by request.
    func read(ada: APIClient, ben: APIClient) async throws -> [String: String] {
        var found: [String: String] = [:]
        @discardableResult
        func get(_ target: String, _ user: APIClient) async throws -> APIResponse {
            let response = try await user.get(target)
            found["\(user.name): \(target)"] =
                response.document.map { String(decoding: Self.lasting($0).bytes, as: UTF8.self) }
                ?? response.body.sha256
            return response
        }
        let notes = try await ben.id("ben/docs/notes")
        try await get("branding", ada)
        for target in ["users", "teams", "teams/crew", "shares/with-me", "content/\(notes)"] {
            try await get(target, ada)
        }
        for target in ["access-keys", "shares/with-me", "shares/by-me", "search?q=notes"] {
            try await get(target, ben)
        }
        var folders: [String] = []
        for drive in try await get("drives", ben).rows("drives", "name") {
            try await get("trash?drive=\(drive)", ben)
            folders.append("\(drive):1")
        }
        while let folder = folders.popLast() {
            for file in try await get("files/\(folder)/children", ben).list("files") {
                let id = file.string("id")
                for list in ["grants", "links", "locks"] {
                    try await get("files/\(id)/\(list)", ben)
                }
                guard file.string("kind") == "file" else {
                    folders.append(id)
                    continue
                }
                try await get("content/\(id)", ben)
                let versions = try await get("files/\(id)/versions", ben)
                for version in versions.rows("versions", "version_id") {
                    try await get("content/\(id)?version_id=\(version)", ben)
                }
            }
        }
        try await get("files/\(ben.id("ben/docs/image"))/thumbnail", ben)
        for link in self.links { try await get(link, ben.anonymous) }
        try await ben.anonymous.expect(303, "POST \(self.protectedLink)", text: "password=sesame")
        found["WebDAV"] = try await ben.expect(
            207, "PROPFIND /dav/ben/docs/", text: Self.propfind, headers: ["Depth": "1"]
        ).text
        for target in ["?versions", "?versioning", "?cors", "?uploads", self.multipartUpload] {
            found["S3 \(target)"] = try await self.s3("GET", target, ben).text
        }
        found["S3 object"] = try await self.s3("GET", "/big", ben).body.sha256
        return found
    }

    private static let propfind = """
        <propfind xmlns="DAV:"><prop><getetag/><color xmlns="urn:x"/>\
        <id xmlns="http://owncloud.org/ns"/></prop></propfind>
        """

    /// Omits what a restore changes on purpose: a drive's restore generation, which is its root's
    /// creation time, and the end of a lock, which doesn't age meanwhile. Users also sign in again.
    private static func lasting(_ value: JSONValue) -> JSONValue {
        switch value {
        case .array(let elements): return .array(elements.map(Self.lasting))
        // This user's usage grows during the backup, and their files are checked separately.
        case _ where value["username"] == "writer": return "writer"
        case .object(let members):
            let isRoot = value["id"]?.text?.hasSuffix(":1") ?? false
            let isLock = value["locked_by"] != nil
            let omitted = isRoot ? "created_at" : isLock ? "expires_at" : "last_sign_in_at"
            return .object(
                members.filter { $0.name != omitted }
                    .map { .init($0.name, Self.lasting($0.value)) })
        case _: return value
        }
    }
}
