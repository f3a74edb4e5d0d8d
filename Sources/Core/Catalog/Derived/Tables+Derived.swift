import OrderedStorage
import Primitives

extension Tables {
    /// The thumbnails of files. Versions and copies with the same content share them, and they are
    /// deleted with the content.
    static let thumbnails = Table<Key2<InBucket, ManifestID>, ThumbnailRow>(
        0x6f, section: 35, paidBy: .each(manifests), restore: .unchanged)
    /// The converted PDFs and the texts of files, which are shared and deleted likewise.
    static let derived: Table<Key3<InBucket, ManifestID, DerivedKind>, DerivedRow> = Table(
        0xbe, section: 65, paidBy: .each(manifests, DerivedKind.allCases.count),
        restore: .unchanged,
        indexes: {
            IndexEntries(keys: $0.2 == .text ? [Self.textsByAge[$0.0, $1.stored, $0.1]] : [])
        })
    /// The texts in the order in which they were stored, since that changes no item.
    static let textsByAge: IndexTable<Key3<InBucket, VersionID, ManifestID>> = Table(
        0xbf, paidBy: .each(derived))
}
