import Primitives
import Wire

/// The name of a user or team: a `BucketName` of at most 40 characters. It never changes, and is
/// also the name of their first drive.
public struct UserName: Hashable, Comparable, ValidatedText, CustomStringConvertible {
    /// The first drive. Its slot holds all rows of the user or team.
    public let drive: BucketName

    /// The valid names in short, for error messages.
    public static let rule = "3 to 40 characters from a-z, 0-9, . and -"

    /// Returns `nil` if the name is invalid. In a URL, it must not resemble a host's address or one
    /// of Nextcloud's endpoints.
    public init?(_ text: String) {
        guard CatalogLimits.userNameBytes.contains(text.utf8.count), let drive = BucketName(text),
            !drive.isAddress, !text.hasByteSuffix(".php")
        else { return nil }
        self.drive = drive
    }

    /// Reads a name that a user has typed, in any case.
    public init?(typed text: String) { self.init(text.lowercased()) }

    public var text: String { self.drive.text }
    public var slot: Slot { self.drive.slot }
    /// The user as the owner of buckets and access keys.
    public var owner: OwnerID { OwnerID(of: self) }

    /// Names that collide with URL path prefixes or would confuse clients. For example, a folder
    /// shared by a user called `team` would look like a team drive.
    public static let reserved: Set<String> = [
        "api", "apps", "assets", "dav", "drives", "files", "guest",
        "holdfast", "index-php", "login", "logout", "metrics", "nobody", "ocs", "public",
        "remote-php", "root", "shared", "static", "status-php", "system", "team", "teams", "trash",
        "users", "webdav", "well-known", "www",
    ]

    /// The user with which a new cluster begins.
    public static let firstAdministrator: UserName = {
        guard let name = UserName("admin") else { brokenInvariant("admin is a valid user name") }
        return name
    }()

    /// Who the audit log names for changes that no user has made. The name is reserved.
    public static let system: UserName = {
        guard let name = UserName("system") else { brokenInvariant("system is a valid user name") }
        return name
    }()

    public static func < (a: Self, b: Self) -> Bool { a.text < b.text }
    public var description: String { self.text }
}
