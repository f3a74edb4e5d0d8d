import OrderedStorage
import Primitives
import Wire

/// Changes the settings of a shared link. Its URL stays the same.
package struct ChangeDriveLink: DriveCommand {
    package static let rules = CommandRules(tag: 84, scope: .dataGroups, proposer: .edge)

    package let token: TokenHash
    package let drive: BucketName
    /// The acting user, who must be a manager of the item.
    package let subject: Subject
    package let changes: LinkChanges

    package init(
        _ token: TokenHash, in drive: BucketName, by subject: some SubjectConvertible,
        _ changes: LinkChanges
    ) {
        self.token = token
        self.drive = drive
        self.subject = subject.subject
        self.changes = changes
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let key = CatalogKeys.driveLink(self.token, in: self.drive.slot)
        guard var link = try entry.view.row(CatalogFamilies.rows, key, as: DriveLink.self),
            link.item.drive == self.drive
        else { return .driveRefused(.noSuchItem) }
        let found = try tree.view.find(ItemPath(from: link.item.number))
        if let refusal = try tree.refusal(of: self.subject, as: .manager, on: found.items) {
            return .driveRefused(refusal)
        }
        guard let item = found.item else { return .driveRefused(.noSuchItem) }
        guard item.isFolder || self.changes.role != .uploader else {
            return .driveRefused(.wrongKind)
        }
        let before = link
        link.change(self.changes, now: entry.now)
        guard link != before else {
            return try tree.report(item, in: found.folders, for: self.subject, as: nil)
        }
        try entry.slotRows.set(DriveLinkRows.self, key, to: link.encoded)
        entry.invalidateAccess(to: self.drive)
        return try tree.report(
            item, in: found.folders, for: self.subject, as: .linkChanged,
            AuditDetails(of: link, after: before))
    }
}

/// New settings for a link. A `nil` property leaves its setting unchanged.
package struct LinkChanges: Equatable, Sendable {
    package var label: String?
    package var role: DriveRole?
    /// The new lifetime, counted from when the command is applied.
    package var lifetimeSeconds: NewSetting<UInt32>?
    package var password: NewSetting<PasswordRecord>?
    package var maxDownloads: NewSetting<UInt32>?
    package var title: String?

    package init() {}
}

/// The new value of an optional setting. `none` clears the setting.
package enum NewSetting<Value: Equatable & Sendable>: Equatable, Sendable {
    case none
    case value(Value)

    package init(_ value: Value?) { self = value.map { .value($0) } ?? .none }

    package var value: Value? {
        switch self {
        case .none: nil
        case .value(let value): value
        }
    }
}

extension DriveLink {
    fileprivate mutating func change(_ changes: LinkChanges, now: Timestamp) {
        if let label = changes.label { self.label = label }
        if let title = changes.title { self.title = title }
        if let role = changes.role { self.terms.role = role }
        if let lifetime = changes.lifetimeSeconds {
            self.expires = lifetime.value.map { now + .seconds(Int64($0)) }
        }
        if let password = changes.password { self.password = password.value }
        if let limit = changes.maxDownloads { self.terms.maxDownloads = limit.value }
        // Downloads are only tracked while there is a limit.
        if self.terms.maxDownloads == nil { self.downloads = [] }
    }
}

extension ChangeDriveLink: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.token)
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.changes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let token = try TokenHash(from: &reader)
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        self.init(token, in: drive, by: subject, try LinkChanges(from: &reader))
    }
}

extension LinkChanges: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.label) { $0.writeString($1) }
        writer.writeOptional(self.role) { $0.write($1.rawValue) }
        writer.writeOptional(self.lifetimeSeconds) { writer, lifetime in
            writer.writeOptional(lifetime.value) { $0.write($1) }
        }
        writer.writeOptional(self.password) { $0.writeOptionalMessage($1.value) }
        writer.writeOptional(self.maxDownloads) { writer, limit in
            writer.writeOptional(limit.value) { $0.write($1) }
        }
        if let title { writer.writeString(title) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        func number(_ reader: inout ByteReader) throws(FormatError) -> NewSetting<UInt32> {
            NewSetting(
                try reader.readOptional { (reader) throws(FormatError) in
                    try reader.read(UInt32.self)
                })
        }
        self.label = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readString(field: "label", limit: CatalogLimits.userLabelBytes)
        }
        self.role = try reader.readOptional { (reader) throws(FormatError) in
            try DriveRole(from: &reader)
        }
        self.lifetimeSeconds = try reader.readOptional(number)
        self.password = try reader.readOptional { (reader) throws(FormatError) in
            NewSetting(try reader.readOptionalMessage(PasswordRecord.self))
        }
        self.maxDownloads = try reader.readOptional(number)
        if reader.remaining > 0 { self.title = try reader.readLinkTitle() }
    }
}
