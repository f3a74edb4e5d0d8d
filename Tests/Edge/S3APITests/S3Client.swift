import Catalog
import Formats
import HTTPSyntax
import IORuntime
import Primitives
import Signing
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// S3's requests and checks, for an `APIClient` that signs with the cluster's first access key.
///
/// A request line is a method and a percent-encoded target, such as `GET a.txt?versionId=null`. A
/// target that doesn't begin with a slash is relative to the bucket `photos`.
struct S3Client: Sendable {
    /// The same edge, for requests that have no signature or a presigned URL.
    let anonymous: APIClient
    /// The `Host` header.
    var host: String

    /// Runs a test on a new three-node cluster, with clients of two different edges.
    static func run(
        _ settings: SimulatedClusterSettings = SimulatedClusterSettings(),
        within span: Duration = .seconds(300),
        _ test: @escaping @Sendable (_ s3: S3Client, _ other: S3Client) async throws -> Void
    ) throws {
        var settings = settings
        settings.nodeCount = 3
        // Creating a bucket looks up the key's owner, so a group must have the slot of that name.
        settings.buckets += [BucketName("root")].compactMap { $0 }
        try Testbed(settings).run(within: span) { testbed in
            let client = APIClient(testbed, "S3", token: "")
            try await test(
                S3Client(anonymous: client, host: testbed[0].host),
                S3Client(anonymous: client.at(2), host: testbed[2].host))
        }
    }

    /// Sends a signed request, and ends the test unless the response has this status.
    ///
    /// Also checks that the response's headers are ASCII.
    @discardableResult
    func expect(
        _ status: Int, _ line: String, _ text: String = "", body: [UInt8]? = nil,
        headers: APIClient.HeaderList = [], sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> APIResponse {
        let (method, target) = Self.parse(line)
        let response = try await self.signing.send(
            method, target, [("Host", self.host)] + headers, body: body ?? Array(text.utf8))
        try #require(
            response.statusCode == status, "\(line): \(response.text.prefix(400))",
            sourceLocation: sourceLocation)
        let values = (0..<response.headers.count).flatMap(response.headers.value)
        expectTrue(values.allSatisfy { $0 < 0x80 }, "ASCII", sourceLocation: sourceLocation)
        return response
    }

    /// Sends a signed request that must fail with this status and S3 error code.
    @discardableResult
    func expectError(
        _ status: Int, _ code: String, _ line: String, _ text: String = "",
        headers: APIClient.HeaderList = [], sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> APIResponse {
        try await self.expect(status, line, text, headers: headers, sourceLocation: sourceLocation)
            .hasXML(["Code": [code]], sourceLocation: sourceLocation)
    }

    /// Downloads an object and checks its content.
    @discardableResult
    func expectObject(
        _ target: String, _ text: String = "", body: [UInt8]? = nil,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> APIResponse {
        let response = try await self.expect(200, "GET \(target)", sourceLocation: sourceLocation)
        expectTrue(
            response.body == body ?? Array(text.utf8),
            "for the content: \(response.text.prefix(100))", sourceLocation: sourceLocation)
        return response
    }

    /// Returns the target of a presigned URL for a request line.
    func presign(_ line: String) -> String {
        let (method, target) = Self.parse(line)
        var request = SignableRequest(
            method: method, target: target, headers: [.init("host", self.host)])
        let now = self.anonymous.cluster.clientEnvironment.wallClock
        self.signing.signer?.presign(&request, expiresSeconds: 600, at: now)
        return request.target
    }

    /// Sets the bucket's versioning status, and waits until every edge knows it.
    func setVersioning(_ status: String) async throws {
        try await self.expect(
            200, "PUT ?versioning",
            "<VersioningConfiguration><Status>\(status)</Status></VersioningConfiguration>")
        try await self.anonymous.wait(.seconds(2))
    }

    /// Starts a multipart upload, and returns the target that names it.
    func startUpload(_ key: String, headers: APIClient.HeaderList = []) async throws -> String {
        let response = try await self.expect(200, "POST \(key)?uploads", headers: headers)
        return "\(key)?uploadId=\(try response.texts("UploadId").only())"
    }

    /// Uploads a part, and returns its `Part` element for the completion.
    func putPart(_ number: Int, of upload: String, _ body: [UInt8]) async throws -> String {
        let response = try await self.expect(200, "PUT \(upload)&partNumber=\(number)", body: body)
        return part(number, etag: response.requiredHeader("etag"))
    }

    private var signing: APIClient {
        let key = self.anonymous.cluster.credentials
        return self.anonymous.with(accessKey: key.accessKey, secret: key.secret)
    }

    private static func parse(_ line: String) -> (method: String, target: String) {
        let method = line.prefix { $0 != " " }
        let target = line.dropFirst(method.count + 1)
        let bucket = target.first == "/" ? "" : target.first == "?" ? "/photos" : "/photos/"
        return (String(method), bucket + target)
    }
}

/// Returns a `Part` element of a CompleteMultipartUpload request.
func part(_ number: Int, etag: String, _ checksum: String = "") -> String {
    "<Part><PartNumber>\(number)</PartNumber><ETag>\(etag)</ETag>\(checksum)</Part>"
}

/// Returns the body of a CompleteMultipartUpload request.
func completion(_ parts: String...) -> String {
    "<CompleteMultipartUpload>\(parts.joined())</CompleteMultipartUpload>"
}

extension APIResponse {
    /// Returns the text of every element at a path below the root, such as `Contents.Key`.
    func texts(_ path: String) throws -> [String] {
        try path.split(separator: ".").reduce([XMLElement.read(self.body)]) { elements, name in
            elements.flatMap { $0.all(String(name)) }
        }.map(\.text)
    }

    /// Checks the texts at each path. An empty list means that there is no such element.
    @discardableResult
    func hasXML(
        _ expected: KeyValuePairs<String, [String]>,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws -> Self {
        for (path, texts) in expected {
            expectEqual(try self.texts(path), texts, "at \(path)", sourceLocation: sourceLocation)
        }
        return self
    }

    /// Checks headers, whose names are in lower case. `nil` means that there is no such header.
    @discardableResult
    func hasHeaders(
        _ expected: KeyValuePairs<String, String?>,
        sourceLocation: SourceLocation = #_sourceLocation
    ) -> Self {
        for (name, value) in expected {
            let actual = self.headers.first(named: name).map { String(decoding: $0, as: UTF8.self) }
            expectEqual(actual, value, "for \(name)", sourceLocation: sourceLocation)
        }
        return self
    }
}
