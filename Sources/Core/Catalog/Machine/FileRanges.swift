import OrderedStorage

/// The key ranges that lead to all current files, for readers that scan a damaged state themselves.
public enum FileRanges {
    /// The `Bucket` rows in the `rows` family, including those of drives.
    public static let buckets = Tables.buckets.all.keys

    /// Returns the `Item` rows of a folder's children, without the trash, in the `rows` family.
    public static func children(of folder: ItemNumber, in drive: BucketName) -> KeyRange {
        Tables.children(of: folder, in: drive).keys
    }

    /// Returns a bucket's `ObjectHead` rows in the `heads` family. A row's key is the start of the
    /// range followed by the object's key.
    public static func objects(in bucket: BucketName) -> KeyRange {
        Tables.heads.prefix(bucket).keys
    }
}
