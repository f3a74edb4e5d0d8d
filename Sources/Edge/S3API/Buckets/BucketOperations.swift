import Catalog
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import Wire

/// The S3 operations on buckets themselves.
package enum BucketOperations {
    static func list(_ request: S3Request) async throws {
        guard let principal = request.principal else { throw Denial.noCredential }
        let list = try BucketListRequest(request.query)
        let buckets = try await request.access.buckets.listBuckets(
            ofAll: principal.owners(as: .viewer), deadline: request.deadline
        )
        .filter { !$0.isDrive || $0.owner == principal.owner }
        .filter { principal.scope?.bucket ?? $0.name == $0.name }
        await request.respond(
            list.document(of: buckets, owner: principal.owner, region: request.region))
    }

    static func create(_ name: BucketName, _ request: S3Request) async throws {
        guard let principal = request.principal else { throw Denial.noCredential }
        guard !name.isAddress else { throw S3Refusal(.invalidBucketName) }
        if principal.scope != nil {
            // Tools such as rclone create a bucket before they write to it.
            try await request.authorize(.getBucketLocation, in: name)
            throw S3Refusal(.bucketAlreadyOwnedByYou)
        }
        let settings = try self.settings(request.headers)
        let tags = try self.tags(in: await request.collectBody())
        try await request.authorizer.authorizeCreation(
            of: name, by: principal, deadline: request.deadline)
        var changes: [ConfigureBucket.Change] = settings.isListable ? [.acl(isPublic: true)] : []
        if let lock = settings.objectLock { changes.append(.objectLock(lock)) }
        for change in changes { try await request.changes.check(change, from: BucketSettings()) }
        let drive = try await request.authorizer.drive(
            charging: name, ownedBy: principal.owner, deadline: request.deadline)
        let entries = request.changes.entries(
            changes.map(\.summary), in: name, ownedBy: principal.owner)
        let creation = try await request.access.buckets.createBucket(
            name, owner: principal.owner, chargedTo: drive, settings: settings, audit: entries,
            deadline: request.deadline)
        // As in us-east-1, the owner may create a bucket again, which makes retries safe. But that
        // changes nothing, so it must not confirm any settings.
        guard creation == .created || settings == BucketSettings() && tags.isEmpty else {
            throw S3Refusal(.bucketAlreadyOwnedByYou)
        }
        if !tags.isEmpty { try await request.bucket(name).setTags(tags.encoded) }
        var headers = request.exchange.makeHeaders()
        headers.addChecked("Location", "/\(name)")
        await request.exchange.respond(.ok, headers)
    }

    private static func settings(_ headers: Headers) throws -> BucketSettings {
        var settings = BucketSettings(isListable: try ACLOperations.isPublic(headers))
        if headers.text("x-amz-bucket-object-lock-enabled")?.lowercased() == "true" {
            settings.objectLock = ObjectLockConfiguration()
        }
        if let name = headers.nonEmptyText("x-amz-object-ownership") {
            settings.ownership = .named(name)
            guard settings.ownership != nil else {
                throw S3Refusal(.invalidArgument, "x-amz-object-ownership is invalid")
            }
        }
        if settings.isListable, !settings.honorsACLs { throw BucketRefusal.hasPublicACL }
        return settings
    }

    /// Reads a `CreateBucketConfiguration`. Any region is accepted, because a cluster has only one.
    private static func tags(in body: [UInt8]) throws -> TagSet {
        guard !body.isEmpty else { return TagSet([]) }
        let root = try XMLElement.read("CreateBucketConfiguration", request: body)
        return try TagSet(elements: root.first("Tags")?.children ?? [], limit: TagSet.limit)
    }

    static func head(_ name: BucketName, _ request: S3Request) async throws {
        // A scoped key may see that its bucket exists, even if it can't list all of it.
        try await request.authorize(
            request.principal?.scope == nil ? .listBucket : .getBucketLocation, in: name)
        _ = try await request.bucket(name).read()
        var headers = request.exchange.makeHeaders()
        headers.addChecked("Content-Type", "application/xml")
        await request.exchange.respond(.ok, headers)
    }

    static func delete(_ name: BucketName, _ request: S3Request) async throws {
        try await request.bucket(name).delete()
        await request.respond(.noContent)
    }

    /// The region that GetBucketLocation reports as an empty string.
    private static let unnamedRegion = "us-east-1"

    static func getLocation(_: BucketName, _ request: S3Request) async throws {
        let region = request.region == self.unnamedRegion ? "" : request.region
        await request.respond("LocationConstraint") { $0.text(region) }
    }
}

/// The parameters of ListBuckets.
package struct BucketListRequest: Equatable, Sendable {
    /// The maximum number of buckets per page (Amazon S3 API Reference, ListBuckets).
    package static let pageLimit = 10_000

    private let prefix: String?
    private let region: String?
    private let limit: Int
    /// The name of the last bucket on the previous page.
    private let last: String

    /// Parses the query of ListBuckets.
    ///
    /// - Throws: `S3Refusal` if a parameter is malformed or `max-buckets` is out of range.
    package init(_ query: S3Query) throws {
        self.prefix = try query.text("prefix")
        self.region = try query.text("bucket-region")
        let text = try query.text("max-buckets") ?? "\(Self.pageLimit)"
        guard let limit = Int(text), (1...Self.pageLimit).contains(limit) else {
            throw S3Refusal(.invalidArgument, "max-buckets must be between 1 and \(Self.pageLimit)")
        }
        self.limit = limit
        let token = try query.text("continuation-token") ?? ""
        guard let last = Base64.decodeForURL(token) else {
            throw S3Refusal(.invalidArgument, "The continuation token provided is incorrect")
        }
        self.last = String(repairing: last)
    }

    /// Returns the response for the requested page.
    ///
    /// - Parameter buckets: All of the owner's buckets, sorted by name.
    package func document(of buckets: [Bucket], owner: OwnerID, region: String) -> XMLWriter {
        let isHere = self.region ?? region == region
        let rest = buckets.filter {
            isHere && $0.name.text > self.last && $0.name.text.hasPrefix(self.prefix ?? "")
        }
        let page = rest.prefix(self.limit)
        return XMLWriter(s3: "ListAllMyBucketsResult") { xml in
            xml.owner(owner)
            xml.element("Buckets") { xml in
                for bucket in page {
                    xml.element("Bucket") { xml in
                        xml.element("Name", bucket.name.text)
                        xml.element("CreationDate", ISOTime.text(bucket.created))
                        xml.element("BucketRegion", region)
                    }
                }
            }
            if let prefix = self.prefix { xml.element("Prefix", prefix) }
            if page.count < rest.count, let last = page.last {
                xml.element("ContinuationToken", Base64.encodeForURL(Array(last.name.text.utf8)))
            }
        }
    }
}

extension XMLWriter {
    mutating func owner(_ owner: OwnerID, as name: StaticString = "Owner") {
        self.element(name) { xml in
            xml.element("ID", owner.text)
            xml.element("DisplayName", owner.text)
        }
    }
}
