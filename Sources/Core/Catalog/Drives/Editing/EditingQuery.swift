import OrderedStorage
import Primitives
import Wire

/// Looks up a file's current content and, for an editor, the state that was saved with it.
@Wire public struct EditingQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 25, mayAnswerFromMemory: true)

    @Label("_") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject

    public func answer(in drive: DriveView, from view: CatalogView) throws -> EditedFile {
        let file = try ItemQuery(self.path, in: self.drive, for: self.subject, withManifest: true)
            .answer(in: drive, from: view)
        guard file.located.isPresent else { throw DriveRefusal.noSuchItem }
        guard file.role >= .editor,
            let row = try view.get(Tables.editing[self.drive, file.item.number])
        else { return EditedFile(file: file, state: nil, saveIDs: []) }
        var state: FoundObject?
        if let head = row.state {
            state = try FoundObject(head, in: self.drive, withManifest: true, view)
        }
        return EditedFile(file: file, state: state, saveIDs: row.receipts.map(\.id))
    }
}

/// The result of an `EditingQuery`.
@Wire public struct EditedFile: WireMessage, Equatable {
    public let file: FoundItem
    public let state: FoundObject?
    /// The `SaveText.id`s of the latest saves, newest first.
    @Limit(EditingRow.maxReceipts) public let saveIDs: [UInt64]
}

/// Looks up a file's last replaced save that had a content hash.
@Wire public struct ReplacedSaveQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 26, mayAnswerFromMemory: true)

    @Label("_") @Limit(32...32) public let hash: [UInt8]
    @Label("of") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject

    public func answer(in drive: DriveView, from view: CatalogView) throws -> ReplacedSave {
        let target = try drive.require(self.path, for: self.subject, trash: .visible)
        // A newcomer must not be able to confirm a guess about earlier text.
        guard
            let save = try view.get(
                Tables.replacedSaves[self.drive, target.item.number, self.hash]),
            target.access.seesHistory(at: save.replacedChange)
        else { throw DriveRefusal.noSuchItem }
        return save
    }
}
