import OrderedStorage
import Primitives
import Wire

/// Looks up a file or folder by path or number. The result has everything that a request needs: the
/// item's path as the subject may see it, their role, and optionally the manifest.
@Wire public struct ItemQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 64, mayAnswerFromMemory: true)

    @Label("_") public let path: ItemPath
    /// The version of the file, or `nil` for the current one.
    public private(set) var version: VersionID?
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    public private(set) var withManifest = false

    public func answer(in drive: DriveView, from view: CatalogView) throws -> FoundItem {
        let target = try drive.require(self.path, for: self.subject, trash: .visible)
        let file = try drive.file(
            of: target.item, version: self.version, for: self.subject, with: target.access)
        guard file != nil || self.version == nil else { throw DriveRefusal.noSuchItem }
        guard let file else { return FoundItem(located: target.located, object: nil) }
        var located = target.located
        let policy = try drive.scanPolicy()
        try drive.addVerdict(to: &located.item, under: policy)
        let status = try drive.scanStatus(of: file, under: policy)
        var object: FoundObject?
        if self.withManifest {
            object = try FoundObject(file.head, in: self.drive, withManifest: true, view)
        }
        var found = FoundItem(located: located, object: object?.subject(to: status))
        found.scan = status
        return found
    }
}

/// The result of an `ItemQuery`.
@Wire public struct FoundItem: WireMessage, Equatable {
    public let located: LocatedItem
    /// The file's content, if `withManifest` was set.
    public let object: FoundObject?
    /// The status of the requested version's content, or `nil` if scanning doesn't concern it.
    public var scan: ScanStatus?

    public var item: Item { self.located.item }
    public var role: DriveRole { self.located.role }

    /// A copy whose content is withheld until it has a verdict.
    public var awaitingVerdict: FoundItem {
        var found = FoundItem(located: self.located, object: self.object?.awaitingVerdict)
        found.scan = found.object?.scan
        return found
    }
}
