import Primitives
import Wire

/// What an audited action changed, beyond the name of its item or account.
@Wire public struct AuditDetails: WireMessage, Equatable, ExpressibleByDictionaryLiteral {
    /// Raw values are stored and never change. The files API exposes the case names.
    public enum Key: UInt8, CaseIterable, Comparable, WireMessage {
        /// The user or team that gained or lost a grant, or whose lock was broken.
        case user = 1
        /// The new role of a grant, link or team member, or `none`.
        case role = 2
        case previousRole = 3
        case previousName = 4
        /// The names of the folders between which an item was moved.
        case previousFolder = 5
        case folder = 6
        /// The name of the file that a move has overwritten.
        case replaced = 7
        /// What changed in a file, if not its content: `metadata` or `properties`. Or the names
        /// of the changed settings.
        case changed = 8
        /// A link's label.
        case label = 9
        /// When a link or grant expires, in milliseconds since 1970, or `none`.
        case expires = 10
        /// A link's password: `set` or `none`.
        case password = 11
        /// A link's download limit, or `none`.
        case maxDownloads = 12
        /// Two-factor authentication: `on` or `off`.
        case twoFactor = 13
        /// A quota in bytes, or `none`.
        case quota = 14
        /// Why a sign-in failed, or why released content was blocked.
        case reason = 15
        /// The number of earlier events that the entry has replaced in a full log.
        case omitted = 16
        /// See `FileDetails.sender`.
        case sender = 30
        /// The seconds for which a link allows public caching, or `none`.
        case publicCache = 31
        /// The limits of an access key, such as `read access to photos/2026/*`.
        case scope = 32

        public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    }

    private static let valueLimitBytes = 1_024

    @Limit(Key.allCases.count, Self.valueLimitBytes) private var values: [Key: String] = [:]

    /// Creates details from the pairs that have a value.
    public init(dictionaryLiteral pairs: (Key, String?)...) {
        for (key, value) in pairs { self[key] = value }
    }

    public subscript(key: Key) -> String? {
        get { self.values[key] }
        set { self.values[key] = newValue?.prefix(bytes: Self.valueLimitBytes) }
    }

    public var isEmpty: Bool { self.values.isEmpty }

    /// The details in the order of their keys.
    public var pairs: [(key: Key, value: String)] {
        self.values.sorted { $0.key < $1.key }
    }

    /// Returns the value for a setting that may be absent.
    public static func text(_ setting: (some Any)?) -> String { setting.map { "\($0)" } ?? "none" }
}
