import OrderedStorage
import Primitives
import Wire

/// What somebody may want to do to an item. Raw values never change.
public enum DriveAction: UInt8, CaseIterable, WireMessage {
    /// Download a file, or list a folder.
    case read = 1
    /// Add a file, even if only under another name.
    case upload = 2
    /// Create or replace.
    case write = 3
    case delete = 4
    case share = 5
}

/// Reports whether a subject may do something to an item, and why.
///
/// The verdict comes from the checks that the real query or command makes. Locks and quotas aren't
/// permissions, and don't count. Without an `inquirer`, the answer is only for the operator.
@Wire public struct ItemAccessQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 57, mayAnswerFromMemory: false)

    @Label("_") public let action: DriveAction
    @Label("_") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("for") public let subject: Subject
    /// A user who wants to know. The result is absent unless they manage the item, and it
    /// disregards the grants on folders that they can't see.
    public private(set) var inquirer: Subject?

    public func answer(in drive: DriveView, from view: CatalogView) throws -> ItemAccessReport {
        let found = try drive.find(self.path)
        var (drive, items) = (drive, found.items[...])
        if let inquirer {
            let access = try drive.require(.manager, of: inquirer, on: found.items)
            let isNew = !items.isEmpty && (self.action == .upload || self.action == .write)
            guard found.item != nil || isNew, found.isVisible(with: access) else {
                throw DriveRefusal.noSuchItem
            }
            // The inquirer may manage only a shared folder. The names of the folders above it, and
            // with whom those are shared, are none of their business.
            items = items.drop { $0.number != access.top }
            drive.itemsWithoutGrants = found.items.dropLast(items.count).map(\.number)
        }
        let rights = try drive.rights(of: self.subject, to: found.items)
        var state = found.item == nil ? ItemAccessReport.State.missing : .present
        if found.item != nil, !found.isPresent {
            state = rights.map(found.isVisible) == false ? .deletedBeforeAccess : .inTrash
        }
        let refusal = try DriveRefusal.catching(as: { Optional($0) }) {
            try self.check(found, in: drive, view)
            return nil
        }
        return ItemAccessReport(
            user: self.subject.user, state: state, refusal: refusal, role: rights?.role,
            roleWithoutScope: try drive.rightsWithoutScope(of: self.subject, to: found.items)?.role,
            sources: try self.sources(on: items, in: drive), items: items.map(\.number))
    }

    private func check(_ found: FoundPath, in drive: DriveView, _ view: CatalogView) throws {
        switch self.action {
        case .read: _ = try drive.require(self.path, for: self.subject)
        case .share: _ = try drive.require(self.path, for: self.subject, as: .manager)
        case .write:
            try drive.require(.editor, of: self.subject, on: found.items)
            if found.item == nil { try found.requireCreatable(createsParents: true) }
        case .upload:
            let query = UploadPreflightQuery(
                for: 0, at: self.path, in: self.drive, by: self.subject)
            if let refusal = try query.answer(in: drive, from: view).refusal { throw refusal }
        case .delete:
            guard let item = found.item else { throw DriveRefusal.noSuchItem }
            try drive.requireRemovable(item, from: found.folders, by: self.subject)
        }
        guard found.isPresent, !found.items.isEmpty else { throw DriveRefusal.noSuchItem }
    }

    private func sources(on items: ArraySlice<Item>, in drive: DriveView) throws -> [RoleSource] {
        var sources: [RoleSource] = []
        if let owner = try drive.owner(), let name = UserName(owner.text),
            let role = self.subject.role(inDriveOf: owner)
        {
            sources.append(RoleSource(role: role, holder: name, share: nil))
        }
        for item in items {
            for recipient in self.subject.recipients {
                guard let grant = try drive.grant(on: item.number, to: recipient) else { continue }
                let share = RoleSource.Share(
                    name: item.number == .root ? nil : item.name, grantedBy: grant.grantedBy)
                sources.append(RoleSource(role: grant.role, holder: recipient, share: share))
            }
        }
        return Array(sources.sorted { $0.role > $1.role }.prefix(ItemAccessReport.maxSources))
    }
}

/// One way in which a user has a role on an item.
@Wire public struct RoleSource: WireMessage, Equatable {
    public let role: DriveRole
    /// The user, or a team of theirs.
    public let holder: UserName
    /// The grant, or `nil` if the holder owns the drive.
    public let share: Share?

    @Wire public struct Share: WireMessage, Equatable {
        /// The shared item's name, or `nil` for a whole drive.
        public let name: ItemName?
        public let grantedBy: UserName
    }

    /// Returns a sentence about the user whose role it is.
    public func description(for user: UserName) -> String {
        let start = "\(user) has the \(self.role) role"
        guard let share else {
            return self.holder == user
                ? "\(user) owns the drive"
                : "\(start) in the team \(self.holder), which owns the drive"
        }
        let item = share.name.map { "'\($0)'" } ?? "the whole drive"
        let team = self.holder == user ? "" : " with the team \(self.holder)"
        return "\(start) through \(share.grantedBy)'s share of \(item)\(team)"
    }
}

/// The result of an `ItemAccessQuery`. The roles of a missing item are those on the part of its
/// path that exists.
@Wire public struct ItemAccessReport: WireMessage, Equatable, CustomStringConvertible {
    static let maxSources = 32
    static let maxItems = CatalogLimits.itemDepth + 1

    /// Raw values never change.
    public enum State: UInt8, CaseIterable, WireMessage {
        case present = 1
        case missing = 2
        case inTrash = 3
        /// It went to the trash before the user got their role, so they can't see it there.
        case deletedBeforeAccess = 4
    }

    public let user: UserName
    public let state: State
    /// What the request would get, or `nil` if it is allowed.
    public let refusal: DriveRefusal?
    /// The effective role, within the scope of the session or link.
    public let role: DriveRole?
    public let roleWithoutScope: DriveRole?
    /// Where `roleWithoutScope` comes from, strongest first.
    @Limit(Self.maxSources) public let sources: [RoleSource]
    /// The existing items on the path, from the top down.
    @Limit(Self.maxItems) public let items: [ItemNumber]

    /// Whether the item exists, although a lookup by the user says that it doesn't.
    public var isHidden: Bool {
        switch self.state {
        case .missing: false
        case .deletedBeforeAccess: true
        case .present, .inTrash: self.role ?? .uploader < .viewer
        }
    }

    /// One line with the item's state, unless it is present, and the user's role and its source.
    public var description: String {
        var text = self.sources.first?.description(for: self.user)
        if self.role != self.roleWithoutScope {
            let limit = self.role.map { "allows only the \($0) role" } ?? "doesn't cover it"
            text = text.map { "\($0), but the credential's scope \(limit)" }
        }
        let role = text ?? "no share or team gives \(self.user) a role on it"
        return switch self.state {
        case .present: role
        case .missing: "the item doesn't exist; \(role)"
        case .inTrash: "the item is in the trash; \(role)"
        case .deletedBeforeAccess: "the item was deleted before \(self.user) got access; \(role)"
        }
    }
}
