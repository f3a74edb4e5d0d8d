import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// Releases the locks and unfinished uploads of users who have lost their access.
///
/// Most end with the revocation itself. This finds the others: the drive's group was unreachable,
/// the account was suspended, or an upload's folder was moved out of a share.
struct ClaimReview: LeaderDuty {
    static let name = "claim review"
    private static let pausePerHolder: Duration = .milliseconds(50)
    private static let timeout: Duration = .seconds(2)

    private let lead: LeaderContext
    private var last: HeldClaims?

    init(_ lead: LeaderContext) { self.lead = lead }

    func defaultPause() -> Duration { .seconds(10) }

    mutating func step() async throws(StoreError) -> Duration? {
        let last = self.last
        let next = try await self.lead.read { (view) throws(StoreError) in
            try HeldClaims.next(after: last, in: view)
        }
        self.last = next ?? nil
        guard let claims = self.last else { return nil }
        do { try await self.review(claims) } catch {
            // An account that can't be read keeps its claims until the next pass.
        }
        return Self.pausePerHolder
    }

    private func review(_ claims: HeldClaims) async throws {
        let deadline = self.lead.now + Self.timeout
        guard !claims.isEmpty,
            let user = try await self.lead.cluster.query(
                UserQuery(claims.holder), deadline: deadline
            ).found
        else { return }
        let releases = try await self.lead.read { (view) throws(StoreError) in
            try claims.releases(given: user, in: view)
        }
        for command in releases ?? [] {
            guard await self.lead.propose([command]) != nil else { return }
        }
    }
}
