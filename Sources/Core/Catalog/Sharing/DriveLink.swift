package import OrderedStorage
package import Primitives
internal import Wire

/// A link that opens an item of a drive to everybody who has it.
///
/// A request by a link counts as a request of the user who made it, for this item alone and with the link's role. So
/// the link ends with that user's right.
package struct DriveLink: Equatable, Sendable {
    /// The hash of the link's secret.
    package let token: SessionToken
    package let item: DriveItem
    package let creator: UserName
    /// What the maker knows it by.
    package internal(set) var label: String
    package let created: Timestamp
    /// Nil: never.
    package internal(set) var ends: Timestamp?
    /// Nil: none is needed.
    package internal(set) var password: PasswordRecord?
    package var terms = LinkTerms()
    /// Downloads that were counted, the latest last. Only if their number has a limit.
    package internal(set) var downloads: [CountedDownload] = []

    /// By whom a request by the link is judged.
    package var subject: Subject {
        var subject = Subject(self.creator)
        subject.scope = AccessScope(self.terms.role, on: self.item)
        return subject
    }
}

/// What a link allows. What older releases made allows reading.
package struct LinkTerms: Equatable, Sendable {
    package var role = DriveRole.viewer
    /// Nil: no limit. Otherwise at most `CatalogLimits.downloadsPerLink`.
    package var maxDownloads: UInt32?

    package init() {}
}

/// The links into drives, by the hashes of their secrets.
enum DriveLinkRows: SlotRowKind {
    static let section: UInt8 = 27
    static let firstByte: CatalogKeys.Kind? = .driveLink
    static let leavesTraces = true

    static func traces(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> SlotRowTraces {
        let link = try DriveLink(decoding: value)
        try self.check(key, is: CatalogKeys.driveLink(link.token, in: link.item.drive.slot))
        return SlotRowTraces(index: [CatalogKeys.link(link.token, to: link.item)])
    }

    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp? {
        try DriveLink(decoding: value).ends
    }
}

/// Makes a link to an item of a drive.
package struct CreateDriveLink: DriveCommand {
    package static let rules = CommandRules(
        tag: 75, scope: .dataGroups, proposer: .anyNode, grows: true)

    package let drive: BucketName
    /// Must be a manager.
    package let subject: Subject
    package let path: ItemPath
    package let token: SessionToken
    package let label: String
    /// Nil: the link has no end.
    package let lifetimeSeconds: UInt32?
    package let password: PasswordRecord?
    package var terms = LinkTerms()

    package init(
        _ token: SessionToken, to path: ItemPath, in drive: BucketName,
        by subject: some SubjectConvertible,
        label: String = "", lifetimeSeconds: UInt32? = nil, password: PasswordRecord? = nil
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.token = token
        self.label = label
        self.lifetimeSeconds = lifetimeSeconds
        self.password = password
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let found = try tree.view.find(self.path)
        if let refusal = try tree.refusal(of: self.subject, as: .manager, on: found.items) {
            return .driveRefused(refusal)
        }
        guard let item = found.item, found.isPresent else { return .driveRefused(.noSuchItem) }
        guard item.isFolder || self.terms.role != .uploader else {
            return .driveRefused(.wrongKind)
        }
        let place = DriveItem(item.number, in: self.drive)
        guard try entry.view.links(to: place).count < CatalogLimits.linksPerItem else {
            return .driveRefused(.limitReached)
        }
        // A link opens nothing that its maker couldn't open.
        var link = DriveLink(
            token: self.token, item: place, creator: self.subject.user, label: self.label,
            created: entry.now, ends: self.lifetimeSeconds.map { entry.now + .seconds(Int64($0)) },
            password: self.password)
        link.terms = self.terms
        try entry.slotRows.set(
            DriveLinkRows.self, CatalogKeys.driveLink(self.token, in: self.drive.slot),
            to: link.encoded)
        return try tree.changed(
            item, in: found.folders, for: self.subject, as: .linkCreated)
    }
}

/// Ends a link to an item of a drive.
package struct DeleteDriveLink: Command {
    package static let rules = CommandRules(
        tag: 76, scope: .dataGroups, proposer: .anyNode, mayRepeat: true)

    package let token: SessionToken
    package let drive: BucketName
    /// Who made the link, or a manager.
    package let subject: Subject

    package init(_ token: SessionToken, in drive: BucketName, by subject: some SubjectConvertible) {
        self.token = token
        self.drive = drive
        self.subject = subject.subject
    }

    package enum Outcome: UInt8, CommandOutcome {
        case linkDeleted = 60
        case noSuchLink = 61
    }

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = CatalogKeys.driveLink(self.token, in: self.drive.slot)
        guard let link = try entry.view.row(CatalogFamilies.rows, key, as: DriveLink.self),
            link.item.drive == self.drive
        else { return .noSuchLink }
        let found = try entry.view.drive(self.drive).find(ItemPath(from: link.item.number))
        guard try self.mayDelete(link, to: found.items, entry) else { return .noSuchLink }
        try entry.slotRows.set(DriveLinkRows.self, key, to: nil)
        if let item = found.item, let tree = try entry.tree(of: self.drive) {
            try entry.audit(
                .linkDeleted, by: self.subject, item: item.number, name: tree.title(of: item),
                in: self.drive)
        }
        return .linkDeleted
    }

    private func mayDelete(
        _ link: DriveLink, to items: [Item], _ entry: OpenEntry
    ) throws(StoreError) -> Bool {
        if link.creator == self.subject.user { return true }
        let drive = entry.view.drive(self.drive)
        guard let owner = try drive.owner() else { return false }
        let access = try drive.access(of: self.subject, to: items, ownedBy: owner)
        return access?.role == .manager
    }
}

extension CreateDriveLink: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.path)
        writer.write(self.token)
        writer.writeString(self.label)
        writer.writeOptional(self.lifetimeSeconds) { $0.write($1) }
        writer.writeOptionalMessage(self.password)
        if self.terms != LinkTerms() { writer.write(self.terms) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        let path = try ItemPath(from: &reader)
        self.init(
            try SessionToken(from: &reader), to: path, in: drive, by: subject,
            label: try reader.readString(field: "label", limit: CatalogLimits.userLabelBytes),
            lifetimeSeconds: try reader.readOptional { (reader) throws(FormatError) in
                try reader.read()
            },
            password: try reader.readOptionalMessage())
        if reader.remaining > 0 { self.terms = try LinkTerms(from: &reader) }
    }
}

extension LinkTerms: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.role.rawValue)
        writer.writeOptional(self.maxDownloads) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.role = try DriveRole(from: &reader)
        self.maxDownloads = try reader.readOptional { (reader) throws(FormatError) in
            try reader.read()
        }
    }
}

extension DeleteDriveLink: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.token)
        writer.write(self.drive)
        writer.write(self.subject)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let token = try SessionToken(from: &reader)
        let drive = try BucketName(from: &reader)
        self.init(token, in: drive, by: try Subject(from: &reader))
    }
}

extension DriveLink: WireMessage {
    /// Version 2 adds the terms and the downloads at the end. A link for reading without a limit is written in version 1.
    private static let versionWithTerms: UInt8 = 2
    /// Version 3 adds to each download its content and the bytes that it has left.
    private static let versionWithByteCounts: UInt8 = 3

    package func encode(into writer: inout ByteWriter) {
        let hasTerms = self.terms != LinkTerms()
        writer.write(hasTerms ? Self.versionWithByteCounts : 1)
        writer.write(self.token)
        writer.write(self.item)
        writer.write(self.creator)
        writer.writeString(self.label)
        writer.write(self.created)
        writer.writeOptional(self.ends) { $0.write($1) }
        writer.writeOptionalMessage(self.password)
        guard hasTerms else { return }
        writer.write(self.terms)
        writer.writeMessages(self.downloads)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.versionWithByteCounts)
        self.init(
            token: try SessionToken(from: &reader), item: try DriveItem(from: &reader),
            creator: try UserName(from: &reader),
            label: try reader.readString(field: "label", limit: CatalogLimits.userLabelBytes),
            created: try reader.readTimestamp(),
            ends: try reader.readOptional { (reader) throws(FormatError) in
                try reader.readTimestamp()
            },
            password: try reader.readOptionalMessage())
        guard version >= Self.versionWithTerms else { return }
        self.terms = try LinkTerms(from: &reader)
        let limit = CatalogLimits.downloadsPerLink
        if version >= Self.versionWithByteCounts {
            self.downloads = try reader.readMessages(field: "downloads", limit: limit)
        } else {
            let old: [CountedDownloadVersion2] = try reader.readMessages(
                field: "downloads", limit: limit)
            self.downloads = old.map(\.download)
        }
    }
}
