import OrderedStorage
import Primitives
import Wire

/// An event in a drive or an account, and the user who caused it. Entries are kept for 90 days.
@Wire public struct AuditEntry: WireMessage, Equatable {
    @Label("_") public let action: AuditAction
    @Label("by") public let user: UserName
    @Label("from") public let origin: RequestOrigin
    @Label("at") public internal(set) var time: Timestamp
    /// The affected item, or `nil` for an account event.
    public private(set) var item: ItemNumber?
    /// The item's name at the time of the event, or the name of the affected account.
    @Limit(CatalogLimits.itemNameBytes.upperBound) public let name: String
    /// The number of events that this entry aggregates. Reads are aggregated, and so are the files
    /// that one command stores in a folder; in that case `item` and `name` identify the folder.
    public private(set) var count: UInt32 = 1
    public internal(set) var details: AuditDetails = [:]

    /// The number of earlier events that a summary stands for.
    var omitted: UInt64 { self.details[.omitted].flatMap { UInt64($0) } ?? 0 }

    /// Returns the entry as a summary that also stands for the events of the previous one.
    func replacing(_ last: AuditEntry?) -> AuditEntry {
        guard let last else { return self }
        var summary = self
        summary.details[.omitted] = "\(last.omitted &+ UInt64(last.count))"
        return summary
    }

    /// The entries of one user that a drive keeps beyond its budget: one per hour and action.
    static let maxSummariesPerUser =
        Int(CatalogLimits.auditLifetime / .seconds(3_600)) * AuditAction.allCases.count
}

/// The kind of an audit event. Raw values are stored and never change. The files API exposes the
/// case names.
public enum AuditAction: UInt8, CaseIterable, WireMessage {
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
    /// An administrator listed other users' links.
    case linksListed = 62
    case versionsDeleted = 21
    /// A manager released another user's lock.
    case lockBroken = 22
    /// An administrator released content that virus scanning had blocked.
    case released = 84
    case signedIn = 32
    case passwordChanged = 33
    case userChanged = 34
    case userRemoved = 35
    case identityLinked = 50
    case identityUnlinked = 51
    /// The user hadn't signed in at the identity provider for too long.
    case suspended = 52
    case resumed = 53
    case promotedByGroup = 54
    case demotedByGroup = 55
    case twoFactorChanged = 36
    /// An administrator reset the password of the drive's owner.
    case passwordReset = 37
    case accessKeyCreated = 38
    case accessKeyDeleted = 39
    case webhookCreated = 66
    case webhookDeleted = 67
    /// A user was given a role in the team that owns the drive.
    case memberAdded = 40
    case memberRemoved = 41
    /// An administrator deleted the drive's owner and transferred the drive to the named user or
    /// team.
    case driveTransferred = 42
    /// Somebody failed to sign in as the entry's user.
    case signInFailed = 43
    /// An administrator set the email address of the drive's owner.
    case emailChanged = 56
    /// The password was reset with a link from a mail.
    case passwordRecovered = 57
    case linkMailed = 58
    /// An administrator changed the named `ConfigSection`.
    case configChanged = 44
    /// A setting of the named bucket was changed.
    case bucketChanged = 70
    /// The lock or ACL of the named `BUCKET/KEY` was changed or bypassed.
    case objectChanged = 71
    /// An administrator deleted the named bucket's owner, and transferred or deleted the bucket.
    case bucketTransferred = 72
    case bucketDeleted = 73
}
