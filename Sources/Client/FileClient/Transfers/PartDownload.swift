import IORuntime
import Primitives

/// A download in parts, from a bucket or a drive. `fill` is the loop that they share.
///
/// Nothing in a partial file is trusted. It may be from another version, or have been damaged by a
/// power failure, so a part is kept only if its bytes pass a check again.
protocol PartDownload: Sendable {
    var client: FileClient { get }
    /// The parts, which may be unknown before `missingParts`.
    var plan: PartPlan { get }

    /// Whether a later run could use the parts that were written before this error.
    static func isResumable(after error: FileClientError) -> Bool

    /// Returns the parts that `file` lacks, in groups that are fetched together.
    mutating func missingParts(in file: any File) async throws(FileClientError) -> [[Int]]
    /// Writes a group of parts, and finishes each in the tally. Several calls run at the same time.
    func fetch(_ parts: [Int], into writer: PartWriter) async throws(FileClientError)
    /// Verifies what the checks of single parts leave open.
    func verify(_ file: any File) async throws(FileClientError)
}

extension PartDownload {
    /// Downloads to a local file, through the partial file of an earlier run if there is one.
    mutating func save(
        as file: WantedFile, _ flags: FileFlags, modified: Timestamp?, _ transfer: Transfer
    ) async throws(FileClientError) {
        try await PartialDownload(
            file.name, in: file.directory, flags, modified: modified, sync: transfer.options.syncs,
            self.client, isResumable: { Self.isResumable(after: $0) }
        ).write { (file) async throws(FileClientError) in
            try await self.fill(file, transfer.progress)
        }
    }

    /// Fetches the parts that `file` lacks, in parallel and across edges. Doesn't sync the file.
    ///
    /// - Returns: The size of the content.
    @discardableResult
    mutating func fill(
        _ file: any File, _ progress: TransferProgress
    ) async throws(FileClientError) -> UInt64 {
        let tally = PartTally(progress)
        do throws(FileClientError) {
            let missing = try await self.missingParts(in: file)
            let (download, plan) = (self, self.plan)
            tally.finished(keptBytes: plan.sizeBytes - plan.sizeBytes(of: missing.joined()))
            let writer = PartWriter(
                file: file, plan: plan, tally: tally, environment: self.client.environment)
            _ = try await self.client.withPermits(missing, ofBytes: plan.sizeBytes) {
                (parts) async throws(FileClientError) in
                try await download.fetch(parts, into: writer)
            }
            try await self.verify(file)
            tally.end(isWhole: true)
            return plan.sizeBytes
        } catch {
            tally.end(isWhole: false, isResumable: Self.isResumable(after: error))
            throw error
        }
    }
}

/// Writes the bytes of parts, and counts them as progress.
struct PartWriter: Sendable {
    let file: any File
    let plan: PartPlan
    let tally: PartTally
    let environment: any Environment

    /// Writes received bytes, which must lie within one part.
    func write(_ bytes: [UInt8], at offset: UInt64) async throws(FileClientError) {
        try await self.environment.onDisk { () throws(FileError) in
            try self.file.write(bytes, at: offset)
        }
        self.tally.moved(bytes.count, of: self.plan.range(Int(offset / self.plan.partBytes)))
    }
}
