import Catalog
import Compression
import Gateway
import HTTPSyntax
import Primitives

/// A client's reference to a file or folder: an ID such as `ada:1k9x`, or a path such as
/// `ada/photos/2026`.
@Memberwise struct FileReference {
    @Label("_") let drive: BucketName
    @Label("_") let path: ItemPath

    /// - Parameter field: The parameter or member that the ID came from, for error messages.
    init(id: String, field: String) throws {
        guard let item = Self.item(id) else {
            throw Refusal.invalid(field, "\(field) must be a file ID such as ada:1k9x")
        }
        self.init(item.drive, ItemPath(from: item.number))
    }

    private static func item(_ id: String) -> DriveItem? {
        let words = id.split(separator: ":", omittingEmptySubsequences: false)
        guard words.count == 2, let drive = BucketName(String(words[0])),
            let number = ItemNumber(text: words[1])
        else { return nil }
        return DriveItem(number, in: drive)
    }

    private static func start(_ word: String) -> DriveItem? {
        self.item(word) ?? BucketName(word).map { DriveItem(.root, in: $0) }
    }

    init(path: [String], field: String) throws {
        guard let first = path.first, let start = Self.start(first) else {
            throw Refusal.invalid(
                field,
                "A path must begin with a drive name or a folder ID, as in ada/photos/2026")
        }
        var names: [ItemName] = []
        for word in path.dropFirst() {
            guard let name = ItemName(word) else {
                throw Refusal.invalid(field, ItemName.error(in: word))
            }
            names.append(name)
        }
        guard names.count <= CatalogLimits.itemDepth else {
            throw Refusal.invalid(
                field, "The path has more than \(CatalogLimits.itemDepth) components")
        }
        self.init(start.drive, ItemPath(from: start.number, names))
    }

    init(path: String, field: String) throws {
        try self.init(path: path.splitBytes(separator: "/").map(String.init), field: field)
    }

    /// Reads a destination from a body's `path`, or its `parent_id` and `name`.
    ///
    /// - Parameter defaultName: The name to use if the body gives only a folder.
    init(target document: JSONBody, defaultName: ItemName? = nil) throws {
        if let path = try document.text("path", limitBytes: 1 << 14) {
            try self.init(path: path, field: "path")
            return
        }
        let folder = try FileReference(
            id: try document.requiredText("parent_id"), field: "parent_id")
        let text = try document.text("name")
        var name = defaultName
        if let text { name = ItemName(text) }
        guard let name else {
            throw Refusal.invalid("name", ItemName.error(in: text ?? ""))
        }
        self.init(folder.drive, ItemPath(from: folder.path.start, [name]))
    }
}

enum FileETag {
    /// Returns the change number in an ETag from `Item.etag`, or `nil` for any other ETag. The
    /// ETag of a compressed download names the same change.
    static func change(_ tag: ETag) -> VersionID? {
        var words = tag.opaque.split(separator: "-")
        if words.count == 3, ContentCoding(rawValue: String(words[2])) != nil { words.removeLast() }
        guard !tag.isWeak, words.count == 2 else { return nil }
        return UInt128(words[1], radix: 16).map(VersionID.init)
    }
}
