import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// The common settings of the buckets of a user, and of the teams that they manage. The S3 API has
/// all others.
enum OwnBucketOperations {
    private static let bucketsPerPage = 50
    private static let maxChangeAttempts = 10

    static func list(_ request: FilesRequest) async throws -> BucketPageDocument {
        let owners = Principal(of: try request.caller).owners(as: .manager)
        let access = request.drives.objects
        let (last, deadline) = (request.parameter("cursor") ?? "", request.deadline)
        let names = try await access.buckets.listBuckets(ofAll: owners, deadline: deadline)
            .filter { !$0.isDrive && $0.name.text > last }.map(\.name)
        let page = names.prefix(Self.bucketsPerPage)
        var documents: [BucketDocument] = []
        for name in page {
            // Listings omit policies and rules.
            let bucket = try await access.metadata.query(BucketQuery(name), deadline: deadline)
            let usage = try await access.metadata.query(BucketUsageQuery(name), deadline: deadline)
            guard let bucket = bucket.found, let usage = usage.found, owners.contains(bucket.owner)
            else {
                continue
            }
            let status = await access.environment.blocking(.compute) { PublicAccess(bucket) }
            documents.append(self.describe(bucket, status, usage))
        }
        let cursor = page.count < names.count ? page.last?.text : nil
        return BucketPageDocument(buckets: documents, cursor: cursor)
    }

    private static func describe(_ bucket: Bucket, _ access: PublicAccess, _ usage: BucketUsage)
        -> BucketDocument
    {
        let rules = bucket.settings.lifecycle?.rules ?? []
        let expiry = rules.compactMap(ExpiryRules.expiry)
        return BucketDocument(
            name: bucket.name.text, size: usage.sizeBytes, access: access.status,
            customPolicy: access.hasCustomPolicy,
            objectLock: bucket.settings.objectLock.map {
                ConfigureBucket.Change.objectLock($0).summary
            },
            expiry: expiry, otherRules: rules.count - expiry.count,
            expiredCount: usage.expiredCount,
            lastExpiredAt: usage.lastExpired.map { ISOTime.text($0) })
    }

    static func create(_ request: FilesRequest, _ body: Requests.NewBucket) async throws {
        let (name, principal) = (
            try RequestValue.bucket(body.name, "name"), Principal(of: try request.caller)
        )
        let (authorizer, deadline) = (request.gateway.buckets, request.deadline)
        try await authorizer.authorizeCreation(of: name, by: principal, deadline: deadline)
        let drive = try await authorizer.drive(
            charging: name, ownedBy: principal.owner, deadline: deadline)
        let creation = try await request.drives.objects.buckets.createBucket(
            name, owner: principal.owner, chargedTo: drive,
            settings: BucketSettings(publicAccessBlock: .all), deadline: deadline)
        guard creation == .created else {
            throw Refusal(
                .conflict, code: "name-taken", "You already have this bucket", field: "name")
        }
    }

    static func setAccess(_ request: FilesRequest, _ body: Requests.BucketAccess) async throws {
        // No policy can deny the owner PutBucketPolicy.
        try await self.change(request, .putBucketPublicAccessBlock) {
            try body.public
                ? PublicAccess($0).changesToPublic() : PublicAccess($0).changesToPrivate()
        }
    }

    static func setExpiry(_ request: FilesRequest, _ body: Requests.BucketExpiry) async throws {
        let prefix = Array(try RequestValue.keyPrefix(body.prefix).utf8)
        let days = (body.days ?? nil).map { Int(clamping: $0) }
        guard body.days != nil, (1...LifecycleRule.maxDays).contains(days ?? 1) else {
            throw Refusal.invalid("days", "Enter 1 to \(LifecycleRule.maxDays) days")
        }
        try await self.change(request, .putLifecycleConfiguration) {
            let rules = $0.settings.lifecycle?.rules ?? []
            return [.lifecycle(try ExpiryRules.setting(days, for: prefix, in: rules))]
        }
    }

    /// Applies changes to the user's bucket in the path, if all of them are allowed. If its
    /// settings change meanwhile, the changes are planned and authorized again.
    private static func change(
        _ request: FilesRequest, _ action: S3Action,
        _ plan: (Bucket) throws -> [ConfigureBucket.Change]
    ) async throws {
        for _ in 0..<Self.maxChangeAttempts {
            do { return try await self.attemptChange(request, action, plan) } catch {
                guard error as? BucketRefusal == .settingsChanged else { throw error }
            }
        }
        throw BucketRefusal.settingsChanged
    }

    private static func attemptChange(
        _ request: FilesRequest, _ action: S3Action,
        _ plan: (Bucket) throws -> [ConfigureBucket.Change]
    ) async throws {
        let (principal, access) = (Principal(of: try request.caller), request.drives.objects)
        let unknown = Refusal(.noSuchBucket)
        guard let name = BucketName(request.captures[0]) else { throw unknown }
        let bucket = try await access.buckets.currentBucket(name, deadline: request.deadline)
        guard principal.owners(as: .manager).contains(bucket.owner), !bucket.isDrive else {
            throw unknown.because(.bucket(name, .putBucketPolicy, .ownerOnly))
        }
        let changes = BucketChanges(
            authorizer: request.gateway.buckets, directory: request.users.directory,
            principal: principal,
            exchange: request.exchange)
        try await changes.authorizer.authorize(
            principal, AccessRequest(action), in: name, for: request.exchange)
        try await changes.apply(plan(bucket), derivedFrom: bucket)
    }
}
