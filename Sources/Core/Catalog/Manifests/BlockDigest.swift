import Primitives
import Wire

/// The hashes of one block of a body that was written to a drive.
///
/// A body is divided into blocks of `CatalogLimits.blockBytes` from its start, and its chunks end
/// where its blocks do. They are the blocks of the file only if the body starts at a multiple of
/// that size, which a part of a multipart upload need not.
package struct BlockDigest: Equatable, Sendable {
    package let sizeBytes: UInt32
    package let sha256: [UInt8]
    package let crc32: UInt32

    package init(sizeBytes: UInt32, sha256: [UInt8], crc32: UInt32) {
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
        self.crc32 = crc32
    }
}

extension BlockDigest: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.sizeBytes)
        writer.writeRaw(self.sha256)
        writer.write(self.crc32)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.sizeBytes = try reader.read()
        self.sha256 = Array(try reader.readRaw(32))
        self.crc32 = try reader.read()
    }
}
