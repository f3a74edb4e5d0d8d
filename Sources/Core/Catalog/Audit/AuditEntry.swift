internal import OrderedStorage
package import Primitives
internal import Wire

/// Something that happened in a drive or to an account, and who did it. Kept for 90 days.
package struct AuditEntry: Equatable, Sendable {
    package let time: Timestamp
    package let user: UserName
    package let origin: RequestOrigin
    package let action: AuditAction
    /// Nil for what is about an account.
    package let item: ItemNumber?
    /// Of the item, as it was called then; or of the account that was changed.
    package let name: String
    /// How often, within an hour. Reads are counted together, and so are the files that one command stores in a
    /// folder: then `item` and `name` are those of the folder.
    package let count: UInt32

    package init(
        _ action: AuditAction, by user: UserName, from origin: RequestOrigin,
        at time: Timestamp,
        item: ItemNumber? = nil, name: String, count: UInt32 = 1
    ) {
        self.time = time
        self.user = user
        self.origin = origin
        self.action = action
        self.item = item
        self.name = name
        self.count = count
    }
}

/// Raw values never change.
package enum AuditAction: UInt8, CaseIterable, Sendable {
    case read = 1
    case created = 2
    case changed = 3
    case moved = 4
    case deleted = 5
    case deletedForGood = 6
    case shared = 7
    case unshared = 8
    case linkCreated = 9
    case linkDeleted = 10
    case linkChanged = 11
    case versionsDeleted = 21
    case signedIn = 32
    case passwordChanged = 33
    case userChanged = 34
    case userRemoved = 35
    case twoFactorChanged = 36
    /// An administrator reset the password of the drive's owner.
    case passwordReset = 37
    case accessKeyCreated = 38
    case accessKeyDeleted = 39
    /// A user got a role in the team that owns the drive.
    case memberAdded = 40
    case memberRemoved = 41
    /// An administrator deleted the drive's owner, and gave the drive to the named user or team.
    case driveTransferred = 42
}

/// What happened in a drive, in the order of time.
enum AuditRows: SlotRowKind {
    static let section: UInt8 = 29
    static let firstByte: CatalogKeys.Kind? = .audit
    static let leavesTraces = true

    static func end(of value: [UInt8]) throws(FormatError) -> Timestamp? {
        try AuditEntry(decoding: value).time + CatalogLimits.auditLifetime
    }
}

extension OpenEntry {
    /// Writes what the current command did, if the request says from where it came.
    ///
    /// - Parameter place: among the entries that the command writes.
    func audit(
        _ action: AuditAction, by subject: Subject, item: ItemNumber? = nil, name: String,
        in drive: BucketName, count: UInt32 = 1, place: UInt16 = 0
    ) throws(StoreError) {
        guard let origin = subject.origin else { return }
        let entry = AuditEntry(
            action, by: subject.user, from: origin, at: self.now, item: item, name: name,
            count: count)
        try self.slotRows.add(
            AuditRows.self,
            CatalogKeys.audit(at: self.now, self.version, place: place, in: drive),
            entry.encoded)
    }
}

extension AuditEntry: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.time)
        writer.write(self.user)
        writer.write(self.origin)
        writer.write(self.action.rawValue)
        writer.writeOptional(self.item) { $0.write($1.rawValue) }
        writer.writeString(self.name)
        writer.write(self.count)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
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
            count: try reader.read())
    }
}
