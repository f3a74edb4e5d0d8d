import Catalog
import Placement

/// Why a backup cannot be restored into a cluster.
package enum RestoreRefusal: Equatable, Sendable, CustomStringConvertible {
    case notEmpty
    /// The backup has this cluster version, which the cluster has not reached.
    case upgradeRequired(ClusterVersion)
    case slotsBusy
    /// The backup has a row that this release cannot decode.
    case unknownRow(String)
    /// The cluster won't add the CloudFront key with this ID.
    case signerKey(String)
    /// `code` is that of the old cluster, if the new one has none.
    case noSpace(missingBytes: UInt64, code: ErasureCode?)
    case noMetadataSpace(node: UInt32, rowBytes: UInt64)
    /// The source or the destination of a `FolderRestore` can't be used.
    case path(String, reason: String)

    package var description: String {
        switch self {
        case .notEmpty:
            "the cluster has users, buckets or files; restore into a new one, which 'holdfast "
                + "server --data DIR' creates in an empty directory, with --for-restore on if it "
                + "has initial buckets"
        case .upgradeRequired(let version):
            "the backup needs cluster version \(version); upgrade this cluster first (see "
                + "'holdfast help upgrade')"
        case .slotsBusy:
            "a slot move or a restore is in progress; run this again when it has ended"
        case .unknownRow(let reason):
            "cannot decode a row of the backup (\(reason)); restore it with the release that "
                + "created it, or a later one"
        case .signerKey(let id):
            "cannot add signing key \(id); delete the new cluster's own with 'holdfast key "
                + "revoke', and run this again"
        case .noSpace(let missingBytes, let code):
            "the running stores lack \(missingBytes / 1_000_000 + 1) MB for all chunks; "
                + (code.map { "they were coded, so run 'holdfast coding on \($0)' first, or " }
                    ?? "")
                + "start or add nodes or disks, and run this again"
        case .noMetadataSpace(let node, let rowBytes):
            "the metadata disk of node \(node) can't hold its \(rowBytes / 1_000_000 + 1) MB of "
                + "rows; enlarge it, or add meta nodes and wait until the groups have spread (see "
                + "'Large clusters' in restore.md)"
        case .path(let path, let reason): "\(path): \(reason)"
        }
    }
}
