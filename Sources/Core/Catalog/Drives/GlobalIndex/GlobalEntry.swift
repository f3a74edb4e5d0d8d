import OrderedStorage
import Primitives
import Wire

/// One list of the `GlobalIndex`, such as the buckets of an owner.
@Wire public struct IndexList: WireMessage, Hashable {
    /// What a list contains, and what its keys are. Raw values are stored and never change.
    public enum Kind: UInt8, WireMessage {
        /// An owner's drives, by name.
        case drives = 1
        /// An owner's S3 buckets, by name.
        case buckets = 2
        /// An owner's access keys, by ID.
        case accessKeys = 3
        /// The buckets whose policies grant the owner access, by name. Users and teams have none.
        case policies = 4
        /// A user's webhooks, by encoded ID.
        case webhooks = 5
        /// The links that a user has created, by `ShareLink.position`.
        case shareLinks = 6
        /// All users who weren't removed, by name.
        case users = 7
        /// All teams that weren't removed, by name.
        case teams = 8
        /// The users who are administrators, by name.
        case administrators = 9
        /// Users and teams by each of their words. See `DirectoryEntry`.
        case directory = 10
    }

    @Label("_") public let kind: Kind
    /// Whose list it is, or `nil` for a list of the whole cluster.
    @Label("of") public private(set) var owner: OwnerID?

    /// A user's lists are in the slot of their account.
    public var slot: Slot { self.owner.map { Slot(hashing: $0.text.utf8) } ?? AccountPolicy.slot }

    var rows: RowRange<Tables.GlobalKey, IndexRow> { Tables.globalIndex.prefix(self.slot, self.id) }
    fileprivate var id: (UInt8, [UInt8]) {
        (self.kind.rawValue, Array((self.owner?.text ?? "").utf8))
    }
}

/// A pointer from a list to a row, which may be in any slot.
@Wire public struct GlobalEntry: WireMessage, Hashable {
    @Label("_") @Limit(CatalogLimits.objectKeyBytes.upperBound) public let key: [UInt8]
    @Label("in") public let list: IndexList

    var rowKey: RowKey<IndexRow> { Tables.globalIndex[self.list.slot, self.list.id, self.key] }
}

extension GlobalEntry {
    /// Creates the entry of a row whose key is its name.
    public init(_ name: some ValidatedText, in kind: IndexList.Kind, of owner: OwnerID? = nil) {
        self.init(Array(name.text.utf8), in: IndexList(kind, of: owner))
    }
}

// The entries of each kind of row.

extension Bucket {
    var globalEntries: [GlobalEntry] {
        [GlobalEntry(self.name, in: self.isDrive ? .drives : .buckets, of: self.owner)]
            + self.grantees.map { GlobalEntry(self.name, in: .policies, of: $0) }
    }

    /// The `BucketPolicy.grantees` of the bucket's policy.
    public var grantees: [OwnerID] {
        self.settings.policy.flatMap { try? BucketPolicy($0, of: self.name) }?.grantees ?? []
    }
}

extension AccessKey {
    public var globalEntry: GlobalEntry { GlobalEntry(self.id, in: .accessKeys, of: self.owner) }
}

extension WebhookID {
    public func globalEntry(of creator: UserName) -> GlobalEntry {
        GlobalEntry(self.encoded, in: IndexList(.webhooks, of: creator.owner))
    }
}

extension ShareLink {
    /// Returns a link's place in the order of all links.
    static func position(of token: TokenHash, in drive: BucketName) -> [UInt8] {
        Array(Tables.links[drive.slot, token.sha256].bytes.dropFirst())
    }

    public static func globalEntry(of token: TokenHash, in drive: BucketName, by creator: UserName)
        -> GlobalEntry
    {
        GlobalEntry(
            Self.position(of: token, in: drive), in: IndexList(.shareLinks, of: creator.owner))
    }
}

extension User {
    var globalEntries: [GlobalEntry] {
        guard !self.isRemoved else { return [] }
        let lists: [IndexList.Kind] = self.isAdministrator ? [.users, .administrators] : [.users]
        return lists.map { GlobalEntry(self.name, in: $0) } + DirectoryEntry(self).globalEntries
    }
}

extension Team {
    var globalEntries: [GlobalEntry] {
        self.isRemoved
            ? [] : [GlobalEntry(self.name, in: .teams)] + DirectoryEntry(self).globalEntries
    }
}
