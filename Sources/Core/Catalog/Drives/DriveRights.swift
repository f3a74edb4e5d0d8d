import Primitives
import Wire

/// A role that a user or team has been given on an item.
@Wire public struct Grant: WireMessage, Equatable {
    public let role: DriveRole
    public let grantedBy: UserName
    /// When the recipient got this role, or an earlier one that allowed reading the item.
    public let granted: Timestamp
    /// The change number at the time `granted`.
    public let change: VersionID
    /// When the grant is revoked, or `nil` if it never expires.
    public internal(set) var expires: Timestamp?
    /// Once the recipient has been told of the expiry, the date when the row should be old enough
    /// to delete. Until then, a corrected clock brings the grant back.
    var keptUntil: Timestamp?
    /// See `AuxiliaryShares`.
    public var payer: UInt64?

    var moment: DriveMoment { DriveMoment(time: self.granted, change: self.change) }
}

/// A point in a drive's history: a time, and the change number at that time.
@Wire public struct DriveMoment: WireMessage, Equatable {
    public let time: Timestamp
    public let change: VersionID
}

/// A user's effective permissions on an item, and how much of its path and history they may see.
struct ItemAccess {
    /// The strongest of the user's roles.
    private(set) var role: DriveRole
    /// Whether the user may add files. `role` doesn't imply it: a viewer outranks an uploader, but
    /// only the uploader may add.
    private(set) var mayAdd: Bool
    /// The drive's owner.
    let owner: OwnerID
    /// The topmost ancestor that the user may see, or else the item itself.
    private(set) var top: ItemNumber
    /// When the user first got read access, or `nil` for the owner. Anything deleted or replaced
    /// earlier is hidden.
    private(set) var since: DriveMoment?

    /// Creates the access of the drive's owner, or of a member of the owning team with this role.
    init(_ role: DriveRole = .manager, inDriveOf owner: OwnerID) {
        self.init(role: role, owner: owner, top: .root, since: nil)
    }

    /// Returns placeholder access for a user who has just given up their last role on an item.
    static func lost(on item: ItemNumber, ownedBy owner: OwnerID) -> Self {
        Self(role: .viewer, owner: owner, top: item, since: nil)
    }

    /// Returns an uploader's access to the file that they have just uploaded.
    static func upload(_ item: ItemNumber, ownedBy owner: OwnerID) -> Self {
        Self(role: .uploader, owner: owner, top: item, since: nil)
    }

    private init(role: DriveRole, owner: OwnerID, top: ItemNumber, since: DriveMoment?) {
        self.role = role
        self.mayAdd = role.mayAdd
        self.owner = owner
        self.top = top
        self.since = since
    }

    init(_ grant: Grant, on item: ItemNumber, ownedBy owner: OwnerID) {
        self.init(role: grant.role, owner: owner, top: item, since: grant.moment)
    }

    /// Adds a grant on an item further down the path. The strongest role wins.
    ///
    /// - Parameter deletion: The earliest change by which an ancestor went to the trash.
    mutating func add(_ grant: Grant, on item: ItemNumber, belowDeletionAt deletion: VersionID?) {
        // An uploader can't read, so that role reveals neither history nor ancestors.
        if grant.role >= .viewer {
            if self.role == .uploader {
                (self.top, self.since) = (item, grant.moment)
            } else if let since, grant.change < since.change {
                // The older grant doesn't reveal a deleted ancestor that the newer one hides.
                if let deletion, !self.seesHistory(at: deletion) { self.top = item }
                self.since = grant.moment
            }
        }
        self.role = max(self.role, grant.role)
        self.mayAdd = self.mayAdd || grant.role.mayAdd
    }

    /// Hides the history from before the next item on the path was moved into the user's view.
    mutating func narrow(to moved: DriveMoment) {
        if let since, moved.change > since.change { self.since = moved }
    }

    /// Returns this access restricted to the scope of a session or link, or `nil` if none is left.
    ///
    /// - Parameter items: The item's ancestors from the root down, followed by the item.
    func within(_ scope: AccessScope, _ items: [Item], in drive: BucketName) -> Self? {
        var access = self
        access.role = min(self.role, scope.role)
        access.mayAdd = self.mayAdd && scope.role.mayAdd
        if let item = scope.item {
            guard item.drive == drive,
                let place = items.firstIndex(where: { $0.number == item.number })
            else { return nil }
            if items[..<place].contains(where: { $0.number == self.top }) {
                access.top = item.number
            }
        }
        return access.role >= .viewer || access.mayAdd ? access : nil
    }

    func allows(_ role: DriveRole) -> Bool {
        self.role >= role || PlantedBug.skipPermissionCheck.isPlanted
    }

    /// Returns whether the user may see content that was deleted or replaced by a change.
    func seesHistory(at change: VersionID) -> Bool {
        self.since.map { $0.change <= change || PlantedBug.revealHistory.isPlanted } ?? true
    }
}

extension DriveRole {
    fileprivate var mayAdd: Bool { self == .uploader || self >= .editor }
}
