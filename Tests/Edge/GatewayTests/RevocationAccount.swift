import Catalog
import ClusterClient
import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Node
import ObjectAccess
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Testing

/// A user with one credential of every kind, and a request for every API that takes it.
struct RevocationAccount: Sendable {

    let ben: APIClient
    /// Another user's or a team's drive, in which the user is a manager.
    let drive: String
    /// The ID of `docs` in that drive, which has the file `big`.
    let folder: String
    /// The ID of `docs/big`.
    let file: String
    let accessKey: String
    private let secret: String
    private let appPassword: String
    /// The second at which all credentials expire that can, or `nil` if they outlast the test.
    private let expiry: Int64?
    private(set) var linkIDs: [String] = []
    private(set) var probes: [RevocationProbe] = []

    var name: String { self.ben.name }
    /// The user's own bucket. Like their drive, it contains `big`.
    var bucket: String { "\(self.name)-files" }

    /// The user's client for the S3 API.
    var s3: APIClient { self.ben.with(accessKey: self.accessKey, secret: self.secret) }

    private var now: Timestamp { self.ben.testbed[0].environment.wallClock }
    private var lifetimeSeconds: Int64 { self.expiry.map { $0 - self.now.seconds } ?? 600 }

    /// - Parameters:
    ///   - user: A new user whose name begins with `ben`.
    ///   - isComplete: Whether to add the rarer credentials. The client must have a cache node.
    init(
        _ user: APIClient, drive: String, isComplete: Bool = false, expiry: Int64? = nil
    ) async throws {
        (self.drive, self.expiry) = (drive, expiry)
        try await Self.createBucket(of: user)
        self.ben = try await Self.signIn(user, until: expiry)
        self.appPassword = try await user.signIn(["label": "phone"]).token
        let key = try await self.ben.call("POST", "/v1/access-keys")
        self.accessKey = try #require(key["id"]?.text)
        self.secret = try #require(key["secret"]?.text)
        let content = bytes(RevocationProbe.fileBytes)
        for path in ["/v1/content/\(user.name)/big", "/\(user.name)-files/big"] {
            try await self.ben.send("PUT", path, body: content)
        }
        let file = try await self.ben.send(
            "PUT", "/v1/content/\(drive)/docs/big?parents=true", body: content)
        self.folder = try #require(file.document?["parent_id"]?.text, "\(file.text)")
        self.file = try #require(file.document?["id"]?.text)
        try await self.addSessionProbes()
        try await self.addSignedURLProbes()
        try await self.addLinkProbes()
        self.addAccessKeyProbes()
        if isComplete {
            try await self.addOtherDriveProbes()
            try await self.addOtherBucketProbes(content)
            try await self.addOtherAccessKeyProbes()
        }
        // Last, because the long polls must know the drives' final state.
        try await self.addWaitingProbes()
    }

    /// The API lets nobody choose a session's lifetime.
    static func signIn(_ user: APIClient, until expiry: Int64?) async throws -> APIClient {
        guard let expiry else { return try await user.signIn(["label": "web"]) }
        let (testbed, name) = (user.testbed, try #require(UserName(user.name)))
        let secret = BearerToken(.session, in: name.slot, random: Array("brief".utf8))
        // A session ends up to five seconds late, like a share, and the test waits for one.
        let seconds = expiry - 4 - testbed[0].environment.wallClock.seconds
        let session = CreateUserSession(
            user: name, token: TokenHash(of: secret.text), label: "web",
            lifetimeSeconds: UInt32(seconds),
            password: APIClient.passwordRecord.sha256)
        let group = try #require(try testbed.node(0).cluster.group(owning: name.slot))
        _ = try await testbed.submit(AnyCommand(session), in: group)
        return APIClient(testbed, user.name, token: secret.text)
    }

    private static func createBucket(of user: APIClient) async throws {
        let testbed = user.testbed
        let name = try #require(UserName(user.name))
        let bucket = try #require(BucketName("\(name)-files"))
        _ = try await testbed.retry {
            await $0.withAccess(on: testbed[0]) { access, _, deadline in
                try await access.buckets.createBucket(bucket, owner: name.owner, deadline: deadline)
            }
        }
    }

    private mutating func add(
        _ credential: RevocationProbe.Credential, _ line: String, _ headers: [String] = [],
        _ shape: RevocationProbe.Shape = .download, needsPermission: Bool = true
    ) {
        self.probes.append(
            RevocationProbe(
                credential: credential, needsPermission: needsPermission, line: line,
                headers: headers, shape: shape))
    }

    /// Too large to be stored inline, which is refused only once all of it has arrived.
    private static let content = [UInt8](repeating: 0x61, count: CatalogLimits.inlineBytes + 1)
    private static let upload = RevocationProbe.Shape.upload(Self.content)

    private static func form(_ fields: [(String, String)] = []) -> RevocationProbe.Shape {
        .upload(Form.body(fields: fields, files: [("form", Self.content)]))
    }

    private var bearer: String { "Authorization: Bearer \(self.ben.token)" }

    private func basic(_ password: String) -> String {
        "Authorization: Basic \(Base64.encode(Array("\(self.name):\(password)".utf8)))"
    }

    // MARK: Probes

    private mutating func addSessionProbes() async throws {
        let (docs, bearer) = ("\(self.drive)/docs", [self.bearer])
        self.add(.session, "GET /v1/content/\(docs)/big", bearer)
        self.add(.session, "GET /v1/archive/\(docs)?format=zip", bearer)
        self.add(.session, "GET /v1/archive/\(docs)?format=tar", bearer)
        self.add(.session, "GET /\(docs)/big", bearer)
        self.add(.session, "PUT /v1/content/\(docs)/by-session", bearer, Self.upload)
        let secrets: [(RevocationProbe.Credential, String)] = [
            (.appPassword, self.appPassword), (.password, APIClient.password),
        ]
        for (credential, secret) in secrets {
            let basic = [self.basic(secret)]
            self.add(credential, "GET /dav/\(docs)/big", basic)
            self.add(credential, "PUT /dav/\(docs)/by-\(credential)", basic, Self.upload)
            self.add(
                credential, "GET /remote.php/dav/files/\(self.name)/big", basic,
                needsPermission: false)
        }
    }

    private mutating func addSignedURLProbes() async throws {
        let download = try await self.ben.call("GET", "/files/download/\(self.file)")
        self.add(.signedURL, "GET \(download.string("download_url"))")
        let upload = try await self.ben.call(
            "POST", "/v1/uploads",
            [
                "path": .text("\(self.drive)/docs/chunked"),
                "size": .integer(Int64(Self.content.count)),
            ])
        self.add(.signedURL, "PUT \(upload.string("chunks.0.url"))", [], Self.upload)
        let begun = try await self.ben.call("POST", "/api/initiate-upload", ["fileName": "parts"])
        let part = try await self.ben.call(
            "POST", "/api/get-presigned-url",
            [
                "fileName": "parts", "uploadId": begun["uploadId"] ?? .null,
                "partNumber": .integer(1),
            ])
        self.add(
            .signedURL, "PUT \(part.string("presignedUrl"))", [], Self.upload,
            needsPermission: false)
    }

    /// Creates a link to `docs`, and returns its path.
    private mutating func link(_ options: JSONValue) async throws -> String {
        let link = try await self.ben.link(
            self.folder, options.with(["lifetime_seconds": .integer(self.lifetimeSeconds)]))
        self.linkIDs.append(link.string("id"))
        return link.string("path")
    }

    private mutating func addLinkProbes() async throws {
        let paths = [try await self.link([:]), try await self.link(["role": "uploader"])]
        self.add(.shareLink, "GET \(paths[0])/big")
        self.add(.shareLink, "GET \(paths[0])?archive")
        self.add(.shareLink, "POST \(paths[1])", [Form.contentType], Self.form())
        for (method, name, shape) in [
            ("GET", "big", RevocationProbe.Shape.download), ("PUT", "by-link", Self.upload),
        ] {
            let query = "expires-in=\(self.lifetimeSeconds)&methods=\(method)"
            let link = try await self.sendSigned("POST", "/f/\(self.bucket)/\(name)?\(query)")
            let path = try #require(link.document?["path"]?.text, "\(link.text)")
            self.add(.bucketURL, "\(method) \(path)", [], shape, needsPermission: false)
        }
        let signer = URLKey(
            id: "K-\(self.name)", algorithm: .ecdsaP256,
            publicKey: try #require(Hex.decode(CloudFrontSample.signerKey)),
            wrappedPrivateKey: [], grant: URLKeyGrant(owner: try #require(OwnerID(self.name))))
        _ = try await self.ben.testbed.submit(AnyCommand(AddURLKey(signer)), in: .system)
        self.add(
            .cloudFrontURL,
            "GET /\(self.bucket)/big?\(CloudFrontSample.query)&Key-Pair-Id=K-\(self.name)",
            needsPermission: false)
    }

    private mutating func addAccessKeyProbes() {
        let docs = "/\(self.drive)/docs"
        for folder in [docs, "/\(self.bucket)"] {
            self.addV4(.presignedV4, "GET", "\(folder)/big", by: self.signer)
            self.addV4(.presignedV4, "PUT", "\(folder)/by-key", by: self.signer)
        }
        self.addV2("\(docs)/big")
        let policy = self.formPolicy([("key", "docs/by-form")])
        let form = Self.form([
            ("key", "docs/by-form"), ("AWSAccessKeyId", self.accessKey), ("policy", policy),
            ("signature", self.signV2(policy)),
        ])
        self.add(.formV2, "POST /\(self.drive)", [Form.contentType], form)
    }

    private mutating func addOtherDriveProbes() async throws {
        let (ben, visitor) = (self.ben, self.ben.anonymous)
        let image = try await ben.create("\(self.drive)/docs/deep/a.gif", "GIF89a")
        // The simulated thumbnail process fails at random.
        try await ben.eventually {
            try await ben.request("GET files/\(image)/thumbnail").status == .ok
        }
        self.add(.session, "GET /v1/files/\(image)/thumbnail", [self.bearer])
        let file: JSONValue = ["files": [["id": .text(self.file)]]]
        let unbound: JSONValue = [
            "bind_session": false, "expires_in": .integer(self.lifetimeSeconds),
        ]
        let urls: [(RevocationProbe.Credential, JSONValue)] = [
            (.longURL, file), (.longURL, ["files": [["id": .text(image), "thumbnail": "small"]]]),
            (.unboundURL, file.with(unbound)),
        ]
        for (credential, body) in urls {
            let signed = try await ben.expect(200, "POST download-urls", body)
            self.add(credential, "GET \(signed.string("files.0.origin_url"))")
        }
        let open = try await self.link([:])
        self.add(.shareLink, "GET \(open)/deep/a.gif?thumbnail=1")
        let redirect = try await visitor.expect(307, "GET \(open)/big")
        self.add(.linkURL, "GET \(redirect.requiredHeader("location"))")
        let locked = try await self.link(["password": "open sesame"])
        let cookie = try await visitor.expect(303, "POST \(locked)", text: "password=open+sesame")
            .requiredHeader("set-cookie").prefix { $0 != ";" }
        self.add(.passwordLink, "GET \(locked)/big", ["Cookie: \(cookie)"])
    }

    private mutating func addOtherBucketProbes(_ content: [UInt8]) async throws {
        let cookies = "\(CloudFrontSample.query)&Key-Pair-Id=K-\(self.name)".split(separator: "&")
            .map { "CloudFront-\($0)" }.joined(separator: "; ")
        self.add(
            .cloudFrontCookies, "GET /\(self.bucket)/big", ["Cookie: \(cookies)"],
            needsPermission: false)
        try await self.ben.expect(200, "PUT /\(self.bucket)/open", body: content)
        try await self.ben.expect(
            200, "PUT /\(self.bucket)/acl", body: content, headers: ["x-amz-acl": "public-read"])
        let allow: JSONValue = [
            "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
            "Resource": .text("arn:aws:s3:::\(self.bucket)/open"),
        ]
        try await self.ben.expect(204, "PUT /\(self.bucket)?policy", ["Statement": allow])
        self.add(.publicPolicy, "GET /\(self.bucket)/open", needsPermission: false)
        self.add(.publicACL, "GET /\(self.bucket)/acl", needsPermission: false)
    }

    private mutating func addOtherAccessKeyProbes() async throws {
        let (docs, object) = ("/\(self.drive)/docs", "/\(self.bucket)/big")
        self.addV4(.headerV4, "GET", object, by: self.signer)
        self.addV4(.headerV4, "GET", "\(docs)/big", by: self.signer)
        self.addV4(.headerV4, "PUT", "\(docs)/by-header", by: self.signer)
        self.addV2(object)
        let scoped = try await self.ben.expect(
            201, "POST access-keys",
            ["bucket": .text(self.bucket), "lifetime_seconds": .integer(self.lifetimeSeconds)])
        let signer = Self.signer(scoped.string("id"), secret: scoped.string("secret"))
        self.addV4(.scopedKey, "GET", object, by: signer)

        let scope = SigV4Scope(day: SigV4Date.day(self.now), region: "us-east-1")
        let fields = [
            ("key", "docs/by-form-4"), ("x-amz-algorithm", "AWS4-HMAC-SHA256"),
            ("x-amz-credential", "\(self.accessKey)/\(scope)"),
            ("x-amz-date", SigV4Date.text(self.now)),
        ]
        let (policy, primitives) = (self.formPolicy(fields), OpenSSLPrimitives())
        let signature = SigV4SigningKey(secret: self.secret, scope: scope, using: primitives)
            .sign(policy, using: primitives)
        let form = Self.form(fields + [("policy", policy), ("x-amz-signature", signature)])
        self.add(.formV4, "POST /\(self.drive)", [Form.contentType], form)
    }

    private mutating func addWaitingProbes() async throws {
        // Wait until the share has reached the user's own drive.
        try await self.ben.wait(.seconds(2))
        let bearer = [self.bearer]
        let changes = "/v1/changes?folder=\(self.folder)"
        let cursor = try #require(try await self.ben.call("GET", changes)["cursor"]?.text)
        self.add(.session, "GET \(changes)&since=\(cursor)&wait=60", bearer, .wait())
        let state = try #require(try await self.ben.call("GET", "/v1/notifications")["state"]?.text)
        self.add(
            .session, "GET /v1/notifications?since=\(state)&wait=60", bearer, .wait(),
            needsPermission: false)
        let upgrade = OpenRequest.upgrade
        self.add(
            .session, "GET /v1/notifications", bearer + upgrade, .wait(), needsPermission: false)
        self.add(
            .appPassword, "GET /ocs/push", upgrade, .wait(texts: [self.name, self.appPassword]),
            needsPermission: false)
        self.add(
            .password, "GET /ocs/push", upgrade, .wait(texts: [self.name, APIClient.password]),
            needsPermission: false)
    }

    // MARK: Signatures

    /// Sends a request that is signed with the access key.
    @discardableResult
    func sendSigned(_ method: String, _ target: String, edge: Int = 1) async throws -> APIResponse {
        try await self.s3.send(method, target, edge: edge)
    }

    private var signer: SigV4Signer { Self.signer(self.accessKey, secret: self.secret) }

    private static func signer(_ key: String, secret: String) -> SigV4Signer {
        SigV4Signer(
            accessKey: key, secret: secret, region: "us-east-1", primitives: OpenSSLPrimitives())
    }

    private mutating func addV4(
        _ credential: RevocationProbe.Credential, _ method: String, _ path: String,
        by signer: SigV4Signer
    ) {
        // The URL of the scoped key must outlast that key.
        let (now, seconds) = (self.now, credential == .scopedKey ? 600 : self.lifetimeSeconds)
        let signed = { @Sendable (host: String) -> (line: String, headers: [String]) in
            var request = SignableRequest(
                method: method, target: path, headers: [.init("host", host)])
            guard credential == .headerV4 else {
                signer.presign(&request, expiresSeconds: seconds, at: now)
                return (
                    "\(method) \(path)?\(String(decoding: request.rawQuery, as: UTF8.self))", []
                )
            }
            signer.sign(&request, payload: .unsigned, at: now)
            let headers = request.headers.dropFirst().map {
                "\($0.name): \(String(decoding: $0.value, as: UTF8.self))"
            }
            return ("\(method) \(path)", headers)
        }
        let usual = signed(self.ben.testbed[1].host)
        self.add(
            credential, usual.line, usual.headers, method == "GET" ? .download : Self.upload,
            needsPermission: !path.hasPrefix("/\(self.bucket)/"))
        self.probes[self.probes.count - 1].signed = signed
    }

    private mutating func addV2(_ path: String) {
        let expires = self.expiry ?? 4_102_444_800
        let signature = self.signV2("GET\n\n\n\(expires)\n\(path)")
        let escaped = String(decoding: PercentCoding.encode(Array(signature.utf8)), as: UTF8.self)
        self.add(
            .presignedV2,
            "GET \(path)?AWSAccessKeyId=\(self.accessKey)&Expires=\(expires)&Signature=\(escaped)",
            needsPermission: !path.hasPrefix("/\(self.bucket)/"))
    }

    /// Returns the policy of a form with these fields, in Base64.
    private func formPolicy(_ fields: [(String, String)]) -> String {
        let conditions = ([("bucket", self.drive)] + fields).map { #"{"\#($0)": "\#($1)"}"# }
        let text = """
            {"expiration": "2100-01-01T00:00:00Z", \
            "conditions": [\(conditions.joined(separator: ", "))]}
            """
        return Base64.encode(Array(text.utf8))
    }

    private func signV2(_ text: String) -> String {
        Base64.encode(HMACSHA1.authenticate(Array(text.utf8), key: Array(self.secret.utf8)))
    }
}
