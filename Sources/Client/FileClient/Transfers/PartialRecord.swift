import Cryptography
import Primitives

/// The state with which a later run resumes a download. It is stored in the temporary file, after
/// the object's last byte, and is truncated away before the file is renamed.
///
/// | bytes | content                                |
/// |-------|----------------------------------------|
/// | 1     | format version                         |
/// | 32    | SHA-256 of the ETag                    |
/// | 8, 8  | object size and part size in bytes     |
/// | 4     | CRC-32C of the preceding bytes         |
/// | 1 …   | one flag per part: 1 if it is complete |
///
/// A part's flag is written after its data, but a power failure can persist only the flag. The
/// checksum of the whole file detects that, and the download starts over. If the object has no
/// checksum, the data is synced first.
package struct PartialRecord: Equatable, Sendable {
    package let etag: String
    package let plan: PartPlan
    package var isPresent: [Bool]

    private static let version: UInt8 = 1
    static let headBytes = 53
    package static var limitBytes: Int { Self.headBytes + Int(PartPlan.maxParts) }

    package init(etag: String, plan: PartPlan) {
        self.etag = etag
        self.plan = plan
        self.isPresent = Array(repeating: false, count: plan.partCount)
    }

    /// Decodes the record. Returns `nil` if it is invalid or belongs to another version of the
    /// object, and the download then starts over.
    package init?(_ bytes: [UInt8], etag: String, sizeBytes: UInt64) {
        guard bytes.count >= Self.headBytes else { return nil }
        let head = Array(bytes.prefix(Self.headBytes))
        do {
            var reader = ByteReader(head)
            guard try reader.read(UInt8.self) == Self.version,
                try Array(reader.readRaw(32)) == SHA256.hash(Array(etag.utf8)),
                try reader.read(UInt64.self) == sizeBytes
            else { return nil }
            let partBytes = try reader.read(UInt64.self)
            guard try reader.read(UInt32.self) == CRC32C.of(Array(head.dropLast(4))),
                PartPlan.partBytesRange.contains(partBytes)
            else { return nil }
            let plan = PartPlan(sizeBytes: sizeBytes, partBytes: partBytes)
            self.init(etag: etag, plan: plan)
        } catch { return nil }
        let marks = bytes.dropFirst(Self.headBytes)
        guard marks.count == self.plan.partCount, marks.allSatisfy({ $0 <= 1 }) else { return nil }
        self.isPresent = marks.map { $0 == 1 }
    }

    package var bytes: [UInt8] {
        var writer = ByteWriter()
        writer.write(Self.version)
        writer.writeRaw(SHA256.hash(Array(self.etag.utf8)))
        writer.write(self.plan.sizeBytes)
        writer.write(self.plan.partBytes)
        writer.write(CRC32C.of(writer.bytes))
        return writer.bytes + self.isPresent.map { $0 ? 1 : 0 }
    }

    /// Returns the file offset of a part's completion flag.
    package func markOffset(_ part: Int) -> UInt64 {
        self.plan.sizeBytes + UInt64(Self.headBytes + part)
    }

    package var missing: [Int] { self.isPresent.indices.filter { !self.isPresent[$0] } }
}
