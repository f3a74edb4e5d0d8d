import Catalog
import Formats
import Primitives

/// The manifest of a backup: everything except the files. It contains no secrets.
///
/// The property names are the file format and must not change. Readers ignore unknown ones.
package struct SavedUsers: Codable, Equatable, Sendable {
    package static let fileName = "people.json"  // legacy name
    private static let currentVersion = 2

    private let version: Int
    /// The ID of the cluster that was backed up.
    package let cluster: String
    /// The start time of the last backup, or `nil` if that backup didn't complete.
    package var completed: String?
    package var users: [Entry] = []
    /// The teams, or `nil` in format 1.
    package var teams: [TeamEntry]?
    /// Drives that aren't named after their owner: additional team drives, and those inherited from
    /// removed users and teams.
    package var inheritedDrives: [InheritedDrive] = []

    private enum CodingKeys: String, CodingKey {
        case version, cluster, completed, teams, inheritedDrives
        case users = "people"  // legacy name
    }

    /// A saved user.
    package struct Entry: Codable, Equatable, Sendable {
        package let name: String
        package var administrator = false
        package var disabled = false
        /// Missing in older backups.
        package var mayCreateBuckets: Bool?
        package var displayName = ""
        package var email = ""
        /// The quota of the user's own drive, or `nil` if it is unlimited.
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

    /// All drives with their owners, in the order in which they are restored.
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

    /// Why the saved users can't be parsed.
    package enum Failure: Error, Equatable, Sendable, CustomStringConvertible {
        case malformed
        case newer(version: Int)

        package var description: String {
            switch self {
            case .malformed: "not a valid backup manifest"
            case .newer(let version):
                "written by a newer version of holdfast (format \(version)); restore with that "
                    + "version"
            }
        }
    }

    /// Parses the JSON form.
    ///
    /// - Throws: `Failure` if it is malformed or has a newer version.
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
            brokenInvariant("strings, booleans and integers can be encoded as JSON")
        }
    }
}
