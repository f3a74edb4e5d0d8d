import OrderedStorage
import Primitives
import Wire

/// Looks up versions of files by number, with their manifests, so that thousands of small files can
/// be read with a few queries.
@Wire public struct ContentsQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 210, mayAnswerFromMemory: false)
    /// The maximum number of files in one query.
    public static let maxFiles = 256

    /// A version of a file.
    @Wire public struct File: WireMessage, Equatable {
        @Label("_") public let number: ItemNumber
        /// The version, or `nil` for the current one.
        public private(set) var version: VersionID?
    }

    @Label("_") @Limit(Self.maxFiles) public let files: [File]
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// Whether to include the manifests. Without them, the query only checks permissions.
    public private(set) var withManifests = true

    /// A page ends with the file that brings its manifests to this size.
    private static let pageBytes = 512 << 10
    /// A page also ends once it may have looked up this many grants.
    private static let pageGrantLookups = 20_000

    public func answer(in drive: DriveView, from view: CatalogView) throws -> ContentsPage {
        var page = ContentsPage()
        var (bytes, lookups) = (0, 0)
        var folders: [Item] = []
        for file in self.files {
            guard bytes < Self.pageBytes, lookups < Self.pageGrantLookups else { break }
            var content: FoundContent?
            if let item = try drive.item(file.number) {
                if folders.last?.number != item.folder {
                    folders = try drive.folders(above: item) ?? []
                }
                lookups += (folders.count + 1) * (self.subject.teams.count + 1)
                content = try self.content(of: item, file.version, in: folders, drive)
            }
            bytes += content?.object.ignoringVerdict.manifest?.encoded.count ?? 0
            page.files.append(content)
        }
        return page
    }

    private func content(
        of item: Item, _ version: VersionID?, in folders: [Item], _ drive: DriveView
    ) throws(StoreError) -> FoundContent? {
        guard let folder = folders.last, item.isPresent, folders.allSatisfy(\.isPresent),
            let access = try drive.access(of: self.subject, to: folders + [item]),
            let file = try drive.file(of: item, version: version, for: self.subject, with: access)
        else { return nil }
        return FoundContent(
            name: item.name, folder: folder.number,
            folderName: folder.number == .root ? nil : folder.name,
            object: try drive.content(of: file, withManifest: self.withManifests))
    }
}

/// The answer to a `ContentsQuery`.
@Wire public struct ContentsPage: WireMessage, Equatable {
    /// The first files of the query, in order, and at least one. An element is `nil` if the version
    /// doesn't exist, the file is in the trash, or the subject may not read it.
    @Limit(ContentsQuery.maxFiles) public fileprivate(set) var files: [FoundContent?] = []
}

/// The content of a file, and what the audit log records about reading it. The subject may not be
/// allowed to see the folder.
@Wire public struct FoundContent: WireMessage, Equatable {
    public let name: ItemName
    public let folder: ItemNumber
    /// The folder's name, or `nil` for the root.
    public let folderName: ItemName?
    public private(set) var object: FoundObject

    /// A copy whose content is withheld until it has a verdict.
    public var awaitingVerdict: FoundContent {
        var content = self
        content.object = self.object.awaitingVerdict
        return content
    }
}
