import OrderedStorage
import Primitives
import Wire

/// An event in a drive or an account, and the user who caused it. Entries are kept for 90 days.
package struct AuditEntry: Equatable, Sendable {
    package internal(set) var time: Timestamp
    package let user: UserName
    package let origin: RequestOrigin
    package let action: AuditAction
    /// The affected item, or `nil` for an account event.
    package let item: ItemNumber?
    /// The item's name at the time of the event, or the name of the affected account.
    package let name: String
    /// The number of events that this entry aggregates. Reads are aggregated, and so are the files
    /// that one command stores in a folder; in that case `item` and `name` identify the folder.
    package let count: UInt32
    package let details: AuditDetails

    package init(
        _ action: AuditAction, by user: UserName, from origin: RequestOrigin,
        at time: Timestamp,
        item: ItemNumber? = nil, name: String, count: UInt32 = 1, details: AuditDetails = [:]
    ) {
        self.time = time
        self.user = user
        self.origin = origin
        self.action = action
        self.item = item
        self.name = name
        self.count = count
        self.details = details
    }
}

/// The kind of an audit event. Raw values are stored and never change. The files API exposes the
/// case names.
package enum AuditAction: UInt8, CaseIterable, Sendable {
    case read = 1
    case created = 2
    case changed = 3
    case moved = 4
    case deleted = 5
    case permanentlyDeleted = 6
    case shared = 7
    case unshared = 8
    case linkCreated = 9
    case linkDeleted = 10
    case linkChanged = 11
    /// A manager was shown the URL of an existing link.
    case linkCopied = 12
    case renamed = 13
    /// An item was restored from the trash.
    case restored = 14
    case versionsDeleted = 21
    /// A manager released another user's lock.
    case lockBroken = 22
    case signedIn = 32
    case passwordChanged = 33
    case userChanged = 34
    case userRemoved = 35
    case twoFactorChanged = 36
    /// An administrator reset the password of the drive's owner.
    case passwordReset = 37
    case accessKeyCreated = 38
    case accessKeyDeleted = 39
    /// A user was given a role in the team that owns the drive.
    case memberAdded = 40
    case memberRemoved = 41
    /// An administrator deleted the drive's owner and transferred the drive to the named user or
    /// team.
    case driveTransferred = 42
    /// Somebody failed to sign in as the entry's user.
    case signInFailed = 43
}

/// The audit logs of drives, newest entry first.
enum AuditRows: SlotRowKind {
    static let section: UInt8 = 29
    static let firstByte: CatalogKeys.Kind? = .audit
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        Lifespan(from: try AuditEntry(decoding: value).time, for: CatalogLimits.auditLifetime)
    }
}

extension OpenEntry {
    /// Writes an audit entry for the current command, unless the subject has no origin.
    ///
    /// - Parameter ordinal: Distinguishes the entries that one command writes.
    func audit(
        _ action: AuditAction, by subject: Subject, item: ItemNumber? = nil, name: String,
        in drive: BucketName, count: UInt32 = 1, ordinal: UInt16 = 0, details: AuditDetails = [:]
    ) throws(StoreError) {
        guard let origin = subject.origin else { return }
        let entry = AuditEntry(
            action, by: subject.user, from: origin, at: self.now, item: item, name: name,
            count: count, details: details)
        try self.slotRows.add(
            AuditRows.self,
            CatalogKeys.audit(at: self.now, self.version, ordinal: ordinal, in: drive),
            entry.encoded)
    }
}

extension AuditEntry: WireMessage {
    /// Version 2 appends `details`, and is written only if there are any.
    private static let formatVersion: UInt8 = 2

    package func encode(into writer: inout ByteWriter) {
        writer.write(self.details.isEmpty ? 1 : Self.formatVersion)
        writer.write(self.time)
        writer.write(self.user)
        writer.write(self.origin)
        writer.write(self.action.rawValue)
        writer.writeOptional(self.item) { $0.write($1.rawValue) }
        writer.writeString(self.name)
        writer.write(self.count)
        if !self.details.isEmpty { writer.write(self.details) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let version = try reader.readVersion(upTo: Self.formatVersion)
        let time = try reader.readTimestamp()
        let user = try UserName(from: &reader)
        let origin = try RequestOrigin(from: &reader)
        let at = reader.offset
        guard let action = AuditAction(rawValue: try reader.read()) else {
            throw .invalid(field: "action", offset: at)
        }
        self.init(
            action, by: user, from: origin, at: time,
            item: try reader.readOptional { (reader) throws(FormatError) in
                ItemNumber(rawValue: try reader.read())
            },
            name: try reader.readString(
                field: "name", limit: CatalogLimits.itemNameBytes.upperBound),
            count: try reader.read(), details: version >= 2 ? try AuditDetails(from: &reader) : [:])
    }
}
