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
    /// second ago. For a drive of somebody else it asks the drive's group each time.
    ///
    /// - Parameter action: Amazon's name for an operation of S3 (`GetObject`), or the door's own.
    package func authorise(
        _ principal: Principal, to action: String, _ resource: Resource, deadline: Instant
    ) async throws(Refusal) {
        let isAllowed: Bool
        do throws(AccessFault) {
            let bucket = try await self.access.buckets.knownBucket(
                resource.bucket, deadline: deadline)
            isAllowed =
                if Self.allows(principal, to: action, resource, ownedBy: bucket.owner) {
                    true
                } else if bucket.isDrive, let needed = Self.roleInDrives(for: action) {
                    try await self.role(of: principal, in: bucket.name, deadline: deadline)
                        .map { $0 >= needed } ?? false
                } else {
                    false
                }
        } catch { throw Refusal(of: error) }
        guard isAllowed else { throw Refusal(.forbidden) }
    }

    /// Throws unless the principal may create buckets, or the name is in use. Tools such as rclone
    /// try to create a bucket before they write to it, and rely on the answer that it exists.
    package func authoriseCreation(
        of name: BucketName, by principal: Principal, deadline: Instant
    ) async throws(Refusal) {
        guard principal.accessKey?.isFromOperator != true,
            let user = PersonName(principal.owner.text)
        else { return }
        let isAllowed: Bool
        do throws(AccessFault) {
            let metadata = self.access.metadata
            // Only an operator can create a key for an owner without an account.
            guard
                let account = try await metadata.query(PersonQuery(user), deadline: deadline).found,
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

    /// The role on the drive's root, which holds for everything in it. Nil if the principal has none.
    private func role(
        of principal: Principal, in drive: BucketName, deadline: Instant
    ) async throws(AccessFault) -> DriveRole? {
        guard let subject = principal.subject(at: "") else { return nil }
        let query = DriveQuery(drive, for: subject)
        return try await self.access.metadata.query(query, deadline: deadline).found?.role
    }
}
