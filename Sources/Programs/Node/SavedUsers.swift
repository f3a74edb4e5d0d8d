import Catalog
import Formats
import Primitives

/// `users.json` in a backup: everything that is saved besides the files. Has no secrets.
///
/// The names of members never change, and a reader ignores those that it doesn't know.
package struct SavedUsers: Codable, Equatable, Sendable {
    package static let fileName = "users.json"
    private static let currentVersion = 2

    private let version: Int
    /// The cluster that was saved.
    package let cluster: String
    /// When the last run began that has saved everything; nil while there was none since a change of this file.
    package var completed: String?
    package var users: [Entry] = []
    /// Nil in a backup of format 1.
    package var teams: [TeamEntry]?
    /// Drives that don't have their owner's name: a team's further drives, and those of removed users and teams.
    package var inheritedDrives: [InheritedDrive] = []

    package struct Entry: Codable, Equatable, Sendable {
        package let name: String
        package var administrator = false
        package var disabled = false
        /// Missing in older backups.
        package var mayCreateBuckets: Bool?
        package var displayName = ""
        package var email = ""
        /// Of the user's own drive; nil: none.
        package var quotaBytes: UInt64?

        package init(_ user: User) {
            self.name = user.name.text
            self.administrator = user.isAdministrator
            self.disabled = user.isDisabled
            self.mayCreateBuckets = user.mayCreateBuckets ? true : nil
            self.displayName = user.displayName
            self.email = user.email
        }
    }

    package struct TeamEntry: Codable, Equatable, Sendable {
        package let name: String
        package let members: [Member]
        package let quotaBytes: UInt64?
    }

    package struct Member: Codable, Equatable, Sendable {
        package let name: String
        /// The raw value of a `DriveRole`.
        package let role: UInt8
    }

    package struct InheritedDrive: Codable, Equatable, Sendable {
        package let name: String
        package let owner: String
        package let quotaBytes: UInt64?
    }

    private var owners: [String] { self.users.map(\.name) + (self.teams ?? []).map(\.name) }

    /// The names of all drives with their owners, in the order in which they are restored.
    package var drives: [(name: UserName, owner: UserName)] {
        let own = self.owners.map { ($0, $0) }
        return (own + self.inheritedDrives.map { ($0.name, $0.owner) }).compactMap { name, owner in
            guard let name = UserName(name), let owner = UserName(owner) else { return nil }
            return (name, owner)
        }
    }

    package init(of cluster: ClusterID) {
        self.version = Self.currentVersion
        self.cluster = cluster.description
    }

    /// Why a file can't be read.
    package enum Failure: Error, Equatable, Sendable, CustomStringConvertible {
        case malformed
        case newer(version: Int)

        package var description: String {
            switch self {
            case .malformed: "it is not the users.json of a backup, or was damaged"
            case .newer(let version):
                "a newer release of holdfast wrote it (format \(version)); restore with that release"
            }
        }
    }

    package init(_ bytes: [UInt8]) throws(Failure) {
        guard let value = JSONValue(bytes), let version = value["version"]?.integer(as: Int.self)
        else { throw .malformed }
        guard version <= Self.currentVersion else { throw .newer(version: version) }
        guard let saved = value.decode(as: Self.self),
            saved.drives.count == saved.owners.count + saved.inheritedDrives.count
        else { throw .malformed }
        self = saved
    }

    package var bytes: [UInt8] {
        do { return try JSONValue(encoding: self).line } catch {
            brokenInvariant("texts, flags and whole numbers can be written as JSON")
        }
    }
}
