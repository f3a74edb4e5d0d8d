import Primitives
import Wire

enum UploadRows: SlotRowKind {
    static let section: UInt8 = 5
    static let firstByte: CatalogKeys.Kind? = .upload
}

enum UploadProgressRows: SlotRowKind {
    static let section: UInt8 = 6
    static let firstByte: CatalogKeys.Kind? = .uploadProgress
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        let progress = try UploadProgress(decoding: value)
        let (bucket, number) = try CatalogKeys.bucketAndNumber(ofKey: key)
        let name = UploadName(bucket: bucket, id: UploadID(rawValue: number))
        return IndexEntries(keys: [CatalogKeys.uploadAge(name, touched: progress.touched)])
    }
}

/// The listed uploads, by object key.
enum UploadListingRows: SlotRowKind {
    static let section: UInt8 = 7
    static let firstByte: CatalogKeys.Kind? = .uploadOfKey
}

enum CompletedUploadRows: SlotRowKind {
    static let section: UInt8 = 8
    static let firstByte: CatalogKeys.Kind? = .completedUpload
    static let isIndexed = true

    static func indexEntries(
        of key: [UInt8], _ value: [UInt8]
    ) throws(FormatError) -> IndexEntries {
        let completed = try CompletedUpload(decoding: value).completed
        let (bucket, number) = try CatalogKeys.bucketAndNumber(ofKey: key)
        let name = UploadName(bucket: bucket, id: UploadID(rawValue: number))
        return IndexEntries(keys: [CatalogKeys.completedUploadAge(name, completed: completed)])
    }
}
