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
    /// `openssl` generated the key pair and the signature, over SHA-256 and a policy for all
    /// buckets whose names begin with `ben`, until the year 2100.
    static let signerKey = """
        3059301306072a8648ce3d020106082a8648ce3d03010703420004bdded41fe21dc8e87f5016f4ef492cccb031\
        c8bd92a4ef140990871448f3595ef76276e414dd0cf8528a236b58996671d65ec34a39a0c001cbd1dca7e3f425\
        e2
        """
    static let cloudFrontQuery = """
        Policy=eyJTdGF0ZW1lbnQiOlt7IlJlc291cmNlIjoiaHR0cCo6Ly8qL2JlbioiLCJDb25kaXRpb24iOnsiRGF0ZUx\
        lc3NUaGFuIjp7IkFXUzpFcG9jaFRpbWUiOjQxMDI0NDQ4MDB9fX1dfQ__&Signature=MEYCIQCtebnwTwcMHNxZnd\
        eJBts4aJD55t2BfhPu9fvPLd95-wIhANBkMsN6gTVdaZPCsPt2l~maVuWshj5K~S4HyBWYfIC7&Hash-Algorithm=\
        SHA256
        """

    let ben: APIClient
    /// Another user's or a team's drive, in which the user is a manager.
    let drive: String
    /// The ID of `docs` in that drive, which has the file `big`.
    let folder: String
    let accessKey: String
    private let secret: String
    private let appPassword: String
    private(set) var linkIDs: [String] = []
    private(set) var probes: [RevocationProbe] = []

    var name: String { self.ben.name }
    /// The user's own bucket. Like their drive, it contains `big`.
    var bucket: String { "\(self.name)-files" }

    /// - Parameter user: A new user whose name begins with `ben`.
    init(_ user: APIClient, drive: String) async throws {
        self.drive = drive
        try await Self.createBucket(of: user)
        self.ben = try await user.signIn(["label": "web"])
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
        try await self.addSessionProbes()
        try await self.addSignedURLProbes(file: try #require(file.document?["id"]?.text))
        try await self.addLinkProbes()
        self.addAccessKeyProbes()
        // Last, because the long polls must know the drives' final state.
        try await self.addWaitingProbes()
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

    private mutating func addSignedURLProbes(file: String) async throws {
        let download = try await self.ben.call("GET", "/files/download/\(file)")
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

    private mutating func addLinkProbes() async throws {
        var paths: [String] = []
        for role in ["viewer", "uploader"] {
            let link = try await self.ben.call(
                "POST", "/v1/files/\(self.folder)/links", ["role": .text(role)])
            self.linkIDs.append(try #require(link["id"]?.text))
            paths.append(try #require(link["path"]?.text))
        }
        self.add(.shareLink, "GET \(paths[0])/big")
        self.add(.shareLink, "GET \(paths[0])?archive")
        self.add(.shareLink, "POST \(paths[1])", [Form.contentType], Self.form())
        for (method, name, shape) in [
            ("GET", "big", RevocationProbe.Shape.download), ("PUT", "by-link", Self.upload),
        ] {
            let link = try await self.sendSigned(
                "POST", "/f/\(self.bucket)/\(name)?expires-in=600&methods=\(method)")
            let path = try #require(link.document?["path"]?.text, "\(link.text)")
            self.add(.bucketURL, "\(method) \(path)", [], shape, needsPermission: false)
        }
        let signer = URLKey(
            id: "K-\(self.name)", algorithm: .ecdsaP256,
            publicKey: try #require(Hex.decode(Self.signerKey)),
            wrappedPrivateKey: [], grant: URLKeyGrant(owner: try #require(OwnerID(self.name))))
        _ = try await self.ben.testbed.submit(AnyCommand(AddURLKey(signer)), in: .system)
        self.add(
            .cloudFrontURL,
            "GET /\(self.bucket)/big?\(Self.cloudFrontQuery)&Key-Pair-Id=K-\(self.name)",
            needsPermission: false)
    }

    private mutating func addAccessKeyProbes() {
        let docs = "/\(self.drive)/docs"
        self.add(.accessKey, "GET \(self.presign("GET", "\(docs)/big"))")
        self.add(.accessKey, "PUT \(self.presign("PUT", "\(docs)/by-key"))", [], Self.upload)
        for (method, shape) in [("GET", RevocationProbe.Shape.download), ("PUT", Self.upload)] {
            let target = self.presign(
                method, "/\(self.bucket)/\(method == "GET" ? "big" : "by-key")")
            self.add(.accessKey, "\(method) \(target)", [], shape, needsPermission: false)
        }
        let signature = self.signV2("GET\n\n\n4102444800\n\(docs)/big")
        let escaped = String(decoding: PercentCoding.encode(Array(signature.utf8)), as: UTF8.self)
        self.add(
            .accessKey,
            "GET \(docs)/big?AWSAccessKeyId=\(self.accessKey)&Expires=4102444800&Signature=\(escaped)"
        )
        let policyText = """
            {"expiration": "2100-01-01T00:00:00Z", "conditions": \
            [{"bucket": "\(self.drive)"}, {"key": "docs/by-form"}]}
            """
        let policy = Base64.encode(Array(policyText.utf8))
        let form = Self.form([
            ("key", "docs/by-form"), ("AWSAccessKeyId", self.accessKey), ("policy", policy),
            ("signature", self.signV2(policy)),
        ])
        self.add(.accessKey, "POST /\(self.drive)", [Form.contentType], form)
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
        try await self.ben.send(
            method, self.presign(method, target, edge: edge), [("Authorization", "")], edge: edge)
    }

    private func presign(_ method: String, _ target: String, edge: Int = 1) -> String {
        let edge = self.ben.testbed[edge]
        var request = SignableRequest(
            method: method, target: target, headers: [.init("host", edge.host)])
        SigV4Signer(
            accessKey: self.accessKey, secret: self.secret, region: "us-east-1",
            primitives: OpenSSLPrimitives()
        )
        .presign(&request, expiresSeconds: 600, at: edge.environment.wallClock)
        return String(
            decoding: request.rawPath + [UInt8(ascii: "?")] + request.rawQuery, as: UTF8.self)
    }

    private func signV2(_ text: String) -> String {
        Base64.encode(HMACSHA1.authenticate(Array(text.utf8), key: Array(self.secret.utf8)))
    }
}
