import Primitives
import SimulatedRuntime
import TestSupport
import Testing

/// Planted bugs, which show that `RevocationMatrix` can fail.
@Suite(.ci) struct ForgottenLookupTests {
    /// For each cached lookup, a revocation that reaches a credential's lease only through it. So
    /// the matrix fails if any one of them isn't recorded, even if all others are.
    private static let cachedLookups: [Revocation: RevocationProbe.Credential] = [
        .endSessions: .signedURL,  // The session.
        .deleteAccessKeys: .presignedV4,  // The access key.
        .removeURLKey: .unboundURL,  // The cluster's keys.
        .removeSigner: .cloudFrontURL,  // The owners' keys.
        .revokeOneURL: .bucketURL,  // The bucket's revoked URLs.
        .removePolicy: .publicPolicy,  // The bucket.
        .disableUser: .publicACL,  // The bucket's owner.
        .forbidLinks: .shareLink,  // The rules for links.
    ]

    /// Edges don't cache items, so that lookup's bug is in its invalidation.
    @Test(arguments: [PlantedBug.forgetCachedLookup, .keepChangedFile])
    func `the matrix catches a lease that misses any one lookup`(bug: PlantedBug) throws {
        let cells = bug == .keepChangedFile ? [.moveFile: .linkURL] : Self.cachedLookups
        try SimulatedHooks(seed: 1, bug: bug).whileInstalled {
            try RevocationMatrix.run(Revocation.allCases.filter { cells[$0] != nil }) { matrix in
                let probes = matrix.account.probes.filter {
                    $0.isFile && $0.credential == cells[matrix.revocation]
                }
                let wrong = try await matrix.wrongCells(of: probes)
                expectTrue(
                    wrong.contains { $0.hasPrefix("lease hit is served") },
                    "\(matrix.revocation): \(wrong)")
            }
        }
    }
}
