import OrderedStorage
import Primitives
import Wire

/// A `PutFile` by an editor that also does what WebDAV would otherwise look up first: it checks the
/// client's conditions, keeps the file's properties, and reports whether it replaced a file.
package struct SaveFile: DriveCommand {
    package static let rules = CommandRules(
        tag: 203, scope: .dataGroups, proposer: .edge, grows: true)

    /// The name of the user metadata that holds a file's WebDAV properties.
    package static let propertiesHeader = "dav-properties"

    package let put: PutFile
    package let conditions: Conditions

    /// What must hold, or the command is refused as `changed`.
    package struct Conditions: Equatable, Sendable {
        /// Whether an existing file must have the very spelling that the path has.
        package var isCaseSensitive = false
        /// The stamp that the file must have.
        package var stamp: FileStamp?
        /// A lock that must cover the path.
        package var lock: LockToken?

        package init() {}
    }

    package init(_ put: PutFile, if conditions: Conditions) {
        self.put = put
        self.conditions = conditions
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.put.slot }
    var subject: Subject { self.put.subject }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.put.drive) else {
            return .driveRefused(.noSuchDrive)
        }
        let found = try tree.view.find(self.put.path)
        if let refusal = try tree.refusal(of: self.subject, as: .editor, on: found.items) {
            return .driveRefused(refusal)
        }
        guard try self.conditionsHold(at: found, in: tree) else { return .driveRefused(.changed) }
        guard let replaced = found.item?.file else { return try self.put.apply(to: entry) }
        var put = self.put
        put.file.attributes.metadata = replaced.head.attributes.metadata.filter {
            $0.name == Self.propertiesHeader
        }
        let outcome = try put.apply(to: entry)
        guard case .itemChanged(var place) = outcome else { return outcome }
        place.isReplacement = true
        return .itemChanged(place)
    }

    private func conditionsHold(
        at found: FoundPath, in tree: DriveTree
    ) throws(StoreError) -> Bool {
        if self.conditions.isCaseSensitive, let item = found.item,
            let name = self.put.path.names.last, name != item.name
        {
            return false
        }
        if let stamp = self.conditions.stamp, stamp != found.item?.stamp { return false }
        guard let token = self.conditions.lock else { return true }
        return try tree.locks.view.covering(found.items).contains { $0.token == token }
    }
}

/// Identifies a file with its content and modification time. Moving the file doesn't change it.
package struct FileStamp: Equatable, Sendable {
    package let item: ItemNumber
    package let version: VersionID
    /// See `FileDetails.modifiedNanoseconds`.
    package let modifiedMilliseconds: Int64?

    package init(item: ItemNumber, version: VersionID, modifiedMilliseconds: Int64?) {
        self.item = item
        self.version = version
        self.modifiedMilliseconds = modifiedMilliseconds
    }
}

extension Item {
    /// The file's stamp, or `nil` for a folder.
    package var stamp: FileStamp? {
        self.file.map { file in
            FileStamp(
                item: self.number, version: file.head.version,
                modifiedMilliseconds: file.details.modifiedNanoseconds.map { $0 / 1_000_000 })
        }
    }
}

extension FileStamp: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.item.rawValue)
        writer.write(self.version.rawValue)
        writer.writeOptional(self.modifiedMilliseconds) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.item = ItemNumber(rawValue: try reader.read())
        self.version = VersionID(rawValue: try reader.read())
        self.modifiedMilliseconds = try reader.readOptional { (reader) throws(FormatError) in
            try reader.read()
        }
    }
}

extension SaveFile: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.conditions.isCaseSensitive)
        writer.writeOptionalMessage(self.conditions.stamp)
        writer.writeOptionalMessage(self.conditions.lock)
        writer.write(self.put)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        var conditions = Conditions()
        conditions.isCaseSensitive = try reader.readBool()
        conditions.stamp = try reader.readOptionalMessage()
        conditions.lock = try reader.readOptionalMessage()
        self.init(try PutFile(from: &reader), if: conditions)
    }
}
