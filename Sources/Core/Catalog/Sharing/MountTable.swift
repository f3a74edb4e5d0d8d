package import OrderedStorage
package import Primitives
internal import Wire

/// An item of another drive that sync clients find in the root of a person's own drive, and its name there.
package struct Mount: Equatable, Sendable {
    package let item: DriveItem
    package let name: ItemName

    package init(_ item: DriveItem, named name: ItemName) {
        self.item = item
        self.name = name
    }
}

/// The mounts of a person. Names stay the same when other items come and go.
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

/// Asks for the mounts of a person.
package struct MountsQuery: Query {
    package static let rules = QueryRules(tag: 88, answerTag: 88, mayAnswerFromMemory: false)

    package let person: PersonName
    package init(of person: PersonName) { self.person = person }

    package var slot: Slot? { self.person.slot }

    package func answer(from view: CatalogView) throws(StoreFault) -> QueryResult<MountTable> {
        let table = try view.mounts(of: self.person)
        var hidden: [DriveItem] = []
        for mount in table.mounts
        where try view.hasOwnItem(mount.name, of: self.person) { hidden.append(mount.item) }
        return .found(
            MountTable(
                revision: table.revision, mounts: table.mounts, hidden: hidden,
                formerNames: table.formerNames))
    }
}

/// Replaces the mounts of a person.
package struct SetMounts: Command {
    package static let rules = CommandRules(
        tag: 89, scope: .dataGroups, proposer: .anyNode)

    package let person: PersonName
    /// At most `CatalogLimits.mountsPerPerson`.
    package let mounts: [Mount]
    /// Of the table that the edge has read.
    package let known: VersionID
    package let formerNames: FormerNames

    /// The names that only `table` has become former names.
    package init(_ mounts: [Mount], of person: PersonName, replacing table: MountTable) {
        let kept = Set(mounts.map(\.name.key))
        self.mounts = mounts
        self.person = person
        self.known = table.revision
        self.formerNames = table.formerNames.adding(
            table.mounts.map(\.name).filter { !kept.contains($0.key) })
    }

    package enum Outcome: UInt8, CommandOutcome {
        case mountsSet = 100
        /// Another edge was faster, or an item of the own drive has one of the names.
        case mountsChanged = 101
    }

    package var slot: Slot? { self.person.slot }

    package func apply(to entry: OpenEntry) throws(StoreFault) -> Outcome {
        guard try entry.view.mounts(of: self.person).revision == self.known else {
            return .mountsChanged
        }
        for mount in self.mounts
        where try entry.view.hasOwnItem(mount.name, of: self.person) { return .mountsChanged }
        let table = MountTable(
            revision: entry.version, mounts: self.mounts, formerNames: self.formerNames)
        try entry.slotRows.set(
            MountRows.self, CatalogKeys.mounts(of: self.person), to: table.encoded)
        return .mountsSet
    }
}

extension Mount: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.item)
        writer.write(self.name)
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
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

    package init(from reader: inout ByteReader) throws(FormatFault) {
        let version = try reader.readVersion(upTo: Self.versionWithFormerNames)
        let limit = CatalogLimits.mountsPerPerson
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
    package func encode(into writer: inout ByteWriter) { writer.write(self.person) }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.init(of: try PersonName(from: &reader))
    }
}

extension SetMounts: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.person)
        writer.writeMessages(self.mounts)
        writer.write(self.known.rawValue)
        if !self.formerNames.isEmpty { writer.write(self.formerNames) }
    }

    package init(from reader: inout ByteReader) throws(FormatFault) {
        self.person = try PersonName(from: &reader)
        self.mounts = try reader.readMessages(field: "mounts", limit: CatalogLimits.mountsPerPerson)
        self.known = VersionID(rawValue: try reader.read())
        self.formerNames = reader.remaining > 0 ? try FormerNames(from: &reader) : FormerNames()
    }
}
