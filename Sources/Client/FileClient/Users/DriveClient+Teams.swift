import Formats
import HTTPSyntax

/// Users who share drives.
package struct Team: Equatable, Sendable {
    package struct Member: Equatable, Sendable {
        package let user: String
        package let role: String
    }

    package let name: String
    /// As the edge wrote it.
    package let created: String
    package let members: [Member]

    init?(_ value: JSONValue) {
        guard let name = value["name"]?.text, case .array(let members)? = value["members"] else {
            return nil
        }
        self.name = name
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
    /// All teams for an administrator; for other users those that they belong to.
    package func teams() async throws(FileClientError) -> [Team] {
        let subject = "the list of teams"
        let answer = try await self.ask(.get, ["teams"], about: subject)
        return try Self.list("teams", in: answer, about: subject, Team.init)
    }

    package func team(_ name: String) async throws(FileClientError) -> Team {
        let subject = "the team \(name)"
        let answer = try await self.ask(.get, ["teams", name], about: subject)
        guard let team = JSONValue(answer.body).flatMap(Team.init) else {
            throw .malformedAnswer(subject: subject)
        }
        return team
    }

    /// Creates a team and a drive of the same name.
    ///
    /// - Parameter quotaBytes: of the drive; nil: no limit.
    package func createTeam(
        _ name: String, quotaBytes: UInt64?
    ) async throws(FileClientError) {
        _ = try await self.ask(
            .post, ["teams"], Self.document(name, quotaBytes), about: "the team \(name)")
    }

    /// Gives a team another drive.
    package func createDrive(
        _ name: String, ofTeam team: String, quotaBytes: UInt64?
    ) async throws(FileClientError) {
        _ = try await self.ask(
            .post, ["teams", team, "drives"], Self.document(name, quotaBytes),
            about: "the drive \(name)")
    }

    private static func document(_ name: String, _ quotaBytes: UInt64?) -> JSONValue {
        var members = [JSONValue.Member("name", .text(name))]
        if let quotaBytes { members.append(.init("quota_bytes", .text("\(quotaBytes)"))) }
        return .object(members)
    }

    /// Gives a user a role in a team, in place of the one that they had.
    package func setRole(
        _ role: ShareRole, of user: String, inTeam team: String
    ) async throws(FileClientError) {
        _ = try await self.ask(
            .put, ["teams", team, "members", user], ["role": .text(role.rawValue)],
            about: "\(user) in the team \(team)")
    }

    package func removeMember(
        _ user: String, ofTeam team: String
    ) async throws(FileClientError) {
        _ = try await self.ask(
            .delete, ["teams", team, "members", user], about: "\(user) in the team \(team)")
    }

    /// Removes a team for good.
    ///
    /// - Parameter heir: who gets its drives; nil: they are deleted.
    package func removeTeam(_ name: String, heir: String?) async throws(FileClientError) {
        _ = try await self.ask(
            .delete, ["teams", name], query: [("heir", heir ?? "nobody")],
            about: "the team \(name)")
    }
}
