import OrderedStorage
import Primitives
import Wire

/// An item from another drive that sync clients see, under `name`, in the root of the user's own
/// drive.
@Wire package struct Mount: WireMessage, Equatable {
    @Label("_") package let item: DriveItem
    @Label("named") package let name: ItemName
}

/// A user's mounts. They are stored so that their names stay stable as other items come and go.
@Wire package struct MountTable: WireMessage, Equatable {
    /// The version of the last change, or 0 if there was none.
    package let revision: VersionID
    @Limit(CatalogLimits.mountsPerUser) package let mounts: [Mount]
    /// The mounts that are shadowed by an item of the same name in the user's own drive.
    @Limit(CatalogLimits.mountsPerUser) package private(set) var hidden: [DriveItem] = []
    package private(set) var formerNames = FormerNames()
}

/// Returns a user's mounts.
@Wire package struct MountsQuery: Query {
    package static let rules = QueryRules(tag: 88, mayAnswerFromMemory: false)

    @Label("of") package let user: UserName

    package var slot: Slot? { self.user.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<MountTable> {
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
@Wire package struct SetMounts: ScopedCommand {
    package static let rules = CommandRules(
        tag: 89, scope: .dataGroups, proposer: .edge)

    package let subject: Subject
    @Limit(CatalogLimits.mountsPerUser) package let mounts: [Mount]
    /// The revision of the table that the edge read.
    package let known: VersionID
    package let formerNames: FormerNames

    /// Creates the command. Names that are in `table` but not in `mounts` become former names.
    package init(
        _ mounts: [Mount], of subject: some SubjectConvertible, replacing table: MountTable
    ) {
        let kept = Set(mounts.map(\.name.key))
        self.mounts = mounts
        self.subject = subject.subject
        self.known = table.revision
        self.formerNames = table.formerNames.adding(
            table.mounts.map(\.name).filter { !kept.contains($0.key) })
    }

    package enum Outcome: UInt8, CommandOutcome {
        case mountsSet = 100
        /// Another edge changed the table first, or a name is taken in the user's own drive.
        case mountsChanged = 101
        case forbidden = 92
    }

    private var user: UserName { self.subject.user }
    package var slot: Slot? { self.user.slot }

    package func outcome(refusedFor reason: DriveRefusal) -> Outcome { .forbidden }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.view.mounts(of: self.user).revision == self.known else {
            return .mountsChanged
        }
        for mount in self.mounts
        where try entry.view.hasOwnItem(mount.name, of: self.user) { return .mountsChanged }
        let table = MountTable(
            revision: entry.version, mounts: self.mounts, formerNames: self.formerNames)
        try entry.set(Tables.mounts[self.user], to: table)
        return .mountsSet
    }
}
