import Catalog
import Formats
import IORuntime
import ObjectAccess
import Primitives

/// Indexes small texts from the bytes of their uploads, so that the command that stores a file also
/// stores its filter. See ops/design/search.md.
///
/// Background work would need a task, two queries, a read from a store and further commands. It
/// still does every file that is committed without a `NewFile.text`. So each step here may give up,
/// and no crash can separate a file from both its filter and its task.
struct UploadIndexing: Sendable {
    /// The beginning of a file, or all of it.
    fileprivate struct Sample: Sendable {
        let bytes: [UInt8]
        let isComplete: Bool
        let encoding: ChosenEncoding?
        let salt: UInt64
    }

    /// The memory for the copies of the bodies that are arriving, and its reserve.
    static let (copyBytes, copyReserveBytes) = (3 << 20, 1 << 20)
    /// How much of a larger file is looked at. That spares reading it back if it is binary, as many
    /// files without an extension are.
    private static let startBytes = 4 << 10
    /// How many files of a batch share a job in the compute lane.
    private static let filesPerJob = 16
    /// After this long, a batch's remaining files are left to background work.
    private static let maxBatchTime: Duration = .seconds(2)

    private let drives: DriveAccess
    private let scope: AccessScope?

    /// Returns `nil` until the cluster's version has `NewFile.text`.
    init?(_ drives: DriveAccess, for sender: Subject) {
        guard TextIndexing.mayCarryFilters(drives) else { return nil }
        (self.drives, self.scope) = (drives, sender.scope)
    }

    // MARK: One file

    /// Returns a source to read instead of `source`, or `nil` if the upload won't be indexed here.
    func copying(_ source: any BodySource, of upload: DriveAccess.Upload) -> CopyingBody? {
        let limit = Self.sampleBytes(
            ofFileAt: upload.path, upload.attributes, sizeBytes: upload.declared.sizeBytes)
        guard upload.imported == nil, limit > 0 else { return nil }
        return CopyingBody(source, limitBytes: limit, within: self.drives.textCopies)
    }

    /// Returns the `NewFile.text` of a file whose body has been read to its end.
    func text(of file: NewFile, from body: CopyingBody, in drive: OpenBucket) async -> Derivation? {
        let sample = self.sample(body.copy, of: file.size, file.details)
        return await self.texts(of: [sample], in: drive)[0]
    }

    // MARK: A batch

    /// Gives small files their `text`.
    ///
    /// - Parameter deadline: It is postponed by the time that this takes.
    func index(_ files: inout [FileBatch.File], in drive: BucketName, deadline: inout Instant) async
    {
        let wanted = files.enumerated().compactMap { index, file -> (index: Int, limit: Int)? in
            let size = UInt64(file.bytes.count)
            let limit = Self.sampleBytes(ofFileAt: file.path, file.attributes, sizeBytes: size)
            return limit > 0 ? (index, limit) : nil
        }
        guard !wanted.isEmpty else { return }
        let bucket: OpenBucket
        // Storing the files will report the error.
        do { bucket = try await self.drives.open(drive, deadline: deadline) } catch { return }
        let environment = self.drives.environment
        let began = environment.now
        for job in wanted.batches(of: Self.filesPerJob)
        where environment.now < began + Self.maxBatchTime {
            let samples = job.map { index, limit -> Sample? in
                let file = files[index]
                let start = Array(file.bytes.prefix(limit))
                return self.sample(start, of: UInt64(file.bytes.count), file.details)
            }
            let texts = await self.texts(of: samples, in: bucket)
            for (file, text) in zip(job, texts) { files[file.index].text = text }
        }
        deadline = deadline + (environment.now - began)
    }

    // MARK: Both

    /// Returns how much of a file to look at, which is 0 if its name says that it isn't plain text.
    /// A file that is named by its ID may be anything.
    private static func sampleBytes(
        ofFileAt path: ItemPath, _ attributes: ObjectAttributes, sizeBytes: UInt64?
    ) -> Int {
        if let name = path.names.last,
            FileFormat(name: name.description, mediaType: attributes.contentType).text != .plain
        {
            return 0
        }
        let size = sizeBytes ?? TextIndexing.smallTextBytes
        return size <= TextIndexing.smallTextBytes ? Int(size) : Self.startBytes
    }

    /// Returns `nil` if the bytes can't decide the result: a file that goes on may be text unless
    /// they have a zero.
    private func sample(_ bytes: [UInt8], of sizeBytes: UInt64, _ details: FileDetails) -> Sample? {
        let isComplete = UInt64(bytes.count) == sizeBytes
        guard !bytes.isEmpty, isComplete || bytes.contains(0) else { return nil }
        return Sample(
            bytes: bytes, isComplete: isComplete, encoding: details.encoding,
            salt: self.drives.environment.randomNumber())
    }

    private func texts(of samples: [Sample?], in drive: OpenBucket) async -> [Derivation?] {
        guard samples.contains(where: { $0 != nil }) else { return samples.map { _ in nil } }
        let filters = FilterBuilder(for: drive, scope: self.scope, self.drives)
        let work: @Sendable () -> [Derivation?] = { samples.map { $0?.text(using: filters) } }
        // So few bytes take less time than the lane's queue may.
        if samples.reduce(0, { $0 + ($1?.bytes.count ?? 0) }) <= Self.startBytes { return work() }
        return await self.drives.environment.blocking(.compute, work)
    }
}

extension UploadIndexing.Sample {
    /// Returns `nil` if the file needs a decoder, has more text, or has one that must be stored.
    fileprivate func text(using filters: FilterBuilder) -> Derivation? {
        guard TextIndexing.documentExtension(for: self.bytes) == nil else { return nil }
        let text = PlainFileText(self.bytes, isComplete: self.isComplete, chosen: self.encoding)
        guard !text.isExtracted, !text.isTruncated else { return nil }
        return Derivation(
            revision: Coverage.currentRevision,
            filter: filters.filter(of: text.utf8, salt: self.salt), encoding: self.encoding)
    }
}

/// A body that keeps a copy of its first bytes.
final class CopyingBody: BodySource {
    private let source: any BodySource
    private let limitBytes: Int
    private let budget: FairBudget
    private let permit: FairBudget.Permit
    private(set) var copy: [UInt8] = []

    /// Returns `nil` if the tenant would have to wait for the memory.
    init?(_ source: any BodySource, limitBytes: Int, within budget: FairBudget) {
        guard let permit = budget.takeNow(limitBytes) else { return nil }
        (self.source, self.limitBytes) = (source, limitBytes)
        (self.budget, self.permit) = (budget, permit)
        self.copy.reserveCapacity(limitBytes)
    }

    deinit { self.budget.release(self.permit) }

    var verifiedChecksums: [ObjectChecksum] { self.source.verifiedChecksums }

    func next(upTo limit: Int) async throws -> [UInt8] {
        let bytes = try await self.source.next(upTo: limit)
        self.keep(bytes[...])
        return bytes
    }

    func read(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        let count = try await self.source.read(into: &bytes, at: part)
        self.keep(bytes[part].prefix(count))
        return count
    }

    private func keep(_ bytes: ArraySlice<UInt8>) {
        self.copy += bytes.prefix(self.limitBytes - self.copy.count)
    }
}
