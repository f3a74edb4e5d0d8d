import OrderedStorage
import Primitives

extension KeyReader {
    /// Reads slot ‖ bucket.
    mutating func readBucketPrefix() throws(FormatError) -> BucketName {
        let slot = Slot(rawValue: try self.read())
        let text = try self.readEscaped(field: "bucket name")
        guard let bucket = BucketName(String(decoding: text, as: UTF8.self)), bucket.slot == slot
        else { throw .invalid(field: "bucket name", offset: 0) }
        return bucket
    }
}

extension KeyWriter {
    /// Writes slot ‖ bucket.
    mutating func write(bucketPrefix bucket: BucketName) {
        self.write(bucket.slot.rawValue)
        self.writeEscaped(bucket.text.utf8)
    }
}
