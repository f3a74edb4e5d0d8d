import OrderedStorage
import Primitives
import Wire

/// Changes the settings of a share link. Its URL stays the same.
@Wire public struct ChangeShareLink: ItemCommand {
    public static let rules = CommandRules(tag: 84, scope: .dataGroups, proposer: .edge)

    @Label("_") public let token: TokenHash
    @Label("in") public let drive: BucketName
    /// The acting user, who must be a manager of the item or the link's creator.
    @Label("by") @Convertible public let subject: Subject
    @Label("_") public let changes: ShareLinkChanges

    public func apply(to tree: DriveTree) throws -> DriveOutcome {
        let entry = tree.entry
        let key = Tables.links[self.drive.slot, self.token.sha256]
        guard var link = try entry.view.get(key),
            link.item.drive == self.drive
        else { throw DriveRefusal.noSuchItem }
        let target = try tree.view.requireLinking(
            ItemPath(from: link.item.number), for: self.subject, trash: .included)
        guard target.controls(link) else { throw DriveRefusal.forbidden }
        guard target.item.isFolder || self.changes.role != .uploader else {
            throw DriveRefusal.wrongKind
        }
        let before = link
        link.change(self.changes, now: entry.now)
        guard link != before else { return try tree.report(target, as: nil) }
        try entry.set(key, to: link)
        if link.options.role != .uploader { try link.abortUploads(in: entry) }
        entry.invalidateAccess(to: self.drive)
        return try tree.report(
            target, as: .linkChanged,
            AuditDetails(of: link, after: before))
    }
}

/// New settings for a link. A `nil` property leaves its setting unchanged.
@Wire public struct ShareLinkChanges: WireMessage, Equatable {
    @Limit(CatalogLimits.userLabelBytes) public var label: String?
    public var role: DriveRole?
    /// The new lifetime, counted from when the command is applied.
    public var lifetimeSeconds: NewSetting<UInt32>?
    public var password: NewSetting<PasswordRecord>?
    public var maxDownloads: NewSetting<UInt32>?
    public var publicCacheSeconds: NewSetting<UInt32>?
}

/// The new value of an optional setting. `none` clears the setting.
public enum NewSetting<Value: Equatable & Sendable>: Equatable, Sendable {
    case none
    case value(Value)

    public init(_ value: Value?) { self = value.map { .value($0) } ?? .none }

    public var value: Value? {
        switch self {
        case .none: nil
        case .value(let value): value
        }
    }
}

/// A value that a `NewSetting` can encode. Unlike a `WireMessage`, it may be an integer.
public protocol EncodableSetting {
    func encode(into writer: inout ByteWriter)
    init(from reader: inout ByteReader) throws(FormatError)
}

extension PasswordRecord: EncodableSetting {}
extension Timestamp: EncodableSetting {}

extension UInt32: EncodableSetting {
    public func encode(into writer: inout ByteWriter) { writer.write(self) }
    public init(from reader: inout ByteReader) throws(FormatError) { self = try reader.read() }
}

extension NewSetting: WireMessage where Value: EncodableSetting {
    public func encode(into writer: inout ByteWriter) {
        writer.write(self.value != nil)
        self.value?.encode(into: &writer)
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        self = try reader.readBool() ? .value(Value(from: &reader)) : .none
    }
}

extension ShareLink {
    fileprivate mutating func change(_ changes: ShareLinkChanges, now: Timestamp) {
        // A private label must not become a file request's heading.
        if changes.role == .uploader, self.options.role != .uploader { self.label = "" }
        if let label = changes.label { self.label = label }
        if let role = changes.role { self.options.role = role }
        if let lifetime = changes.lifetimeSeconds {
            self.expires = lifetime.value.map { now + .seconds(Int64($0)) }
        }
        if let password = changes.password { self.password = password.value }
        if let limit = changes.maxDownloads { self.options.maxDownloads = limit.value }
        if let time = changes.publicCacheSeconds { self.options.publicCacheSeconds = time.value }
        if !self.isPublic { self.options.publicCacheSeconds = nil }
        // Downloads are only tracked while there is a limit.
        if self.options.maxDownloads == nil { self.downloads = [] }
    }
}
