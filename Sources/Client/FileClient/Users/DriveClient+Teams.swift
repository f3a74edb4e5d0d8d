import Formats
import HTTPSyntax

/// A team and its members.
package struct TeamDetails: Equatable, Sendable {
    package struct Member: Equatable, Sendable {
        package let user: String
        package let role: String
    }

    package let name: String
    package let displayName: String
    /// The creation time, as formatted by the edge.
    package let created: String
    package let members: [Member]

    init?(_ value: JSONValue) {
        guard let name = value["name"]?.text, case .array(let members)? = value["members"] else {
            return nil
        }
        self.name = name
        self.displayName = value["display_name"]?.text ?? name
        self.created = value["created_at"]?.text ?? ""
        self.members = members.compactMap { member in
            guard let user = member["username"]?.text, let role = member["role"]?.text else {
                return nil
            }
            return Member(user: user, role: role)
        }
        guard self.members.count == members.count else { return nil }
    }
}

extension DriveClient {
    /// Returns the user's teams, or all teams for an administrator.
    package func teams() async throws(FileClientError) -> [TeamDetails] {
        let subject = "list of teams"
        let response = try await self.send(.get, ["teams"], about: subject)
        return try Self.list("teams", in: response, about: subject, TeamDetails.init)
    }

    package func team(_ name: String) async throws(FileClientError) -> TeamDetails {
        let subject = "team \(name)"
        let response = try await self.send(.get, ["teams", name], about: subject)
        guard let team = JSONValue(response.body).flatMap(TeamDetails.init) else {
            throw .malformedResponse(subject: subject)
        }
        return team
    }

    /// Creates a team and a drive of the same name.
    ///
    /// - Parameter quotaBytes: The drive's quota, or `nil` if it is unlimited.
    package func createTeam(
        _ name: String, quotaBytes: UInt64?
    ) async throws(FileClientError) {
        _ = try await self.send(
            .post, ["teams"], Self.document(name, quotaBytes), about: "team \(name)")
    }

    /// Sets a team's display name.
    package func renameTeam(_ name: String, to displayName: String) async throws(FileClientError) {
        _ = try await self.send(
            .patch, ["teams", name], ["display_name": .text(displayName)], about: "team \(name)")
    }

    /// Creates an additional drive for a team.
    package func createDrive(
        _ name: String, ofTeam team: String, quotaBytes: UInt64?
    ) async throws(FileClientError) {
        _ = try await self.send(
            .post, ["teams", team, "drives"], Self.document(name, quotaBytes),
            about: "drive \(name)")
    }

    private static func document(_ name: String, _ quotaBytes: UInt64?) -> JSONValue {
        var members = [JSONValue.Member("name", .text(name))]
        if let quotaBytes { members.append(.init("quota_bytes", .text("\(quotaBytes)"))) }
        return .object(members)
    }

    /// Adds a user to a team, or changes their role.
    package func setRole(
        _ role: ShareRole, of user: String, inTeam team: String
    ) async throws(FileClientError) {
        _ = try await self.send(
            .put, ["teams", team, "members", user], ["role": .text(role.rawValue)],
            about: "\(user) in the team \(team)")
    }

    package func removeMember(
        _ user: String, ofTeam team: String
    ) async throws(FileClientError) {
        _ = try await self.send(
            .delete, ["teams", team, "members", user], about: "\(user) in the team \(team)")
    }

    /// Permanently deletes a team.
    ///
    /// - Parameter heir: The new owner of its drives, or `nil` to delete them.
    package func removeTeam(_ name: String, heir: String?) async throws(FileClientError) {
        _ = try await self.send(
            .delete, ["teams", name], query: [("heir", heir ?? "nobody")],
            about: "team \(name)")
    }
}
