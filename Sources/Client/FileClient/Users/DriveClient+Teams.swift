import APIDocuments
import HTTPSyntax

extension DriveClient {
    /// Returns the user's teams, or all teams for an administrator.
    package func teams() async throws(FileClientError) -> [TeamDocument] {
        try await self.pagedList(["teams"], about: "list of teams")
    }

    /// Returns a team's drives to an administrator.
    package func drives(ofTeam team: String) async throws(FileClientError) -> [DriveDocument] {
        var drives: [DriveDocument] = []
        try await self.pages(of: ["drives"], [("owner", team)], about: "drives of \(team)") {
            (page: DocumentPage<DriveDocument>) throws(FileClientError) in
            drives += page.elements
            return true
        }
        return drives
    }

    package func team(_ name: String) async throws(FileClientError) -> TeamDocument {
        try await self.get(["teams", name], about: "team \(name)")
    }

    /// Returns whether `teams` would list a team.
    package func hasTeam(_ name: String) async throws(FileClientError) -> Bool {
        do { _ = try await self.team(name) } catch {
            guard case .refused(let refusal, _) = error, refusal.code == "no-such-team" else {
                throw error
            }
            return false
        }
        return true
    }

    /// Creates a team and a drive of the same name.
    ///
    /// - Parameter quotaBytes: The drive's quota, or `nil` if it is unlimited.
    package func createTeam(
        _ name: String, quotaBytes: UInt64?
    ) async throws(FileClientError) {
        _ = try await self.send(
            .post, ["teams"], Requests.NewTeam(name: name, quotaBytes: quotaBytes),
            about: "team \(name)")
    }

    /// Sets a team's display name.
    package func renameTeam(_ name: String, to displayName: String) async throws(FileClientError) {
        _ = try await self.send(
            .patch, ["teams", name], Requests.TeamChange(displayName: displayName),
            about: "team \(name)")
    }

    /// Sets whether a team's editors may create share links.
    package func allowMemberLinks(_ isOn: Bool, inTeam team: String) async throws(FileClientError) {
        _ = try await self.send(
            .patch, ["teams", team], Requests.TeamChange(memberLinks: isOn), about: "team \(team)")
    }

    /// Creates an additional drive for a team.
    package func createDrive(
        _ name: String, ofTeam team: String, quotaBytes: UInt64?
    ) async throws(FileClientError) {
        _ = try await self.send(
            .post, ["teams", team, "drives"], Requests.NewDrive(name: name, quotaBytes: quotaBytes),
            about: "drive \(name)")
    }

    /// Adds a user to a team, or changes their role.
    package func setRole(
        _ role: ShareRole, of user: String, inTeam team: String
    ) async throws(FileClientError) {
        _ = try await self.send(
            .put, ["teams", team, "members", user], Requests.Membership(role: role.rawValue),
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
    /// - Parameter newOwner: Who receives its drives, or `nil` to delete them.
    package func removeTeam(_ name: String, newOwner: String?) async throws(FileClientError) {
        _ = try await self.send(
            .delete, ["teams", name], query: [("new_owner", newOwner ?? "nobody")],
            about: "team \(name)")
    }
}
