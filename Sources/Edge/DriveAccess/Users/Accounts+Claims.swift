import Catalog
import ClusterClient
import IORuntime
import Primitives

extension Accounts {
    /// Releases the locks and uploads that a user's current account and teams no longer allow.
    ///
    /// Revoking access must not depend on the groups of other drives, so errors are ignored. A
    /// claim that is missed can't be used, and its group's `ClaimReview` releases it.
    ///
    /// - Parameter teams: The teams whose drives and shares to visit, or `nil` to visit those of
    ///   the user and all their teams.
    func revokeClaims(of name: UserName, through teams: [UserName]? = nil) async {
        var brief = self
        brief.deadline = min(self.deadline, self.environment.now + Self.revocationTimeout)
        do {
            let user = try await brief.find(UserQuery(name))
            let remaining = user.flatMap { $0.isDisabled || $0.isRemoved ? nil : $0.teams }
            for principal in teams ?? [name] + (user?.teams.map(\.team) ?? []) {
                let drives = try await brief.cluster.drives(
                    reachableBy: principal, deadline: brief.deadline)
                _ = await drives.concurrentResults(limit: DriveAccess.maxCalls) { [brief] drive in
                    try await brief.cluster.revokeClaims(
                        of: name, in: drive, keeping: remaining, deadline: brief.deadline)
                }
            }
        } catch {
            // `ClaimReview` releases the remaining claims.
        }
    }

    private static let revocationTimeout: Duration = .seconds(2)
}
