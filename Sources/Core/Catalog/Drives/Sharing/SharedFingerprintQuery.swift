import OrderedStorage
import Primitives
import Wire

/// Lists the files with a fingerprint that are shared with a user or team, newest first.
///
/// Anybody can share a file, so a lookup can't afford to ask the drives of all unaccepted shares.
/// This index names the few that are worth asking. It lags behind them, and has fingerprints that
/// were only declared, so the caller must check each file in its drive.
@Wire public struct SharedFingerprintQuery: Query {
    public static let rules = QueryRules(tag: 170, mayAnswerFromMemory: false)

    @Label("_") @Limit(32...32) public let sha256: [UInt8]
    @Label("with") public let user: UserName

    public var slot: Slot? { self.user.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundShares> {
        let rows = view.scan(Tables.sharesByFingerprint.prefix(self.user.drive, self.sha256))
        var found = FoundShares()
        for _ in 0..<FingerprintMatches.maxListed {
            guard let (_, drive, item) = try rows.next()?.fields().2 else { break }
            let share = try view.get(Tables.shares[self.user.drive, drive, item])
            if let share { found.shares.append(share.resolved(for: self.user)) }
        }
        return .found(found)
    }
}
