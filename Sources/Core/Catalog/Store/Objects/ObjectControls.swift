import Primitives
import Wire

/// What can be changed about an object version after it was written: its tags, ACL and lock.
@Wire public struct ObjectControls: WireMessage, Equatable {
    /// Amazon S3, "Categorizing your storage using tags".
    public static let maxTags = 10

    @Limit(Self.maxTags) public var tags: [ObjectTag] = []
    /// Whether the version has the ACL `public-read`.
    public var isPublic: Bool = false
    public var retention: ObjectRetention?
    /// It is `nil` if a legal hold was never set.
    public var hasLegalHold: Bool?

    public var isEmpty: Bool { self == ObjectControls() }

    /// The size of the tags, each key and value with its length.
    public var tagBytes: Int {
        self.tags.reduce(0) { $0 + $1.key.utf8.count + $1.value.utf8.count + 8 }
    }

    /// Returns why a new version in a bucket can't have these controls, if it can't.
    public func refusal(by settings: BucketSettings) -> BucketRefusal? {
        if settings.objectLock == nil, self.retention != nil || self.hasLegalHold == true {
            return .lockNotEnabled
        }
        return self.isPublic ? settings.publicACLRefusal : nil
    }

    func tag(_ key: String) -> String? {
        self.tags.first { $0.key.utf8.elementsEqual(key.utf8) }?.value
    }

    func isLocked(by clock: GroupClock, bypassesGovernance: Bool = false) -> Bool {
        self.hasLegalHold == true || self.retention?.binds(by: clock, bypassesGovernance) == true
    }
}

/// A tag of an object version or a bucket.
@Wire public struct ObjectTag: WireMessage, Equatable {
    public static let keyCharacters = 1...128
    public static let valueCharacters = 0...256

    @Label("_") @Limit(4 * Self.keyCharacters.upperBound) public let key: String
    @Label("_") @Limit(4 * Self.valueCharacters.upperBound) public let value: String

    public static func == (a: Self, b: Self) -> Bool {
        a.key.utf8.elementsEqual(b.key.utf8) && a.value.utf8.elementsEqual(b.value.utf8)
    }
}

/// The period in which a version can't be deleted (Amazon S3, "Locking objects with Object Lock").
@Wire public struct ObjectRetention: WireMessage, Equatable {
    /// Raw values never change.
    public enum Mode: UInt8, CaseIterable, WireMessage {
        /// Those who may `s3:BypassGovernanceRetention` can shorten the period.
        case governance = 1
        case compliance = 2

        public var name: String { self == .governance ? "GOVERNANCE" : "COMPLIANCE" }
    }

    @Label("_") public let mode: Mode
    /// When the period began. It ends once its length has also passed on the age clock.
    public internal(set) var since: Timestamp
    public internal(set) var until: Timestamp

    /// A client's clock may be off by as much as its signature allows.
    public static let clockAllowance: Duration = .seconds(900)

    var period: Duration { self.until - self.since }
    var lifespan: Lifespan { Lifespan(start: self.since, end: self.until) }

    /// Returns whether `new` has the same mode, and lasts at least as long.
    func isKept(by new: ObjectRetention?) -> Bool {
        guard let new else { return false }
        return new.mode == self.mode && new.until >= self.until
    }

    func binds(by clock: GroupClock, _ bypassesGovernance: Bool = false) -> Bool {
        !clock.hasEnded(self.lifespan) && !(bypassesGovernance && self.mode == .governance)
    }
}

/// The setting of a bucket whose versions can be locked.
@Wire public struct ObjectLockConfiguration: WireMessage, Equatable {
    @Wire public struct DefaultRetention: WireMessage, Equatable {
        public let mode: ObjectRetention.Mode
        public let count: UInt16
        /// Whether `count` is in years of 365 days, rather than in days.
        public let isInYears: Bool

        public var period: Duration { .days(self.count) * (self.isInYears ? 365 : 1) }
    }

    /// The retention of new versions that have none of their own.
    public var defaultRetention: DefaultRetention?
}
