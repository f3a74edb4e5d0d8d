import Primitives

/// Software that an edge lacks, and how many files wait for it to be previewed or indexed.
@Memberwise public struct PackageDocument: ListedDocument {
    public static let listName = "packages"
    public let name: String
    public let files: UInt64
}
