import IORuntime
import Primitives

/// Downloads a large object from a bucket in parts, in parallel and across edges, into a temporary
/// file. The file is renamed once it is complete and verified. If the download is interrupted, the
/// next run resumes it.
struct PartDownload: Sendable {
    let client: FileClient
    let object: ObjectMetadata
    let tally: PartTally

    /// - Parameter name: The path below `directory`, which `DownloadName` must have validated.
    func run(as name: String, in directory: String, sync: Bool) async throws(FileClientError) {
        let (environment, size) = (self.client.environment, self.object.sizeBytes)
        for round in 1... {
            let partial = try await ResumableFile(
                name, in: directory, self.object.flags, environment)
            defer { partial.file.close() }
            do { try await self.fetchParts(into: partial.file) } catch {
                self.tally.end(isWhole: false, isResumable: !error.endsDownload)
                if error.endsDownload { try await partial.remove() }
                throw error
            }
            let mismatch = try await self.object.check.mismatch(
                in: partial.file, sizeBytes: size, environment)
            guard let mismatch else {
                try await partial.finish(sizeBytes: size, sync: sync)
                return self.tally.end(isWhole: true, isResumable: false)
            }
            self.tally.end(isWhole: false, isResumable: false)
            try await partial.remove()
            guard round < TransferBounds.maxCorruptResponses else {
                throw .corrupted(
                    subject: self.object.path.description, expected: mismatch.expected,
                    received: mismatch.received)
            }
        }
    }

    /// Returns the record from an earlier run, or empties the file and writes a new one.
    ///
    /// The record says which parts are complete. It is kept in the temporary file itself, after the
    /// object's last byte.
    private func record(in file: any File) async throws(FileClientError) -> PartialRecord {
        let size = self.object.sizeBytes
        let fresh = PartialRecord(
            etag: self.object.etag,
            plan: PartPlan(sizeBytes: size, wanted: self.client.options.partBytes))
        return try await self.client.environment.onDisk { () throws(FileError) in
            let bytes = try file.read(PartialRecord.limitBytes, at: size)
            if let record = PartialRecord(bytes, etag: fresh.etag, sizeBytes: size) {
                return record
            }
            try file.truncate(to: 0)
            try file.write(fresh.bytes, at: size)
            return fresh
        }
    }

    private func fetchParts(into file: any File) async throws(FileClientError) {
        let record = try await self.record(in: file)
        for part in record.isPresent.indices where record.isPresent[part] {
            self.tally.finished(keptBytes: UInt64(record.plan.range(part).count))
        }
        _ = try await self.client.withPermits(record.missing) {
            (part) async throws(FileClientError) in
            try await self.fetch(part, of: record, into: file)
        }
    }

    private func fetch(
        _ part: Int, of record: PartialRecord, into file: any File
    ) async throws(FileClientError) {
        var movedBytes: UInt64 = 0
        do throws(FileClientError) {
            try await self.client.objects.read(record.plan.range(part), of: self.object) {
                (bytes, offset) async throws(FileClientError) -> Bool in
                try await self.client.environment.onDisk { () throws(FileError) in
                    try file.write(bytes, at: offset)
                }
                movedBytes += UInt64(bytes.count)
                self.tally.progress.moved(bytes.count)
                return true
            }
            try await self.client.environment.onDisk { () throws(FileError) in
                // After a power failure, the part's flag may be on disk without its data. The final
                // checksum detects that. Without one, the data must be durable first.
                if self.object.check.isNone { try file.sync() }
                try file.write([1], at: record.markOffset(part))
            }
        } catch {
            self.tally.progress.rolledBack(movedBytes)
            throw error
        }
        self.tally.finished(movedBytes: movedBytes, countedBytes: movedBytes)
    }
}

extension FileClientError {
    /// Whether the error makes the downloaded parts useless to a later run.
    fileprivate var endsDownload: Bool {
        if case .changedWhileRead = self { true } else { false }
    }
}
