import OrderedStorage
import Primitives
import Wire

/// Returns one page of the share links in this Raft group, without their secrets.
@Wire public struct ClusterShareLinksQuery: Query {
    public static let rules = QueryRules(tag: 41, mayAnswerFromMemory: false)

    /// The user whose links are wanted, or `nil` for everybody's.
    @Label("by") public let creator: UserName?
    /// The `NamedShareLink.position` of the previous page's end, which is valid in every group.
    public let after: KeySuffix?
    @Limit(CatalogLimits.listPage) public let limit: Int

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<GroupPage<NamedShareLink, KeySuffix>> {
        let (budget, after) = (PageBudget(max(1, self.limit), in: view), self.after?.bytes)
        let page: Page<NamedShareLink, KeySuffix>
        if let creator = self.creator {
            page = try budget.page(at: Tables.linksByCreator.prefix(creator), after: after) {
                (row) throws(StoreError) in
                let (_, slot, hash) = try row.fields()
                return try NamedShareLink.of(view.get(Tables.links[slot, hash]), in: view)
            }
        } else {
            page = try budget.page(at: Tables.links.all, after: after) { (row) throws(StoreError) in
                try NamedShareLink.of(row.value(), in: view)
            }
        }
        return .found(GroupPage(page, of: try view.ownedSlots()))
    }
}

/// Returns one link as `ClusterShareLinksQuery` lists it.
@Wire public struct NamedShareLinkQuery: Query {
    public static let rules = QueryRules(tag: 63, mayAnswerFromMemory: true)

    /// The link's `ShareLink.position`: its slot, and the hash of its secret.
    @Label("at") @Limit(34...34) public let position: [UInt8]

    public var slot: Slot? {
        Slot(rawValue: self.position.prefix(2).reduce(0) { $0 << 8 | UInt16($1) })
    }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<NamedShareLink> {
        let key = RowKey<ShareLink>(
            kind: Tables.links.kind, bytes: Tables.links.all.prefix + self.position)
        return QueryResult(try NamedShareLink.of(view.get(key), in: view))
    }
}

extension NamedShareLink {
    /// Returns a link without its secrets, or `nil` if the group doesn't own its slot.
    fileprivate static func of(_ link: ShareLink?, in view: CatalogView) throws(StoreError) -> Self?
    {
        guard var link, try view.owns(link.item.drive.slot) else { return nil }
        link.encryptedSecret = []
        let blank = [UInt8](repeating: 0, count: TokenHash.bytes)
        link.password = link.password.map {
            PasswordRecord(salt: [], costBits: $0.costBits, sha256: blank)
        }
        let item = try view.drive(link.item.drive).item(link.item.number)
        return NamedShareLink(link: link, name: item?.number == .root ? nil : item?.name)
    }
}

/// A share link and the name of its item.
@Wire public struct NamedShareLink: WireMessage, Equatable {
    public let link: ShareLink
    /// It is `nil` for a whole drive.
    public let name: ItemName?

    var position: [UInt8] { ShareLink.position(of: self.link.token, in: self.link.item.drive) }

    /// Merges each group's page after one position. The result ends where the first of them does.
    public static func merge(_ pages: [Page<Self, KeySuffix>], limit: Int) -> Page<Self, KeySuffix>
    {
        Page.merge(pages, limit: limit) { $0.position }
    }
}

/// Revokes a share link by its public ID, for its creator or for an administrator. Neither needs
/// access to the item.
@Wire public struct RevokeShareLink: ScopedCommand, DelegatedCommand {
    public static let rules = CommandRules(
        tag: 41, scope: .dataGroups, proposer: .operator, isIdempotent: true)
    /// How many bytes of a token's hash are its ID.
    public static let idBytes = 12

    @Label("_") @Limit(Self.idBytes...Self.idBytes) public let id: [UInt8]
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    /// Whether the link may be another user's.
    public let asAdministrator: Bool

    public var slot: Slot? { self.drive.slot }

    public func outcome(refusedFor reason: DriveRefusal) -> DeleteShareLink.Outcome { .noSuchLink }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        proof.isUser(self.subject.user.owner) && (proof.isAdministrator || !self.asAdministrator)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> DeleteShareLink.Outcome {
        let rows = Tables.links.prefix(self.drive.slot).narrowed { key in
            for byte in self.id { key.write(byte) }
        }
        guard let link = try entry.view.scan(rows).next()?.value(), link.item.drive == self.drive,
            self.asAdministrator || link.creator == self.subject.user
        else { return .noSuchLink }
        try link.revoke(by: self.subject, in: entry)
        return .linkDeleted
    }
}
