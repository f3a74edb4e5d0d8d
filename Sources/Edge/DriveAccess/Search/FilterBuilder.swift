import Catalog
import Formats
import IORuntime
import ObjectAccess

/// Builds the `WordFilter`s of a drive's texts.
struct FilterBuilder: Sendable {
    private let key: WordKey
    private let stems: StemCaches
    private let owner: StemCaches.Owner

    /// Creates one for the current tenant.
    ///
    /// - Parameter scope: That of the credential with which the texts were sent.
    init(for drive: OpenBucket, scope: AccessScope?, _ drives: DriveAccess) {
        (self.key, self.stems) = (WordKey(drive), drives.stems)
        self.owner = StemCaches.Owner(
            tenant: TenantContext.current.tenant, drive: drive.bucket.name, scope: scope)
    }

    /// Returns the filter of UTF-8, or no bytes if it has no words. Call it in the compute lane.
    ///
    /// - Parameter salt: It must differ from that of all other filters.
    func filter(of text: [UInt8], salt: UInt64) -> [UInt8] {
        guard !text.isEmpty else { return [] }
        let terms = self.stems.withCache(of: self.owner) { Words.terms(in: text, using: &$0) }
        return terms.isEmpty ? [] : WordFilter(tokens: self.key.tokens(of: terms), salt: salt).bytes
    }
}
