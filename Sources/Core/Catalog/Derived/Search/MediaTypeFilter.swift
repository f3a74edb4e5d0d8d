import Primitives
import Wire

/// Narrows a search to the files that may have a media type of some families, such as `image/`.
///
/// An edge takes a file's media type from the system's table of extensions, or else from its
/// uploader. The catalog can't use that table, and `ItemType` knows fewer extensions: `a.psd` is no
/// image to it. So the edge sends the extensions, and checks the media type of each result.
@Wire public struct MediaTypeFilter: WireMessage, Equatable {
    private static let maxExtensions = 4_096

    /// A file passes if its uploader has declared a media type of one of these.
    @Limit(ItemType.allCases.count) public let families: [ItemType]
    /// It also passes if its extension, in lower case and without the dot, has such a `StableHash`.
    @Limit(Self.maxExtensions) public let extensionHashes: [UInt64]
}

extension MediaTypeFilter {
    /// Returns `nil` if there are too many extensions for a query.
    public init?(families: [ItemType], extensions: [String]) {
        guard extensions.count <= Self.maxExtensions else { return nil }
        let hashes = extensions.map { StableHash.of(FoldedName.withoutAccents($0)) }
        self.init(families: families, extensionHashes: hashes)
    }

    /// A filter that is prepared for a scan of a `SearchIndex`.
    struct Matcher {
        /// The steps of a `ScanBudget` for looking up a hash.
        private static let stepsPerLookup = 32

        private let families: [ItemType]
        private let hashes: Set<UInt64>

        init(_ filter: MediaTypeFilter) {
            (self.families, self.hashes) = (filter.families, Set(filter.extensionHashes))
        }

        /// Returns whether an entry passes, given its folded name.
        func admits(
            _ entry: SearchIndex.Entry, _ name: UnsafeBufferPointer<UInt8>,
            _ budget: inout ScanBudget
        ) -> Bool {
            if self.families.contains(entry.declaredType) { return true }
            budget.spend(Self.stepsPerLookup + 2 * name.count)
            guard let dot = name.lastIndex(of: UInt8(ascii: ".")) else { return false }
            return self.hashes.contains(StableHash.of(name[(dot + 1)...]))
        }
    }
}
