import OrderedStorage
import Primitives
import Wire

/// A `PutFile` by an editor that also does what WebDAV would otherwise look up first: it checks the
/// client's conditions, keeps the file's properties, and reports whether it replaced a file.
@Wire package struct SaveFile: ItemCommand {
    package static let rules = CommandRules(
        tag: 203, scope: .dataGroups, proposer: .edge, grows: true)

    /// The name of the user metadata that holds a file's WebDAV properties.
    package static let propertiesHeader = "dav-properties"

    @Label("_") package let put: PutFile
    @Label("if") package let conditions: Conditions

    /// What must hold, or the command is refused as `changed`.
    @Wire package struct Conditions: WireMessage, Equatable {
        /// Whether an existing file must have the very spelling that the path has.
        package var isCaseSensitive = false
        /// The stamp that the file must have.
        package var stamp: FileStamp?
        /// A lock that must cover the path.
        package var lock: LockToken?
    }

    package var drive: BucketName { self.put.drive }
    package var subject: Subject { self.put.subject }

    package func apply(to tree: DriveTree) throws -> DriveOutcome {
        let found = try tree.view.find(self.put.path)
        try tree.view.require(.editor, of: self.subject, on: found.items)
        guard try self.conditionsHold(at: found, in: tree) else { throw DriveRefusal.changed }
        guard let replaced = found.item?.file else { return try self.put.apply(to: tree) }
        var put = self.put
        put.file.attributes.metadata = replaced.head.attributes.metadata.filter {
            $0.name == Self.propertiesHeader
        }
        let outcome = try put.apply(to: tree)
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
@Wire package struct FileStamp: WireMessage, Equatable {
    package let item: ItemNumber
    package let version: VersionID
    /// See `FileDetails.modifiedNanoseconds`.
    package let modifiedMilliseconds: Int64?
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
