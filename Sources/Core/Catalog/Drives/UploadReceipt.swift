import OrderedStorage
import Primitives
import Wire

/// What an uploader was told about a file that they have just sent to an upload-only folder.
/// WebDAV clients look for such a file, and send it again if it is missing.
///
/// The file's own row can't answer them: it has another name if the requested one was taken, and
/// an uploader must learn neither that nor what has happened to the file since.
@Wire package struct UploadReceipt: WireMessage, Equatable {
    package static let lifetime: Duration = .seconds(60)

    /// The file as it was stored, under the requested name.
    package let file: LocatedItem
    package let expires: Timestamp
}

/// The upload receipts, by folder, uploader and requested name.
enum UploadReceiptRows: SlotRowKind {
    static let section: UInt8 = 39
    static let firstByte: CatalogKeys.Kind? = .uploadReceipt
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        Lifespan(until: try UploadReceipt(decoding: value).expires, for: UploadReceipt.lifetime)
            .stamped()
    }

    static func key(of name: ItemName, in folder: DriveItem, by user: UserName) -> [UInt8] {
        CatalogKeys.key(.uploadReceipt) {
            $0.write(bucketPrefix: folder.drive)
            $0.write(folder.number.rawValue)
            $0.writeEscaped(user.text.utf8)
            $0.writeRaw(name.key)
        }
    }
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
        try entry.slotRows.set(
            UploadReceiptRows.self,
            UploadReceiptRows.key(of: name, in: folder, by: self.subject.user), to: receipt.encoded)
    }
}

/// Looks up the subject's own receipt for a name in a folder to which they may still add files.
/// The caller checks its expiry, because a group's time doesn't advance while the group is idle.
@Wire package struct UploadReceiptQuery: SubjectQuery {
    package static let rules = QueryRules(tag: 207, mayAnswerFromMemory: true)

    package let name: ItemName
    package let folder: DriveItem
    package let subject: Subject

    package init(of name: ItemName, in folder: DriveItem, for subject: some SubjectConvertible) {
        self.name = name
        self.folder = folder
        self.subject = subject.subject
    }

    package var drive: BucketName { self.folder.drive }

    package func answer(in drive: DriveView, from view: CatalogView) throws -> UploadReceipt {
        let key = UploadReceiptRows.key(of: self.name, in: self.folder, by: self.subject.user)
        guard let receipt = try view.row(CatalogFamilies.rows, key, as: UploadReceipt.self) else {
            throw DriveRefusal.noSuchItem
        }
        let items = try drive.find(ItemPath(from: self.folder.number)).items
        let rights = try drive.rights(of: self.subject, to: items)
        guard rights?.mayAdd == true else { throw DriveRefusal.forbidden }
        return receipt
    }
}
