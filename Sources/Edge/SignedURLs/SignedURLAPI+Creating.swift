import Catalog
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// A request for a new signed URL:
/// `POST /f/BUCKET/KEY?expires-in=SECONDS&methods=GET,PUT&scope=exact`, optionally with
/// `starts-in=SECONDS`, `network=10.0.0.0/8`, `body-limit=BYTES` and `version=current`.
package struct NewSignedURLRequest: Equatable, Sendable {
    /// A signed URL is valid for a week at most, like a presigned URL.
    private static let expiresSeconds: ClosedRange<Int64> = 1...604_800

    package let expiresSeconds: Int64
    /// The delay until the URL becomes valid. It is less than `expiresSeconds`.
    package let startsSeconds: Int64
    package let network: IPNetwork?
    package let bodyLimitBytes: UInt64?
    /// Whether the URL is pinned to the object's current version.
    package let isForCurrentVersion: Bool
    package let methods: SignedURLMethods
    package let path: SignedURLPath
    package let bucket: BucketName

    /// Parses the request.
    ///
    /// - Parameter rawPath: The percent-encoded path after `/f/`.
    /// - Throws: Status 400 if the path or a parameter is invalid.
    package init(rawPath: ArraySlice<UInt8>, rawQuery: ArraySlice<UInt8>?) throws {
        let values = try Self.parameters(rawQuery ?? [])
        guard let seconds = values["expires-in"].flatMap({ Int64($0) }),
            Self.expiresSeconds.contains(seconds)
        else { throw Refusal(.invalidArgument, "expires-in must be 1 to 604800 seconds") }
        self.expiresSeconds = seconds
        guard let start = Int64(values["starts-in"] ?? "0"), (0..<seconds).contains(start) else {
            throw Refusal(.invalidArgument, "starts-in must be fewer seconds than expires-in")
        }
        self.startsSeconds = start
        self.methods = try Self.readMethods(values["methods"] ?? "GET")
        self.path = try Self.readPath(rawPath, scope: values["scope"] ?? "exact")
        self.bucket = try SignedURLAPI.bucket(of: self.path)
        self.network = values["network"].flatMap { IPNetwork($0) }
        guard values["network"] == nil || self.network != nil else {
            throw Refusal(.invalidArgument, "network must be an IP address or a CIDR range")
        }
        self.bodyLimitBytes = values["body-limit"].flatMap { UInt64($0) }
        guard values["body-limit"] == nil || self.bodyLimitBytes != nil && self.methods == .write
        else {
            throw Refusal(
                .invalidArgument, "body-limit must be a number of bytes, and requires methods=PUT")
        }
        switch (values["version"], self.path, self.methods) {
        case (nil, _, _): self.isForCurrentVersion = false
        case ("current", .exact, .read): self.isForCurrentVersion = true
        default:
            throw Refusal(
                .invalidArgument,
                "version must be current, and requires methods=GET and scope=exact")
        }
    }

    private static func parameters(_ rawQuery: ArraySlice<UInt8>) throws -> [String: String] {
        var values: [String: String] = [:]
        for parameter in QueryParameter.split(rawQuery) {
            guard let name = PercentCoding.decodeText(parameter.name),
                let value = PercentCoding.decodeText(parameter.value ?? [])
            else { throw Refusal(.malformedTarget) }
            guard values.updateValue(value, forKey: name) == nil else {
                throw Refusal(.invalidArgument, "\(name) appears more than once")
            }
        }
        return values
    }

    private static func readPath(_ rawPath: ArraySlice<UInt8>, scope: String) throws
        -> SignedURLPath
    {
        guard let target = SignedURLTarget(rawPath: rawPath) else {
            throw Refusal(.malformedTarget, "Cannot create a URL for this path")
        }
        let path: SignedURLPath
        switch scope {
        case "exact": path = .exact(target.bytes)
        case "prefix": path = .prefix(target.bytes)
        default: throw Refusal(.invalidArgument, "scope must be exact or prefix")
        }
        guard path.isValid else {
            throw Refusal(
                .invalidArgument,
                "A URL needs a bucket and either a key or a prefix that ends in /")
        }
        return path
    }

    private static func readMethods(_ text: String) throws -> SignedURLMethods {
        var methods: SignedURLMethods = []
        for word in text.split(separator: ",") {
            guard let method = SignedURLMethods(method: String(word)) else {
                throw Refusal(.invalidArgument, "methods must be a list of GET, PUT and DELETE")
            }
            methods.formUnion(method)
        }
        guard !methods.isEmpty else { throw Refusal(.invalidArgument, "methods is empty") }
        return methods
    }
}

extension SignedURLAPI {
    /// Creates a signed URL. The bucket's owner must have signed the request.
    func createURL(_ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange) async throws {
        let authorized = try await self.gateway.authorizeSignature(of: exchange)
        let (requester, objects) = (authorized.holder, authorized.objects)
        let wanted = try NewSignedURLRequest(rawPath: rawPath, rawQuery: exchange.head.query)
        // Bypass the cache, because a signed URL with a stale epoch would never work.
        let open = try await objects.buckets.open(
            wanted.bucket, deadline: exchange.deadline, bypassCache: true)
        let bucket = open.bucket
        try await self.gateway.buckets.reading { _, _ in open.permissions }
            .authorize(
                requester.principal, AccessRequest(.manageSignedURLs), in: bucket.name,
                for: exchange)
        // Drives have no revocation list for these URLs.
        guard !bucket.isDrive else {
            throw Refusal(.invalidArgument, "This is a drive. Create a share link instead")
        }

        var version: [UInt8]?
        if wanted.isForCurrentVersion {
            version = try await self.currentVersion(rawPath, objects, exchange)
        }
        let now = self.environment.wallClock
        let policy = SignedURLPolicy(
            id: SignedURLID(self.environment.randomNumber()),
            // The meta node signs with its current key and fills in that key's ID.
            keyID: URLKeyID(0), methods: wanted.methods, path: wanted.path,
            notBeforeSeconds: now.seconds + wanted.startsSeconds,
            expirySeconds: now.seconds + wanted.expiresSeconds,
            epochs: Self.epochs(
                of: bucket.revocations, keyEpoch: requester.principal.accessKey?.epoch ?? 0),
            network: wanted.network,
            bodyLimitBytes: wanted.bodyLimitBytes, version: version)
        let query = try await self.urls.sign([policy], deadline: exchange.deadline)[0]
        await Self.respond(
            Self.document(of: wanted.path, query: query, expirySeconds: policy.expirySeconds),
            to: exchange)
    }

    private func currentVersion(
        _ rawPath: ArraySlice<UInt8>, _ objects: ObjectAccess, _ exchange: APIExchange
    ) async throws -> [UInt8] {
        let (bucket, key) = try Self.target(rawPath)
        let head = try await objects.head(
            key, in: bucket, age: .current, deadline: exchange.deadline)
        return Array(head.version.description.utf8)
    }

    /// Returns the response for a new signed URL: its request target and expiry time.
    package static func document(
        of path: SignedURLPath, query: String, expirySeconds: Int64
    ) -> JSONValue {
        let name = PercentCoding.encode(path.bytes, keepingSlashes: true)
        let text = String(repairing: Self.pathPrefix + name)
        let end = Timestamp(milliseconds: expirySeconds * 1_000)
        return ["path": .text("\(text)?\(query)"), "expires": .text(ISOTime.textInSeconds(end))]
    }
}
