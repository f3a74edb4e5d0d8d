import Catalog
import ObjectAccess
import Primitives

/// Decides what a principal may do. Every door asks here, and nowhere else.
package struct Authority: Sendable {
    /// What an action is about.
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

    /// Throws unless the principal may do this, by what the edge knew of the bucket at most a
    /// second ago. For a drive of somebody else it asks the drive's group each time, and again
    /// while the request runs.
    ///
    /// - Parameter action: Amazon's name for an operation of S3 (`GetObject`), or the door's own.
    package func authorise(
        _ principal: Principal, to action: String, _ resource: Resource, for exchange: APIExchange
    ) async throws(Refusal) {
        let name = resource.bucket
        do throws(AccessError) {
            let bucket = try await self.access.buckets.knownBucket(
                name, deadline: exchange.deadline)
            if Self.allows(principal, to: action, resource, ownedBy: bucket.owner) { return }
            guard bucket.isDrive, let role = Self.roleInDrives(for: action),
                let subject = principal.subject(at: ""),
                try await self.has(subject, role, in: name, deadline: exchange.deadline)
            else { throw AccessError.forbidden }
            let live = LiveSubject(subject, self.access)
            exchange.lease.require(role == .viewer ? .readPermission : .writePermission) {
                deadline in
                let subject = try await live.latest(deadline: deadline)
                return try await self.has(subject, role, in: name, deadline: deadline)
            }
        } catch { throw Refusal(of: error) }
    }

    /// Throws unless the principal may create buckets, or the name is in use. Tools such as rclone
    /// try to create a bucket before they write to it, and rely on the answer that it exists.
    package func authoriseCreation(
        of name: BucketName, by principal: Principal, deadline: Instant
    ) async throws(Refusal) {
        guard principal.accessKey?.id.isFromOperator != true,
            let user = UserName(principal.owner.text)
        else { return }
        let isAllowed: Bool
        do throws(AccessError) {
            let metadata = self.access.metadata
            // Only an operator can create a key for an owner without an account.
            guard
                let account = try await metadata.query(UserQuery(user), deadline: deadline).found,
                !account.mayCreateBuckets, !account.isAdministrator
            else { return }
            isAllowed = try await metadata.query(BucketQuery(name), deadline: deadline).found != nil
        } catch { throw Refusal(of: error) }
        guard isAllowed else {
            throw Refusal(.forbidden, "Ask an administrator for permission to create buckets")
        }
    }

    /// The rule for buckets: only the owner may do anything with the bucket and its objects.
    package static func allows(
        _ principal: Principal, to action: String, _ resource: Resource, ownedBy owner: OwnerID
    ) -> Bool {
        principal.owner == owner
    }

    /// What somebody else needs to be in the whole drive; nil: only the owner may do this.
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

    /// Whether the subject has at least this role on the drive's root, and so on everything in it.
    private func has(
        _ subject: Subject, _ role: DriveRole, in drive: BucketName, deadline: Instant
    ) async throws(AccessError) -> Bool {
        let query = DriveQuery(drive, for: subject)
        let actual = try await self.access.metadata.query(query, deadline: deadline).found?.role
        return actual.map { $0 >= role } ?? false
    }
}
