import Cryptography
import IORuntime
import Primitives

/// The state with which a later run resumes a multipart upload. Only parts whose hashes still match
/// the file are reused.
@Memberwise package struct UploadRecord: Equatable, Sendable {
    package let object: RemotePath
    package let uploadID: String
    package let sizeBytes: UInt64
    package let modified: Timestamp
    package let partBytes: UInt64
}

/// The decision on an upload left by an earlier run.
package enum UploadResumption: Equatable, Sendable {
    case begin
    case resume(UploadRecord)
    /// The file has changed, so the old upload must be aborted.
    case restart(aborting: UploadRecord)

    package static func decide(
        _ record: UploadRecord?, object: RemotePath, sizeBytes: UInt64, modified: Timestamp
    ) -> Self {
        // Records are named by a hash of the path, which can collide.
        guard let record, record.object == object else { return .begin }
        let isSameFile = record.sizeBytes == sizeBytes && record.modified == modified
        return isSameFile ? .resume(record) : .restart(aborting: record)
    }
}

/// The on-disk format of an `UploadRecord`: a version, the fields in declaration order, and a
/// CRC-32C of all preceding bytes.
package enum UploadRecordFormat {
    private static let version: UInt8 = 1
    static let limitBytes = 8192

    package static func encode(_ record: UploadRecord) -> [UInt8] {
        var writer = ByteWriter()
        writer.write(Self.version)
        writer.writeString(record.object.bucket)
        writer.writeString(record.object.key)
        writer.writeString(record.uploadID)
        writer.write(record.sizeBytes)
        writer.write(record.modified.milliseconds)
        writer.write(record.partBytes)
        let checksum = CRC32C.of(writer.bytes)
        writer.write(checksum)
        return writer.bytes
    }

    /// Returns `nil` if the record is incomplete or invalid. The upload then starts over.
    package static func decode(_ bytes: [UInt8]) -> UploadRecord? {
        guard bytes.count > 4, bytes.count <= Self.limitBytes else { return nil }
        let body = bytes.dropLast(4)
        do {
            var checksum = ByteReader(bytes.suffix(4))
            guard try checksum.read(UInt32.self) == CRC32C.of(Array(body)) else { return nil }
            var reader = ByteReader(body)
            guard try reader.read(UInt8.self) == Self.version else { return nil }
            let bucket = try reader.readString(field: "bucket", limit: 255)
            let key = try reader.readString(field: "key", limit: RemotePath.keyLimitBytes)
            let record = UploadRecord(
                object: RemotePath(bucket: bucket, key: key),
                uploadID: try reader.readString(field: "upload", limit: 1024),
                sizeBytes: try reader.read(), modified: Timestamp(milliseconds: try reader.read()),
                partBytes: try reader.read())
            try reader.finish()
            return PartPlan.partBytesRange.contains(record.partBytes) ? record : nil
        } catch { return nil }
    }
}

/// The file that holds one object's upload record, locked by one process at a time.
final class UploadRecordFile: Sendable {
    private let file: any File
    private let path: String
    private let environment: any Environment

    /// Opens and locks the file. Returns `nil` if it is locked, or the client has no writable state
    /// directory. The upload then can't be resumed.
    init?(for object: RemotePath, of client: FileClient) async {
        guard let directory = client.options.stateDirectory else { return nil }
        let name = Hex.encode(SHA256.hash(Array("\(object.bucket)/\(object.key)".utf8))).prefix(32)
        let folder = "\(directory)/uploads"
        let path = "\(folder)/\(name)"
        let files = client.environment.files
        let file = await client.environment.blocking(.disk) { () -> (any File)? in
            do {
                try files.makeDirectory(folder)
                let file = try files.open(path, .openOrCreate)
                if try file.tryLock() { return file }
                file.close()
                return nil
            } catch { return nil }
        }
        guard let file else { return nil }
        (self.file, self.path, self.environment) = (file, path, client.environment)
    }

    deinit { self.file.close() }

    func read() async -> UploadRecord? {
        let file = self.file
        return await self.environment.blocking(.disk) {
            do {
                return UploadRecordFormat.decode(
                    try file.read(UploadRecordFormat.limitBytes, at: 0))
            } catch { return nil }
        }
    }

    /// Overwrites the record in place. A torn write only makes the upload start over.
    func write(_ record: UploadRecord) async throws(FileError) {
        let (file, bytes) = (self.file, UploadRecordFormat.encode(record))
        try await self.environment.blocking(.disk) { () throws(FileError) in
            try file.truncate(to: 0)
            try file.write(bytes, at: 0)
            try file.sync()
        }
    }

    func remove() async {
        let (files, path) = (self.environment.files, self.path)
        await self.environment.blocking(.disk) {
            do { try files.remove(path) } catch {
                // The next run detects that the recorded upload no longer exists.
            }
        }
    }
}
