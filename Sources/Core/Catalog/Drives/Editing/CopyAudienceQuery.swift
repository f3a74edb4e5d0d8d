import OrderedStorage
import Primitives
import Wire

/// Reports whether all readers of a folder could see the state that a conflict copy comes from.
///
/// Nobody asks for a conflict copy, and it has the whole of an earlier state. Say Ada's laptop has
/// an unsaved edit of `offer.txt`. Elsewhere she deletes her lowest price from the file, and then
/// shares its folder with a customer. A copy in that folder would show the customer the price.
///
/// The rule is that of old versions: a recipient sees what was replaced after they got access, and
/// a team's members see all of its drive's history. A link shows none, since nobody knows when its
/// visitors got the URL.
///
/// The copy is stored by a later command. A share in between reveals no more than it would have
/// revealed a moment afterwards.
@Wire public struct CopyAudienceQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 155, mayAnswerFromMemory: false)

    /// Bounds the grants, and the versions, that are read. What lies beyond counts as unseen.
    private static let maxRows = 2_000

    /// The file, or `nil` if the state is unknown. Only a folder that isn't shared passes then.
    @Label("of") public let file: ItemNumber?
    /// A change number at which the file had the state.
    @Label("at") public let change: VersionID
    @Label("to") public let folder: ItemPath
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject

    public func answer(in drive: DriveView, from view: CatalogView) throws -> CopyAudience {
        let target = try drive.require(self.folder, for: self.subject, as: .editor)
        var source: [Item] = []
        var end: VersionID? = self.change
        if let number = self.file {
            let found = try drive.find(ItemPath(from: number))
            if let item = found.item, try drive.access(of: self.subject, to: found.items) != nil {
                source = found.items
                end = try self.end(of: item, view)
                // A file in the trash shows nothing to those who came later.
                for deleted in source where !deleted.isPresent {
                    end = min(end ?? deleted.placedChange, deleted.placedChange)
                }
            } else if target.access.owner != self.subject.user.owner {
                // The file was in another drive, whose history this one's team doesn't see.
                return CopyAudience(isWider: true)
            }
        }
        var rowsLeft = Self.maxRows
        for folder in target.path.items {
            let place = source.firstIndex { $0.number == folder.number }
            if place != nil, end == nil { continue }
            let links = try view.links(to: DriveItem(folder.number, in: self.drive))
            if links.contains(where: { $0.options.role != .uploader }) {
                return CopyAudience(isWider: true)
            }
            let grants = view.scan(Tables.grants.prefix(self.drive, folder.number))
            while let grant = try grants.next()?.value() {
                rowsLeft -= 1
                guard rowsLeft >= 0 else { return CopyAudience(isWider: true) }
                guard grant.role >= .viewer else { continue }
                guard let place, let end else { return CopyAudience(isWider: true) }
                var access = ItemAccess(grant, on: folder.number, ownedBy: target.access.owner)
                for below in source[(place + 1)...] {
                    if let moved = below.shared { access.narrow(to: moved) }
                }
                if !access.seesHistory(at: end) { return CopyAudience(isWider: true) }
            }
        }
        return CopyAudience(isWider: false)
    }

    /// Returns the change that ended the state, or `nil` if the file still has it. If no row tells,
    /// as for a deleted version, it returns the state's own change, which is earlier.
    private func end(of item: Item, _ view: CatalogView) throws -> VersionID? {
        var written = item.file?.head.version
        var end: VersionID?
        let versions = view.scan(Tables.fileVersions.prefix(self.drive, item.number))
        for _ in 0..<Self.maxRows {
            guard let old = try versions.next()?.value(), old.replacedChange > self.change else {
                break
            }
            (written, end) = (old.file.head.version, old.replacedChange)
        }
        guard let written, written <= self.change else { return self.change }
        // A save ends the state even if it changes no byte: it may delete what a peer had typed.
        let saves = try view.get(Tables.editing[self.drive, item.number])?.receipts ?? []
        guard let next = saves.last(where: { $0.change > self.change }) else { return end }
        return min(end ?? next.change, next.change)
    }
}

/// The result of a `CopyAudienceQuery`.
@Wire public struct CopyAudience: WireMessage, Equatable {
    /// Whether the folder has a reader who may not have seen the state.
    public let isWider: Bool
}
