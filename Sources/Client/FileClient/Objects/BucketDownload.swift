import Cryptography
import IORuntime
import Primitives

/// Downloads a large object from a bucket in parts.
///
/// Unlike a drive, a bucket need not know the hashes of an object's parts. So once a part is
/// written, we compute its *seal*, a hash of the object's ETag, the part's range and the CRC-32C of
/// its bytes. The seals follow the object's last byte in the partial file, and are cut off at the
/// end.
///
/// A later run keeps a part if it computes the same seal. It doesn't if the object was replaced,
/// the part size differs, or the disk has lost some of the bytes. So nothing needs to be synced.
struct BucketDownload: PartDownload {
    private static let sealBytes = 32

    let client: FileClient
    let object: ObjectMetadata

    var plan: PartPlan {
        PartPlan(sizeBytes: self.object.sizeBytes, wanted: self.client.options.partBytes)
    }

    /// A seal only shows that a part is as it arrived. After a wrong checksum, any of them may be
    /// the corrupt one, so all must be fetched again.
    static func isResumable(after error: FileClientError) -> Bool {
        switch error {
        case .changedWhileRead, .corrupted: false
        default: true
        }
    }

    func missingParts(in file: any File) async throws(FileClientError) -> [[Int]] {
        var missing: [[Int]] = []
        for part in 0..<self.plan.partCount {
            let isIntact = try await self.client.environment.onDisk {
                () throws(FileError) -> Bool in
                let stored = try file.read(Self.sealBytes, at: self.offset(ofSeal: part))
                // A part that was never sealed isn't worth reading.
                if stored.allSatisfy({ $0 == 0 }) { return false }
                var crc: UInt32 = 0
                try file.read(self.plan.range(part)) { (bytes, _) throws(FileError) in
                    crc = CRC32C.of(bytes, after: crc)
                }
                return stored == self.seal(part, crc: crc)
            }
            if !isIntact { missing.append([part]) }
        }
        return missing
    }

    func fetch(_ parts: [Int], into writer: PartWriter) async throws(FileClientError) {
        for part in parts {
            var crc: UInt32 = 0
            try await self.client.objects.read(self.plan.range(part), of: self.object) {
                (bytes, offset) async throws(FileClientError) -> Bool in
                crc = CRC32C.of(bytes, after: crc)
                try await writer.write(bytes, at: offset)
                return true
            }
            let seal = self.seal(part, crc: crc)
            try await self.client.environment.onDisk { () throws(FileError) in
                try writer.file.write(seal, at: self.offset(ofSeal: part))
            }
            writer.tally.finished(self.plan.range(part))
        }
    }

    /// A seal only shows that a part is as it was received, so the object's checksum decides.
    func verify(_ file: any File) async throws(FileClientError) {
        try await self.object.check
            .updated(with: file, sizeBytes: self.object.sizeBytes, self.client.environment)
            .confirm(self.object.path)
    }

    private func offset(ofSeal part: Int) -> UInt64 {
        self.object.sizeBytes + UInt64(part * Self.sealBytes)
    }

    private func seal(_ part: Int, crc: UInt32) -> [UInt8] {
        SHA256.hash(Array("\(self.object.etag) \(self.plan.range(part)) \(crc)".utf8))
    }
}
