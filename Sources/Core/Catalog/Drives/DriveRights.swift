package import Primitives
internal import Wire

/// What a user may do with an item and everything below it. Raw values never change.
package enum DriveRole: UInt8, CaseIterable, Comparable, Sendable {
    /// Puts new files into the folder, and sees nothing of it.
    case uploader = 2
    /// Reads.
    case viewer = 1
    /// Reads, writes, deletes and restores.
    case editor = 3
    /// Shares and deletes for good, too.
    case manager = 4

    private var strength: UInt8 { self == .uploader ? 0 : self.rawValue }
    package static func < (a: Self, b: Self) -> Bool { a.strength < b.strength }
}

/// A role that somebody gave a user on an item.
package struct Grant: Equatable, Sendable {
    package let role: DriveRole
    package let grantedBy: UserName
    /// When the user got the role, or an earlier one that let them see the item.
    package let granted: Timestamp
    /// The change number at that time.
    package let change: VersionID

    var moment: DriveMoment { DriveMoment(time: self.granted, change: self.change) }
}

/// A time, and the latest change of a drive then.
package struct DriveMoment: Equatable, Sendable {
    package let time: Timestamp
    package let change: VersionID
}

/// What a user may do with an item, and how much of its surroundings they may see.
struct ItemAccess {
    /// The strongest one.
    private(set) var role: DriveRole
    /// Whether the user may put new files here. An uploader may, and a viewer may not.
    private(set) var mayAdd: Bool
    /// Of the drive.
    let owner: OwnerID
    /// The topmost item above it, or the item itself, that the user may see.
    private(set) var top: ItemNumber
    /// When the user first could see the item. What was deleted or replaced before stays hidden. Nil for the owner.
    private(set) var since: DriveMoment?

    /// In a drive that belongs to the user, or to a team in which the user has this role.
    init(_ role: DriveRole = .manager, inDriveOf owner: OwnerID) {
        self.init(role: role, owner: owner, top: .root, since: nil)
    }

    /// Of a user who has just given up the last role on an item.
    static func lost(on item: ItemNumber, ownedBy owner: OwnerID) -> Self {
        Self(role: .viewer, owner: owner, top: item, since: nil)
    }

    /// Of an uploader to the file that they have just sent.
    static func upload(_ item: ItemNumber, ownedBy owner: OwnerID) -> Self {
        Self(role: .uploader, owner: owner, top: item, since: nil)
    }

    private init(role: DriveRole, owner: OwnerID, top: ItemNumber, since: DriveMoment?) {
        self.role = role
        self.mayAdd = role.mayAdd
        self.owner = owner
        self.top = top
        self.since = since
    }

    init(_ grant: Grant, on item: ItemNumber, ownedBy owner: OwnerID) {
        self.init(role: grant.role, owner: owner, top: item, since: grant.moment)
    }

    /// Adds a grant on an item further down. The strongest role counts.
    mutating func add(_ grant: Grant, on item: ItemNumber) {
        // An uploader sees nothing, so that role opens no history and no folder above.
        if grant.role >= .viewer {
            if self.role == .uploader {
                (self.top, self.since) = (item, grant.moment)
            } else if let since, grant.change < since.change {
                self.since = grant.moment
            }
        }
        self.role = max(self.role, grant.role)
        self.mayAdd = self.mayAdd || grant.role.mayAdd
    }

    /// The next item further down was moved here, where the user sees it.
    mutating func narrow(to moved: DriveMoment) {
        if let since, moved.change > since.change { self.since = moved }
    }

    /// Leaves what a session or a link allows; nil: nothing.
    ///
    /// - Parameter items: see `DriveView.access`.
    func within(_ scope: AccessScope, _ items: [Item], in drive: BucketName) -> Self? {
        var access = self
        access.role = min(self.role, scope.role)
        access.mayAdd = self.mayAdd && scope.role.mayAdd
        if let item = scope.item {
            guard item.drive == drive,
                let place = items.firstIndex(where: { $0.number == item.number })
            else { return nil }
            if items[..<place].contains(where: { $0.number == self.top }) {
                access.top = item.number
            }
        }
        return access.role >= .viewer || access.mayAdd ? access : nil
    }

    /// Whether the user may see what was deleted or replaced at this time.
    func reaches(back time: Timestamp) -> Bool { self.since.map { $0.time <= time } ?? true }
}

extension DriveRole {
    fileprivate var mayAdd: Bool { self == .uploader || self >= .editor }

    init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let role = Self(rawValue: try reader.read()) else {
            throw .invalid(field: "role", offset: at)
        }
        self = role
    }
}

extension DriveMoment: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.time)
        writer.write(self.change.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            time: try reader.readTimestamp(), change: VersionID(rawValue: try reader.read()))
    }
}

extension Grant: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.role.rawValue)
        writer.write(self.grantedBy)
        writer.write(self.granted)
        writer.write(self.change.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.init(
            role: try DriveRole(from: &reader), grantedBy: try UserName(from: &reader),
            granted: try reader.readTimestamp(), change: VersionID(rawValue: try reader.read()))
    }
}
