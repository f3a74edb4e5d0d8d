import OrderedStorage
import Primitives
import Wire

/// A share link, which gives anyone who has it access to an item.
///
/// Requests through a link act as its creator, restricted to this item and the link's role. The
/// link therefore stops working when the creator loses access.
@Wire public struct ShareLink: WireMessage, Equatable {
    static let maxSecretBytes = 128
    static let uploadPrefixBytes = 8

    /// The hash of the link's secret.
    public let token: TokenHash
    public let item: DriveItem
    public let creator: UserName
    /// The name of the link. Visitors see it only as the heading of a file request.
    @Limit(CatalogLimits.userLabelBytes) public internal(set) var label: String
    public let created: Timestamp
    /// When the link expires, or `nil` if it never does.
    public internal(set) var expires: Timestamp?
    /// The link's password, or `nil` if it has none.
    public internal(set) var password: PasswordRecord?
    public var options = ShareLinkOptions()
    /// The counted downloads, oldest first. Empty unless there is a download limit.
    @Limit(CatalogLimits.downloadsPerLink)
    public internal(set) var downloads: [CountedDownload] = []
    /// The link's secret, encrypted under the drive's key.
    @Limit(Self.maxSecretBytes) public internal(set) var encryptedSecret: [UInt8] = []
    /// What visitors have used of the drive's `ItemQuota`.
    public internal(set) var addedItems: UInt64 = 0
    public internal(set) var changes = RowBudget()
    /// See `AuxiliaryShares`.
    public var payer: UInt64?
    /// What edges have counted.
    public internal(set) var visits = LinkVisits()

    /// The subject under which requests through the link are authorized.
    public var subject: Subject {
        Subject(self.creator, scope: AccessScope(self.options.role, on: self.item))
    }

    /// Whether caches may serve the link's downloads.
    public var isPublic: Bool { self.options.isPublic(hasPassword: self.password != nil) }

    /// The nonce of `encryptedSecret`. It can be constant, because each link has its own key.
    public static let secretNonce = [UInt8](repeating: 0, count: 12)

    /// Returns what the key of `encryptedSecret` is derived for.
    public static func keyPurpose(of token: TokenHash) -> [UInt8] {
        Array("link secret".utf8) + token.sha256
    }

    /// What the resume keys of uploads through this link begin with.
    public var uploadPrefix: [UInt8] { Array(self.token.sha256.suffix(Self.uploadPrefixBytes)) }
}

/// The permissions of a share link.
@Wire public struct ShareLinkOptions: WireMessage, Equatable {
    public var role: DriveRole = .viewer
    /// The download limit, at most `CatalogLimits.downloadsPerLink`, or `nil` for unlimited.
    public var maxDownloads: UInt32?
    /// How long any cache may keep a download, or `nil` if none may. It requires `isPublic`.
    public var publicCacheSeconds: UInt32?

    /// Returns whether a link's URL alone allows unlimited downloads, and nothing else.
    public func isPublic(hasPassword: Bool) -> Bool {
        self.role == .viewer && self.maxDownloads == nil && !hasPassword
    }
}

extension ShareLink {
    /// Deletes links of one drive, and aborts the uploads that can't be finished without them.
    static func delete(_ links: [ShareLink], in entry: OpenEntry) throws(StoreError) {
        for link in links {
            try entry.set(Tables.links[link.item.drive.slot, link.token.sha256], to: nil)
            try link.abortUploads(in: entry)
            try entry.quotas.addUsage(0, items: -1, paidBy: link.payer, to: link.item.drive)
        }
    }

    /// Deletes the link, and records that in the drive's audit log.
    func revoke(by subject: Subject, in entry: OpenEntry) throws(StoreError) {
        let drive = self.item.drive
        try Self.delete([self], in: entry)
        entry.invalidateAccess(to: drive)
        guard let tree = try entry.tree(of: drive), let item = try tree.view.item(self.item.number)
        else { return }
        try entry.audit(
            .linkDeleted, by: subject, item: item.number, name: tree.title(of: item), in: drive,
            // Compared with itself, no setting differs, which leaves only the label.
            details: AuditDetails(of: self, after: self))
    }

    func abortUploads(in entry: OpenEntry) throws(StoreError) {
        let drive = self.item.drive
        let uploads = try entry.view.fileUploads(
            of: self.creator, in: drive, startingWith: self.uploadPrefix)
        for upload in uploads { try entry.uploads.abort(UploadName(bucket: drive, id: upload.id)) }
    }
}

/// Creates a share link to an item.
@Wire public struct CreateShareLink: ItemCommand {
    public static let rules = CommandRules(
        tag: 75, scope: .dataGroups, proposer: .edge, grows: true)

    @Label("_") public let token: TokenHash
    @Label("to") public let path: ItemPath
    @Label("in") public let drive: BucketName
    /// The link's creator. See `DriveView.requireLinking`.
    @Label("by") @Convertible public let subject: Subject
    @Limit(CatalogLimits.userLabelBytes) public private(set) var label: String = ""
    /// The link's lifetime, or `nil` if it never expires.
    public private(set) var lifetimeSeconds: UInt32?
    public private(set) var password: PasswordRecord?
    public var options = ShareLinkOptions()
    /// See `ShareLink.encryptedSecret`.
    @Limit(ShareLink.maxSecretBytes) public var encryptedSecret: [UInt8] = []

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let entry = tree.entry
        let target = try tree.view.requireLinking(self.path, for: self.subject)
        guard target.item.isFolder || self.options.role != .uploader else {
            throw DriveRefusal.wrongKind
        }
        let place = DriveItem(target.item.number, in: self.drive)
        try tree.claims.admit(
            self.subject.user, beside: entry.view.links(to: place).map(\.creator),
            limit: CatalogLimits.linksPerItem, or: .tooManyLinks)
        // The role needs no check here. Requests through the link act as its creator (see
        // `ShareLink.subject`), so it never grants more access than they have.
        let link = ShareLink(
            token: self.token, item: place, creator: self.subject.user, label: self.label,
            created: entry.now,
            expires: self.lifetimeSeconds.map { entry.now + .seconds(Int64($0)) },
            password: self.password, options: self.options, encryptedSecret: self.encryptedSecret,
            payer: tree.quota.payer)
        RevokeNestedShareLinks.interruptMoves(of: target.path.items, in: tree)
        try entry.quotas.addUsage(0, items: 1, paidBy: link.payer, to: self.drive)
        try entry.set(Tables.links[self.drive.slot, self.token.sha256], to: link)
        return try tree.report(
            target, as: .linkCreated,
            AuditDetails(of: link, after: nil))
    }
}

/// Revokes a share link.
@Wire public struct DeleteShareLink: ScopedCommand {
    public static let rules = CommandRules(
        tag: 76, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") public let token: TokenHash
    @Label("in") public let drive: BucketName
    /// The acting user, who must be the link's creator or a manager of the item.
    @Label("by") @Convertible public let subject: Subject

    public enum Outcome: UInt8, CommandOutcome {
        case linkDeleted = 60
        case noSuchLink = 61
    }

    public var slot: Slot? { self.drive.slot }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .noSuchLink }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let link = try entry.view.get(Tables.links[self.drive.slot, self.token.sha256]),
            link.item.drive == self.drive
        else { return .noSuchLink }
        let found = try entry.view.drive(self.drive).find(ItemPath(from: link.item.number))
        guard try self.mayDelete(link, to: found.items, entry) else { return .noSuchLink }
        try link.revoke(by: self.subject, in: entry)
        return .linkDeleted
    }

    /// Returns whether the subject manages the item, or has created the link.
    ///
    /// A creator needs no access any longer, unless their session has a scope. That must then reach
    /// the item and have the manager role, as for creating a link.
    private func mayDelete(
        _ link: ShareLink, to items: [Item], _ entry: OpenEntry
    ) throws(StoreError) -> Bool {
        if link.creator == self.subject.user, self.subject.scope == nil { return true }
        let access = try entry.view.drive(self.drive).access(of: self.subject, to: items)
        let isOwn = link.creator == self.subject.user && self.subject.scope?.role == .manager
        return access?.role == .manager || isOwn && access != nil
    }
}

extension AuditDetails {
    /// Describes a link's label, and its settings that differ from before.
    ///
    /// - Parameter before: The previous state, or `nil` for a new link.
    init(of link: ShareLink, after before: ShareLink?) {
        self = [.label: link.label.isEmpty ? nil : link.label]
        if link.options.role != before?.options.role { self[.role] = "\(link.options.role)" }
        if link.expires != before?.expires {
            self[.expires] = Self.text(link.expires?.milliseconds)
        }
        if link.password != before?.password {
            self[.password] = link.password == nil ? "none" : "set"
        }
        if link.options.maxDownloads != before?.options.maxDownloads {
            self[.maxDownloads] = Self.text(link.options.maxDownloads)
        }
        if link.options.publicCacheSeconds != before?.options.publicCacheSeconds {
            self[.publicCache] = Self.text(link.options.publicCacheSeconds)
        }
    }
}
