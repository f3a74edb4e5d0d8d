import Catalog
import ClusterClient
import IORuntime
import Primitives

extension Accounts {
    /// Releases the locks for which a user's current account and teams give no write access.
    ///
    /// Revoking access must not depend on the groups of other drives, so errors are ignored. A lock
    /// that is missed can't be refreshed, and a manager can break it.
    ///
    /// - Parameter teams: The teams whose drives and shares to visit, or `nil` to visit those of
    ///   the user and all their teams.
    func revokeLocks(of name: UserName, through teams: [UserName]? = nil) async {
        var brief = self
        brief.credential = .clusterOperator
        brief.deadline = min(self.deadline, self.environment.now + Self.lockRevocationTimeout)
        do {
            let user = try await brief.find(UserQuery(name))
            let remaining = user.flatMap { $0.isDisabled || $0.isRemoved ? nil : $0.teams }
            for principal in teams ?? [name] + (user?.teams.map(\.team) ?? []) {
                for drive in try await brief.drives(editableBy: principal) {
                    let revoke = RevokeLocks(of: name, in: drive, keeping: remaining)
                    _ = try await brief.submit(revoke)
                }
            }
        } catch {
            // The remaining locks expire within `CatalogLimits.lockSeconds`.
        }
    }

    private static let lockRevocationTimeout: Duration = .seconds(2)

    /// Returns the drives that a user or team owns, and those of their first page of shares.
    private func drives(editableBy principal: UserName) async throws -> [BucketName] {
        let shares = try await self.find(SharesQuery(with: principal))
        let editable = (shares?.items ?? []).filter { $0.notice.role ?? .viewer >= .editor }
        let drives =
            try await self.drives(of: principal)
            + editable.map(\.notice.item.drive)
        var known: Set<BucketName> = []
        return drives.filter { known.insert($0).inserted }
    }
}
