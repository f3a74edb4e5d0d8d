import APIDocuments
import Catalog
import Gateway
import HTTPSyntax
import Primitives

/// A client's reference to a file or folder: an ID such as `ada:1k9x`, or a path such as
/// `ada/photos/2026`.
@Memberwise struct FileReference {
    @Label("_") let drive: BucketName
    @Label("_") let path: ItemPath

    /// The item at which the path begins. For an ID, that is the item itself.
    var start: DriveItem { DriveItem(self.path.start, in: self.drive) }

    /// - Parameter field: The parameter or member that the ID came from, for error messages.
    init(id: String?, field: String) throws {
        let id = try RequestValue.required(id, field)
        guard let item = DriveItem(id: id) else {
            guard FilesRequest.fingerprint(id) == nil else {
                throw Refusal.invalid(
                    field, "This call needs the file's ID, which GET /v1/files/\(id) returns")
            }
            throw Refusal.invalid(field, "\(field) must be a file ID such as ada:1k9x")
        }
        self.init(item.drive, ItemPath(from: item.number))
    }

    init(path: [String], field: String) throws {
        guard let first = path.first, let start = DriveItem.start(ofPath: first) else {
            throw Refusal.invalid(
                field,
                "A path must begin with a drive name or a folder ID, as in ada/photos/2026")
        }
        guard path.count - 1 <= CatalogLimits.itemDepth else {
            throw Refusal.invalid(
                field, "The path has more than \(CatalogLimits.itemDepth) components")
        }
        let names = try path.dropFirst().map { try ItemName($0, field: field) }
        self.init(start.drive, ItemPath(from: start.number, names))
    }

    init(path: String, field: String) throws {
        try self.init(path: path.splitBytes(separator: "/").map(String.init), field: field)
    }

    /// Reads a destination from a body's `path`, or its `parent_id` and `name`.
    ///
    /// - Parameter defaultName: The name to use if the body gives only a folder.
    init(target body: some DestinationRequest, defaultName: ItemName? = nil) throws {
        if let path = body.path {
            try RequestValue.refuse(body.parentID, "parent_id", "together with path")
            try RequestValue.refuse(body.name, "name", "together with path")
            try self.init(path: path, field: "path")
            return
        }
        let folder = try Self(id: body.parentID, field: "parent_id")
        let given = try body.name.map { try ItemName($0, field: "name") }
        guard let name = given ?? defaultName else {
            throw Refusal.invalid("name", ItemName.error(in: ""))
        }
        self.init(folder.drive, ItemPath(from: folder.path.start, [name]))
    }

    /// Reads a destination that may also be an existing file, whose ID is in `field`.
    init(target body: some DestinationRequest, orID id: String?, field: String) throws {
        if body.path ?? body.parentID ?? body.name != nil {
            try RequestValue.refuse(id, field, "together with path, parent_id or name")
        }
        self = try id == nil ? Self(target: body) : Self(id: id, field: field)
    }
}

extension ItemName {
    /// - Throws: 400 with the reason if the name is invalid.
    init(_ text: String, field: String) throws {
        guard let name = ItemName(text) else { throw Refusal.invalid(field, Self.error(in: text)) }
        self = name
    }
}
