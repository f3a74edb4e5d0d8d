import APIDocuments
import Catalog
import DriveAccess
import Formats
import HTTPSyntax
import Primitives

extension FileDocument {
    /// Interpolating an enum takes reflection, which is too slow for each item of a listing.
    private static let roleNames = DriveRole.allCases.map { (role: $0, name: "\($0)") }

    static func id(_ number: ItemNumber, in drive: BucketName) -> String {
        var text: [UInt8] = []
        text.reserveCapacity(32)
        self.appendID(number, in: drive, to: &text)
        return String(repairing: text)
    }

    private static func appendID(_ number: ItemNumber, in drive: BucketName, to text: inout [UInt8])
    {
        text.append(utf8Of: drive.text)
        text.append(literal: ":")
        number.append(to: &text)
    }

    static func make(_ located: LocatedItem, in drive: BucketName) -> Self {
        self.make(
            located.item, in: drive,
            folderPath: self.path(of: located.folders, from: located.top, in: drive),
            owner: located.owner, role: located.role, top: located.top, isPresent: located.isPresent
        )
    }

    /// Returns the members that a request's `fields` parameter names, or all without it.
    static func fields(of request: FilesRequest) -> FileFields {
        guard let list = request.parameter("fields") else { return .all }
        return FileFields(named: list.splitBytes(separator: ",").map { String($0) })
    }

    /// Describes an item whose ancestors aren't known. Its `path` has only its name.
    static func make(
        withoutPath item: Item, of owner: OwnerID, _ drive: BucketName, _ fields: FileFields
    ) -> Self {
        self.make(item, in: drive, folderPath: "", owner: owner, role: nil, fields: fields)
    }

    /// Describes a shared item with the little that an uploader may see.
    static func make(_ notice: ShareNotice) -> Self {
        let id = notice.item.fileID
        return Self([
            .id: .text(id), .kind: notice.isFolder ? "folder" : "file", .name: .text(notice.name),
            .path: .text(id), .parentID: .null, .role: .text("\(DriveRole.uploader)"),
        ])
    }

    /// Describes a file whose upload is still in progress.
    ///
    /// - Parameter target: See `LocatedUpload.target`.
    static func make(
        _ upload: FileUpload, at target: LocatedItem, of drive: BucketName
    ) -> Self {
        let begun = JSONValue.text(ISOTime.text(upload.opened))
        let (isNew, path) = (target.item.isFolder, self.path(ofFolder: target, in: drive))
        let name = isNew ? upload.name : target.item.name
        let folder = JSONValue.text(self.id(isNew ? upload.folder : target.item.folder, in: drive))
        let parent: JSONValue = isNew || target.item.number != target.top ? folder : .null
        let type = name.mediaType(with: upload.plan.attributes)
        return Self([
            .id: .text(self.id(upload.item, in: drive)), .kind: "file",
            .name: .text(name.description),
            .path: .text(isNew ? "\(path)/\(name)" : path),
            .parentID: parent, .size: upload.plan.sizeBytes.json,
            .mimeType: .text(type), .contentHash: .null, .owner: .text(target.owner.text),
            .uploadedBy: .text(upload.user.text), .status: "uploading", .createdAt: begun,
            .updatedAt: begun, .change: "0", .role: .text("\(target.role)"),
        ])
    }

    /// Describes a file that a batch has just stored, with the members that a sync client needs.
    static func make(
        _ stored: PutFiles.Stored, _ file: NewFile, in drive: BucketName, by user: UserName
    ) -> Self {
        let (details, time) = (file.details, ISOTime.text(stored.time))
        let modified = details.modifiedNanoseconds.map { ISOTime.text(nanoseconds: $0) } ?? time
        let parent: JSONValue =
            stored.folder == .none ? .null : .text(self.id(stored.folder, in: drive))
        let hash: JSONValue = details.contentHash.map { .text(Hex.encode($0)) } ?? .null
        return Self([
            .id: .text(self.id(stored.number, in: drive)),
            .kind: details.isSymbolicLink ? "link" : "file", .name: .text(stored.name.description),
            .parentID: parent, .size: file.size.json, .uploadedBy: .text(user.text),
            .updatedAt: .text(time), .change: .text(String(stored.change.rawValue)),
            .contentHash: hash, .versionID: .text(stored.change.description),
            .modifiedAt: .text(modified), .executable: .bool(stored.isExecutable),
            .ownerOnly: .bool(stored.isOwnerOnly),
        ])
    }

    /// Returns a path that begins with the drive's name, or with the ID of the topmost folder that
    /// the user can see.
    private static func path(
        of folders: [LocatedItem.Folder], from top: ItemNumber, in drive: BucketName
    ) -> String {
        let start = top == .root ? drive.text : self.id(top, in: drive)
        return ([start] + folders.map(\.name.description)).joined(separator: "/")
    }

    /// Returns a folder's path, as the prefix for its children.
    static func path(ofFolder located: LocatedItem, in drive: BucketName) -> String {
        let path = self.path(of: located.folders, from: located.top, in: drive)
        return located.item.number == located.top ? path : "\(path)/\(located.item.name)"
    }

    /// Describes an item.
    ///
    /// - Parameters:
    ///   - folderPath: The path of its parent folder.
    ///   - top: See `LocatedItem.top`.
    ///   - locks: The locks that cover it, if they are known.
    ///   - fields: The members to include.
    static func make(
        _ item: Item, in drive: BucketName, folderPath: String, owner: OwnerID, role: DriveRole?,
        top: ItemNumber = .root, isPresent: Bool = true, locks: [Lock] = [],
        isShared: Bool = false, hasLinks: Bool = false,
        fields: FileFields = .all
    ) -> Self {
        let (number, name, file) = (item.number, item.name, item.file)
        var writer = FileWriter(only: fields)
        writer.add(.id, plain: { self.appendID(number, in: drive, to: &$0) })
        writer.add(.kind, file.map { $0.details.isSymbolicLink ? "link" : "file" } ?? "folder")
        writer.add(
            .name, text: { $0.append(bytes: number == .root ? Array(drive.text.utf8) : name.utf8) })
        writer.add(
            .path,
            text: { path in
                path.append(utf8Of: folderPath)
                guard number != top else { return }
                path.append(literal: "/")
                path.append(bytes: name.utf8)
            })
        if number == top {
            writer.add(.parentID, .null)
        } else {
            writer.add(.parentID, plain: { self.appendID(item.folder, in: drive, to: &$0) })
        }
        writer.add(.size, item.bytes.json)
        writer.add(.owner, .text(owner.text))
        writer.add(.uploadedBy, .text(item.author.text))
        writer.add(.status, isPresent ? "uploaded" : "deleted")
        writer.add(.createdAt, time: item.created)
        writer.add(.updatedAt, time: item.updated)
        writer.add(.change, plain: { $0.append(decimal: item.change.rawValue) })
        if let file {
            writer.addContent(of: file, named: name)
        } else if let sums = item.sums {
            writer.add(.files, sums.files.json)
            writer.add(.folders, sums.folders.json)
            if item.isOwnerOnly { writer.add(.ownerOnly, true) }
        }
        if let lock = locks.last { writer.add(.lockedBy, .text(lock.holder.text)) }
        if isShared { writer.add(.shared, true) }
        if hasLinks { writer.add(.hasLinks, true) }
        for known in Self.roleNames where known.role == role {
            writer.add(.role, .text(known.name))
        }
        return Self(encoded: writer.object)
    }
}

extension DriveItem {
    /// The item's ID in the API.
    var fileID: String { FileDocument.id(self.number, in: self.drive) }
}
