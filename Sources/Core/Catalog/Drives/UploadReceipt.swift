import OrderedStorage
import Primitives
import Wire

/// What an uploader was told about a file that they have just sent to an upload-only folder.
/// WebDAV clients look for such a file, and send it again if it is missing.
///
/// The file's own row can't answer them: it has another name if the requested one was taken, and
/// an uploader must learn neither that nor what has happened to the file since.
@Wire public struct UploadReceipt: WireMessage, Equatable {
    public static let lifetime: Duration = .seconds(60)

    /// The file as it was stored, under the requested name.
    public let file: LocatedItem
    public let expires: Timestamp
}

extension PutFile {
    /// Writes a receipt if an uploader stored the file directly in the folder that they named.
    func writeReceipt(for outcome: DriveOutcome, in entry: OpenEntry) throws(StoreError) {
        guard case .itemChanged(let file) = outcome, file.role == .uploader,
            self.path.names.count == 1, let name = self.path.names.first
        else { return }
        let folder = DriveItem(self.path.start, in: self.drive)
        let receipt = UploadReceipt(
            file: file.maskingName(as: name), expires: entry.now + UploadReceipt.lifetime)
        let key = Tables.receipts[folder.drive, folder.number, (self.subject.user, name.key)]
        try entry.set(key, to: receipt)
    }
}

/// Looks up the subject's own receipt for a name in a folder to which they may still add files.
/// The caller checks its expiry, because a group's time doesn't advance while the group is idle.
@Wire public struct UploadReceiptQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 207, mayAnswerFromMemory: true)

    @Label("of") public let name: ItemName
    @Label("in") public let folder: DriveItem
    @Label("for") @Convertible public let subject: Subject

    public var drive: BucketName { self.folder.drive }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> UploadReceipt {
        let key = Tables.receipts[
            self.folder.drive, self.folder.number, (self.subject.user, self.name.key)]
        guard let receipt = try view.get(key) else { throw DriveRefusal.noSuchItem }
        let items = try drive.find(ItemPath(from: self.folder.number)).items
        let rights = try drive.rights(of: self.subject, to: items)
        guard rights?.mayAdd == true else { throw DriveRefusal.forbidden }
        return receipt
    }
}
