import Catalog
import ClusterClient
import DriveAccess
import IORuntime
import ObjectAccess
import Primitives

/// Authorizes operations on buckets, for the S3 and signed URL APIs. The APIs for drives don't use
/// it, because the drive's group checks each of their operations.
package struct Authority: Sendable {
    /// The target of an action.
    package enum Resource: Sendable {
        case bucket(BucketName)
        case object(ObjectName)

        package var bucket: BucketName {
            switch self {
            case .bucket(let name): name
            case .object(let name): name.bucket
            }
        }
    }

    private let access: ObjectAccess

    package init(_ access: ObjectAccess) { self.access = access }

    /// Checks that a principal may perform an action, using bucket metadata that is at most a
    /// second old.
    ///
    /// For another user's drive, it queries the drive's group every time, and again while the
    /// request runs.
    ///
    /// - Parameter action: The name of an S3 operation, such as `GetObject`, or the API's own name.
    /// - Throws: 403 if the action isn't allowed, or 404 if the bucket doesn't exist.
    package func authorize(
        _ principal: Principal, to action: String, _ resource: Resource, for exchange: APIExchange
    ) async throws {
        let name = resource.bucket
        let bucket = try await self.access.buckets.cachedBucket(name, deadline: exchange.deadline)
        if bucket.isDrive, let expires = principal.presignedUntil {
            try await exchange.requireLinkRules(forURLUntil: expires, self.access)
        }
        if Self.allows(principal, to: action, resource, ownedBy: bucket.owner) { return }
        guard bucket.isDrive, let role = Self.roleInDrives(for: action),
            let subject = principal.subject(at: "")
        else { throw AccessError.forbidden }
        // Created before the query, so that the subject ages while the query waits.
        let live = LiveSubject(subject, self.access)
        guard try await self.has(subject, role, in: name, deadline: exchange.deadline) else {
            throw AccessError.forbidden
        }
        exchange.authorization.require(role == .viewer ? .readPermission : .writePermission) {
            deadline in
            let subject = try await live.current(deadline: deadline)
            return try await self.has(subject, role, in: name, deadline: deadline)
        }
    }

    /// Checks that a principal may create a bucket.
    ///
    /// An existing name always passes. Tools such as rclone try to create a bucket before writing
    /// to it, and rely on the response that it already exists.
    ///
    /// - Throws: 403 if the user lacks the permission.
    package func authorizeCreation(
        of name: BucketName, by principal: Principal, deadline: Instant
    ) async throws {
        guard principal.accessKey?.id.isFromOperator != true,
            let user = UserName(principal.owner.text)
        else { return }
        var refusal = Refusal(.forbidden, "Ask an administrator for permission to create buckets")
        let metadata = self.access.metadata
        // Only an operator can create a key for an owner without an account.
        guard
            let account = try await metadata.query(UserQuery(user), deadline: deadline).found,
            !account.mayCreateBuckets
        else { return }
        if account.isAdministrator {
            // An access key was created after a recent sign-in.
            guard let token = principal.session else { return }
            let query = UserSessionQuery(token, in: user.slot)
            let found = try await metadata.query(query, deadline: deadline).found
            let now = self.access.metadata.cluster.clock.time
            if found?.actsAsAdministrator(at: now) == true { return }
            refusal = .reauthenticationRequired
        }
        if try await metadata.query(BucketQuery(name), deadline: deadline).found != nil {
            return
        }
        throw refusal
    }

    /// Returns the drive whose quota a new bucket will share, or `nil` if its owner has none.
    ///
    /// - Throws: `AccessError.itemQuotaExceeded` if the quota allows no further bucket.
    package func drive(
        charging name: BucketName, ownedBy owner: OwnerID, deadline: Instant
    ) async throws -> DriveUsage? {
        guard let user = UserName(owner.text) else { return nil }
        let drive = try await self.access.metadata.cluster.ownDrive(of: user, deadline: deadline)
        guard let limit = drive?.maxBuckets else { return drive }
        let buckets = try await self.access.buckets.listBuckets(of: owner, deadline: deadline)
        guard buckets.count(where: { !$0.isDrive && $0.name != name }) < limit else {
            throw AccessError.itemQuotaExceeded("Your quota allows at most \(limit) buckets")
        }
        return drive
    }

    /// Returns whether the principal owns the bucket. Only the owner has access to a plain bucket.
    package static func allows(
        _ principal: Principal, to action: String, _ resource: Resource, ownedBy owner: OwnerID
    ) -> Bool {
        principal.owner == owner
    }

    /// Returns the role on the whole drive that an action requires, or `nil` if only the owner may
    /// perform it.
    package static func roleInDrives(for action: String) -> DriveRole? {
        switch action {
        case "HeadBucket", "GetBucketLocation", "GetBucketVersioning", "ListObjects",
            "GetObject", "HeadObject", "GetObjectAttributes", "GetObjectTagging":
            .viewer
        case "PutObject", "PostObject", "DeleteObject", "DeleteObjects", "CreateMultipartUpload",
            "UploadPart", "CompleteMultipartUpload", "AbortMultipartUpload", "ListParts",
            "ListMultipartUploads":
            .editor
        default: nil
        }
    }

    /// Returns whether the subject has at least this role on the drive's root, and so on all its
    /// items.
    private func has(
        _ subject: Subject, _ role: DriveRole, in drive: BucketName, deadline: Instant
    ) async throws -> Bool {
        let query = DriveQuery(drive, for: subject)
        let actual = try await self.access.metadata.query(query, deadline: deadline).found?.role
        return actual.map { $0 >= role } ?? false
    }
}
