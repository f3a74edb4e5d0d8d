import OrderedStorage
import Primitives
import Wire

/// Returns a bucket setting, or `.absent` if it isn't set.
package struct BucketSettingQuery: Query {
    package static let rules = QueryRules(tag: 115, answerTag: 115, mayAnswerFromMemory: true)

    package let bucket: BucketName
    package let setting: BucketSetting

    package init(_ setting: BucketSetting, of bucket: BucketName) {
        self.bucket = bucket
        self.setting = setting
    }

    package var slot: Slot? { self.bucket.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[UInt8]> {
        if let value = try view.setting(self.setting, of: self.bucket) { return .found(value) }
        return try view.hasBucket(self.bucket) ? .absent : .noSuchBucket
    }

    package static func write(_ answer: [UInt8], into writer: inout ByteWriter) {
        writer.writeBytes(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [UInt8] { try reader.readBucketSetting() }
}

extension BucketSettingQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.setting.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let bucket = try BucketName(from: &reader)
        self.init(try BucketSetting(from: &reader), of: bucket)
    }
}
