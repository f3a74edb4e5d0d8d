import Catalog
import DriveAccess
import Formats
import HTTPSyntax
import Primitives

/// The JSON representation of a file or folder.
enum FileDocument {
    static func id(_ number: ItemNumber, in drive: BucketName) -> String { "\(drive):\(number)" }

    static func make(_ place: LocatedItem, in drive: BucketName) -> JSONValue {
        self.make(
            place.item, in: drive,
            folderPath: self.path(of: place.folders, from: place.top, in: drive),
            owner: place.owner, role: place.role, top: place.top, isPresent: place.isPresent)
    }

    /// Returns the members that a request's `fields` parameter names, or `nil` for all.
    static func fields(of request: FilesRequest) -> Set<String>? {
        request.parameter("fields").map { Set($0.splitBytes(separator: ",").map(String.init)) }
    }

    /// Describes an item whose ancestors aren't known. Its `path` has only its name.
    static func make(
        withoutPath item: Item, of owner: OwnerID, _ drive: BucketName, _ fields: Set<String>?
    ) -> JSONValue {
        self.make(item, in: drive, folderPath: "", owner: owner, role: nil, fields: fields)
    }

    /// Describes a shared item with the little that an uploader may see.
    static func make(_ notice: ShareNotice) -> JSONValue {
        let id = self.id(notice.item.number, in: notice.item.drive)
        return .object([
            Member("id", .text(id)), Member("kind", .text(notice.isFolder ? "folder" : "file")),
            Member("name", .text(notice.name)), Member("path", .text(id)),
            Member("parent_id", .null), Member("role", .text("\(DriveRole.uploader)")),
        ])
    }

    /// Describes a new file whose upload is still in progress.
    static func make(
        _ upload: FileUpload, in folder: LocatedItem, of drive: BucketName
    ) -> JSONValue {
        let begun = JSONValue.text(ISOTime.text(upload.opened))
        let type = upload.name.mediaType(with: upload.plan.attributes)
        let members: [JSONValue.Member] = [
            Member("id", .text(self.id(upload.item, in: drive))), Member("kind", .text("file")),
            Member("name", .text(upload.name.description)),
            Member("path", .text("\(self.path(ofFolder: folder, in: drive))/\(upload.name)")),
            Member("parent_id", .text(self.id(upload.folder, in: drive))),
            Member("size", .size(upload.plan.sizeBytes)), Member("mime_type", .text(type)),
            Member("content_hash", .null), Member("owner", .text(folder.owner.text)),
            Member("uploaded_by", .text(upload.user.text)), Member("status", .text("uploading")),
            Member("created_at", begun), Member("updated_at", begun), Member("change", .text("0")),
            Member("role", .text("\(folder.role)")),
        ]
        return .object(members)
    }

    /// Describes a file that a batch has just stored, with the members that a sync client needs.
    static func make(
        _ stored: PutFiles.Stored, _ file: NewFile, in drive: BucketName, by user: UserName
    ) -> JSONValue {
        let (details, time) = (file.details, ISOTime.text(stored.time))
        let modified = details.modifiedNanoseconds.map { ISOTime.text(nanoseconds: $0) } ?? time
        let parent: JSONValue =
            stored.folder == .none ? .null : .text(self.id(stored.folder, in: drive))
        let hash: JSONValue = details.contentHash.map { .text(Hex.encode($0)) } ?? .null
        return .object([
            Member("id", .text(self.id(stored.number, in: drive))),
            Member("kind", .text(details.isSymbolicLink ? "link" : "file")),
            Member("name", .text(stored.name.description)), Member("parent_id", parent),
            Member("size", .size(file.size)), Member("uploaded_by", .text(user.text)),
            Member("updated_at", .text(time)),
            Member("change", .text(String(stored.change.rawValue))), Member("content_hash", hash),
            Member("version_id", .text(stored.change.description)),
            Member("modified_at", .text(modified)),
            Member("executable", .bool(details.isExecutable)),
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
    static func path(ofFolder place: LocatedItem, in drive: BucketName) -> String {
        let path = self.path(of: place.folders, from: place.top, in: drive)
        return place.item.number == place.top ? path : "\(path)/\(place.item.name)"
    }

    /// Describes an item.
    ///
    /// - Parameters:
    ///   - folderPath: The path of its parent folder.
    ///   - top: See `LocatedItem.top`.
    ///   - locks: The locks that cover it, if they are known.
    ///   - fields: The members to include, or `nil` for all.
    static func make(
        _ item: Item, in drive: BucketName, folderPath: String, owner: OwnerID, role: DriveRole?,
        top: ItemNumber = .root, isPresent: Bool = true, locks: [Lock] = [],
        isShared: Bool = false, hasLinks: Bool = false,
        fields: Set<String>? = nil
    ) -> JSONValue {
        let isRoot = item.number == .root
        let isTop = item.number == top
        var members = WantedMembers(names: fields)
        members.add("id", .text(self.id(item.number, in: drive)))
        members.add("kind", .text(item.isFolder ? "folder" : item.kind))
        members.add("name", .text(isRoot ? drive.text : item.name.description))
        members.add("path", .text(isTop ? folderPath : "\(folderPath)/\(item.name)"))
        members.add("parent_id", isTop ? .null : .text(self.id(item.folder, in: drive)))
        members.add("size", .size(item.bytes))
        members.add("owner", .text(owner.text))
        members.add("uploaded_by", .text(item.author.text))
        members.add("status", .text(isPresent ? "uploaded" : "deleted"))
        members.add("created_at", .text(ISOTime.text(item.created)))
        members.add("updated_at", .text(ISOTime.text(item.updated)))
        members.add("change", .text(String(item.change.rawValue)))
        if let file = item.file {
            let (head, details) = (file.head, file.details)
            members.add("mime_type", .text(item.name.mediaType(with: head.attributes)))
            members.add("content_hash", details.contentHash.map { .text(Hex.encode($0)) } ?? .null)
            members.add("uploaded_at", .text(ISOTime.text(head.modified)))
            members.add("version_id", .text(head.version.description))
            members.add(
                "modified_at",
                .text(
                    details.modifiedNanoseconds.map { ISOTime.text(nanoseconds: $0) }
                        ?? ISOTime.text(head.modified)))
            members.add("executable", .bool(details.isExecutable))
            if let sender = details.sender { members.add("sent_by", .text(sender)) }
        } else if let sums = item.sums {
            members.add("files", .size(sums.files))
            members.add("folders", .size(sums.folders))
        }
        if let lock = locks.last { members.add("locked_by", .text(lock.holder.text)) }
        if isShared { members.add("shared", .bool(true)) }
        if hasLinks { members.add("has_links", .bool(true)) }
        if let role { members.add("role", .text("\(role)")) }
        return .object(members.members)
    }
}

/// Collects only the requested members. The others aren't computed, since a page may have 10,000
/// entries.
private struct WantedMembers {
    /// The requested names, or `nil` for all.
    let names: Set<String>?
    private(set) var members: [JSONValue.Member] = []

    init(names: Set<String>?) { self.names = names }

    mutating func add(_ name: String, _ value: @autoclosure () -> JSONValue) {
        if self.names?.contains(name) ?? true { self.members.append(Member(name, value())) }
    }
}

extension Item {
    fileprivate var kind: String { self.file?.details.isSymbolicLink == true ? "link" : "file" }
}

extension JSONValue {
    /// Returns a number, or a string if JavaScript can't represent it exactly.
    static func size(_ number: UInt64) -> JSONValue {
        number <= 1 << 53 ? .integer(number) : .text(String(number))
    }
}
