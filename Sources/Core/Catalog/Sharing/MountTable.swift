package import OrderedStorage
package import Primitives
internal import Wire

/// An item of another drive that sync clients find in the root of a user's own drive, and its name there.
package struct Mount: Equatable, Sendable {
    package let item: DriveItem
    package let name: ItemName

    package init(_ item: DriveItem, named name: ItemName) {
        self.item = item
        self.name = name
    }
}

/// The mounts of a user. Names stay the same when other items come and go.
package struct MountTable: Equatable, Sendable {
    /// Of the last change; 0: there was none.
    package let revision: VersionID
    package let mounts: [Mount]
    /// Those whose name an item of the own drive has, too.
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

/// Asks for the mounts of a user.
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

/// Replaces the mounts of a user.
package struct SetMounts: Command {
    package static let rules = CommandRules(
        tag: 89, scope: .dataGroups, proposer: .anyNode)

    package let user: UserName
    /// At most `CatalogLimits.mountsPerUser`.
    package let mounts: [Mount]
    /// Of the table that the edge has read.
    package let known: VersionID
    package let formerNames: FormerNames

    /// The names that only `table` has become former names.
    package init(_ mounts: [Mount], of user: UserName, replacing table: MountTable) {
        let kept = Set(mounts.map(\.name.key))
        self.mounts = mounts
        self.user = user
        self.known = table.revision
        self.formerNames = table.formerNames.adding(
            table.mounts.map(\.name).filter { !kept.contains($0.key) })
    }

    package enum Outcome: UInt8, CommandOutcome {
        case mountsSet = 100
        /// Another edge was faster, or an item of the own drive has one of the names.
        case mountsChanged = 101
    }

    package var slot: Slot? { self.user.slot }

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
    /// Version 2 adds the former names at the end. A table without any is written in version 1.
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
        writer.write(self.user)
        writer.writeMessages(self.mounts)
        writer.write(self.known.rawValue)
        if !self.formerNames.isEmpty { writer.write(self.formerNames) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.user = try UserName(from: &reader)
        self.mounts = try reader.readMessages(field: "mounts", limit: CatalogLimits.mountsPerUser)
        self.known = VersionID(rawValue: try reader.read())
        self.formerNames = reader.remaining > 0 ? try FormerNames(from: &reader) : FormerNames()
    }
}
