import OrderedStorage
import Primitives
import Wire

/// An item from another drive that sync clients see, under `name`, in the root of the user's own
/// drive.
@Wire public struct Mount: WireMessage, Equatable {
    @Label("_") public let item: DriveItem
    @Label("named") public let name: ItemName
}

/// A user's mounts. They are stored so that their names stay stable as other items come and go.
@Wire public struct MountTable: WireMessage, Equatable {
    /// The version of the last change, or 0 if there was none.
    public let revision: VersionID
    @Limit(CatalogLimits.mountsPerUser) public let mounts: [Mount]
    /// The mounts that are shadowed by an item of the same name in the user's own drive.
    @Limit(CatalogLimits.mountsPerUser) public private(set) var hidden: [DriveItem] = []
    public private(set) var formerNames = FormerNames()
}

/// Returns a user's mounts.
@Wire public struct MountsQuery: Query {
    public static let rules = QueryRules(tag: 88, mayAnswerFromMemory: false)

    @Label("of") public let user: UserName

    public var slot: Slot? { self.user.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<MountTable> {
        let table = try view.mounts(of: self.user)
        var hidden: [DriveItem] = []
        for mount in table.mounts
        where try view.hasOwnItem(mount.name, of: self.user) { hidden.append(mount.item) }
        return .found(
            MountTable(
                revision: table.revision, mounts: table.mounts, hidden: hidden,
                formerNames: table.formerNames))
    }
}

/// Replaces a user's mounts, unless they have changed since the edge read them.
@Wire public struct SetMounts: ScopedCommand {
    public static let rules = CommandRules(tag: 89, scope: .dataGroups, proposer: .edge)

    public let subject: Subject
    @Limit(CatalogLimits.mountsPerUser) public let mounts: [Mount]
    /// The revision of the table that the edge read.
    public let known: VersionID
    public let formerNames: FormerNames

    /// Creates the command. Names that are in `table` but not in `mounts` become former names.
    public init(
        _ mounts: [Mount], of subject: some SubjectConvertible, replacing table: MountTable
    ) {
        let kept = Set(mounts.map(\.name.key))
        self.mounts = mounts
        self.subject = subject.subject
        self.known = table.revision
        self.formerNames = table.formerNames.adding(
            table.mounts.map(\.name).filter { !kept.contains($0.key) })
    }

    public enum Outcome: UInt8, CommandOutcome {
        case mountsSet = 100
        /// Another edge changed the table first, or a name is taken in the user's own drive.
        case mountsChanged = 101
        case forbidden = 92
    }

    private var user: UserName { self.subject.user }
    public var slot: Slot? { self.user.slot }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .forbidden }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.view.mounts(of: self.user).revision == self.known else {
            return .mountsChanged
        }
        for mount in self.mounts
        where try entry.view.hasOwnItem(mount.name, of: self.user) { return .mountsChanged }
        let table = MountTable(
            revision: entry.version, mounts: self.mounts, formerNames: self.formerNames)
        try entry.set(Tables.mounts[self.user], to: table)
        // The names are part of the root's ETag, which the user's other devices watch.
        entry.invalidateAccount(of: self.user)
        return .mountsSet
    }
}
