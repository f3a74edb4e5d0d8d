import OrderedStorage
import Primitives

extension CatalogView {
    /// Answers a search, and keeps the drive's index in `loan`.
    ///
    /// - Parameter isOverdue: Whether to answer now, with whatever has been found.
    public func answer(
        _ query: SearchQuery, using loan: inout SearchCache.Loan,
        isOverdue: @escaping () -> Bool = { false }
    ) throws(StoreError) -> CatalogAnswer {
        if let refusal = try self.refusal(for: query.slot) { return refusal }
        return SearchQuery.erase(
            try query.answer(from: self.metered, using: &loan, isOverdue: isOverdue))
    }

    /// Returns the result of decoding a file's content, or `nil` if it hasn't been decoded yet.
    public func thumbnails(
        of manifest: ManifestID, in drive: BucketName
    ) throws(StoreError) -> ThumbnailRow? {
        try self.get(Tables.thumbnails[drive, manifest])
    }
}
