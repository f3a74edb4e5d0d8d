import Primitives

/// The queries with which the system reads a drive regardless of a requester's role, such as to
/// enforce its quota. It hands out no subject, so no command can be sent with the owner's rights.
///
/// A caller must not pass an answer on to a user who couldn't have asked for it.
public struct OwnerQueries: Sendable {
    private let drive: BucketName
    private let owner: UserName

    public init(about drive: BucketName, ownedBy owner: UserName) {
        (self.drive, self.owner) = (drive, owner)
    }

    public var usage: DriveQuery { DriveQuery(self.drive, for: self.owner) }
    public var grants: GrantsQuery { GrantsQuery(on: nil, in: self.drive, for: self.owner) }
    public var links: AllShareLinksQuery { AllShareLinksQuery(in: self.drive, for: self.owner) }

    public func item(at path: ItemPath) -> ItemQuery {
        ItemQuery(path, in: self.drive, for: self.owner)
    }
}
