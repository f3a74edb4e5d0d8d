import Primitives

/// The unit in which buckets and drives count their metadata against a quota.
///
/// An empty file takes none of a quota's bytes, but its rows take space on the metadata disks,
/// which all users share. So a quota also limits the number of rows (`ItemQuota`).
///
/// The unit is the *item*: a file, folder or object with less than 1 KiB of client-defined
/// metadata. A *weight* is a number of items. For example, a quota of 1 GiB pays for a weight of
/// 262,144, and an object with 2.5 KiB of metadata weighs 3.
enum ItemWeight {
    /// The quota that pays for one item. Files of this size reach both limits together, so only
    /// smaller ones, or those with much metadata, run out of items first.
    static let bytesPerItem: UInt64 = 4 << 10

    /// Returns 1, plus 1 for each full KiB of metadata.
    static func of(metadataBytes: Int) -> UInt64 { 1 + UInt64(metadataBytes >> 10) }

    /// Identifies one kind of a user's activity, to which weight is charged. The result is stored
    /// in rows and keys, so the hash must never change.
    ///
    /// - Parameter kind: Separates activities that must not use up each other's ration. For
    ///   changes, it is 0 for the user's own, 1 for those through a link, and 2 for those to
    ///   locks. For audit entries, it is the `AuditAction`.
    static func sender(_ user: UserName?, kind: UInt8) -> UInt64 {
        StableHash.of([kind] + Array((user?.text ?? "").utf8))
    }
}
