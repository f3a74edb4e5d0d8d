import OrderedStorage
import Primitives
import Wire

/// An item from another drive that sync clients see, under `name`, in the root of the user's own
/// drive.
package struct Mount: Equatable, Sendable {
    package let item: DriveItem
    package let name: ItemName

    package init(_ item: DriveItem, named name: ItemName) {
        self.item = item
        self.name = name
    }
}

/// A user's mounts. They are stored so that their names stay stable as other items come and go.
package struct MountTable: Equatable, Sendable {
    /// The version of the last change, or 0 if there was none.
    package let revision: VersionID
    package let mounts: [Mount]
    /// The mounts that are shadowed by an item of the same name in the user's own drive.
    package let hidden: [DriveItem]
    package let formerNames: FormerNames

    package init(
        revision: VersionID, mounts: [Mount], hidden: [DriveItem] = [],
        formerNames: FormerNames = FormerNames()
    ) {
        self.revision = revision
        self.mounts = mounts
        self.hidden = hidden
        self.formerNames = formerNames
    }
}

enum MountRows: SlotRowKind {
    static let section: UInt8 = 34
    static let firstByte: CatalogKeys.Kind? = .mounts
}

/// Returns a user's mounts.
package struct MountsQuery: Query {
    package static let rules = QueryRules(tag: 88, answerTag: 88, mayAnswerFromMemory: false)

    package let user: UserName
    package init(of user: UserName) { self.user = user }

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
package struct SetMounts: ScopedCommand {
    package static let rules = CommandRules(
        tag: 89, scope: .dataGroups, proposer: .edge)

    package let subject: Subject
    /// At most `CatalogLimits.mountsPerUser`.
    package let mounts: [Mount]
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

    func outcome(refusedFor reason: DriveRefusal) -> Outcome { .forbidden }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.view.mounts(of: self.user).revision == self.known else {
            return .mountsChanged
        }
        for mount in self.mounts
        where try entry.view.hasOwnItem(mount.name, of: self.user) { return .mountsChanged }
        let table = MountTable(
            revision: entry.version, mounts: self.mounts, formerNames: self.formerNames)
        try entry.slotRows.set(
            MountRows.self, CatalogKeys.mounts(of: self.user), to: table.encoded)
        return .mountsSet
    }
}

extension Mount: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.item)
        writer.write(self.name)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let item = try DriveItem(from: &reader)
        self.init(item, named: try ItemName(from: &reader))
    }
}

extension MountTable: WireMessage {
    /// Version 2 appends the former names. A table without any is written as version 1.
    private static let versionWithFormerNames: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.formerNames.isEmpty ? 1 : Self.versionWithFormerNames)
        writer.write(self.revision.rawValue)
        writer.writeMessages(self.mounts)
        writer.writeMessages(self.hidden)
        if !self.formerNames.isEmpty { writer.write(self.formerNames) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.versionWithFormerNames)
        let limit = CatalogLimits.mountsPerUser
        let revision = VersionID(rawValue: try reader.read())
        let mounts: [Mount] = try reader.readMessages(field: "mounts", limit: limit)
        self.init(
            revision: revision, mounts: mounts,
            hidden: try reader.readMessages(field: "hidden mounts", limit: limit),
            formerNames: version >= Self.versionWithFormerNames
                ? try FormerNames(from: &reader) : FormerNames())
    }
}

extension MountsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.user) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(of: try UserName(from: &reader))
    }
}

extension SetMounts: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.subject)
        writer.writeMessages(self.mounts)
        writer.write(self.known.rawValue)
        if !self.formerNames.isEmpty { writer.write(self.formerNames) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.subject = try Subject(from: &reader)
        self.mounts = try reader.readMessages(field: "mounts", limit: CatalogLimits.mountsPerUser)
        self.known = VersionID(rawValue: try reader.read())
        self.formerNames = reader.remaining > 0 ? try FormerNames(from: &reader) : FormerNames()
    }
}
