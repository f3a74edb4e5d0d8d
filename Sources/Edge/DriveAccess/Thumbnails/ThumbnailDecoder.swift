import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Telemetry

/// What a decoding process is asked to do.
struct DecoderJob: Sendable, Hashable {
    /// The two arguments of `holdfast thumbnail`.
    let name: String
    let number: UInt64
    /// Jobs with the same name and package are skipped together when something is missing.
    let needs: DecoderPackage
    let outputBytes: Int
}

/// Decodes files to thumbnails, PDFs and text in sandboxed child processes (`CThumbnail`).
final class ThumbnailDecoder: Sendable {
    struct Content: Hashable {
        let drive: BucketName
        let manifest: ManifestID
        /// What is derived from it, or `nil` for thumbnails.
        var kind: DerivedKind?
    }

    struct Result {
        /// The images in the order of `ThumbnailSize`, the PDF, or the text. None after an error.
        var records: [[UInt8]] = []
        /// What is known about the file, also after an error.
        var details = MediaDetails()
        var error: DecodeError?
    }

    private struct Attempt: Hashable {
        let job: DecoderJob
        let content: Content
    }

    private struct Absence {
        let lacking: DecoderPackage
        let until: Instant
        /// The drives whose files have reported it. No others are skipped, because a file that has
        /// taken its process over can report anything.
        var drives: Set<BucketName>
    }

    /// Further processes run only if each gets this much. With less, no file is given up.
    private static let ampleProcessBytes = 512 << 20
    /// Larger images and documents aren't decoded on any machine.
    private static let largestFileBytes = ThumbnailDecoder.ampleProcessBytes / 4
    /// How much is read at each end of a video. Its first frame and its index are there.
    private static let videoEndBytes: UInt64 = 12 << 20
    private static let outputBytes = 4 << 20
    private static let timeout: Duration = .seconds(90)
    /// A process that fails sooner than this is cheap to try again.
    private static let quickFailure: Duration = .seconds(2)
    static let failure = AccessError.unavailable("can't generate a preview right now")
    /// How long a job is skipped once its tool was found missing.
    private static let missingToolLifetime: Duration = .seconds(60)
    /// Only some files of a job need these, so the job is never skipped for them.
    private static let codecs: [DecoderPackage] = [.heif, .avif, .jxl]
    /// Attempts beyond these are repeated.
    private static let maxFutileAttempts = 10_000

    /// The processes that may run at a time. A caller of `decode` holds one. A full reserve leaves
    /// one even beside a user and the visitors of that user's links.
    let permits: FairBudget
    /// The memory of one process, with its input.
    private let processBytes: Int
    private let marks: DecodingMarks?
    /// The contents that are being decoded, so that many requests cause one decode.
    let running = Mutex<Set<Content>>([])
    private let environment: any Environment
    private let logger: Logger
    /// What each kind of job has lacked recently. Each of `codecs` has an entry of its own.
    private let skipped = Mutex<[String: Absence]>([:])
    /// The attempts that may have lacked memory, which only a restart changes, and what they read.
    private let futile = Mutex<[Attempt: MediaDetails]>([:])

    init(_ settings: ObjectAccessSettings, _ environment: any Environment, logger: Logger) {
        (self.environment, self.logger) = (environment, logger)
        // A second process is worth more than ample memory, because it is the reserve.
        let ample = settings.decoderBytes / Self.ampleProcessBytes
        let count = ample < 2 ? ample + 1 : min(ample, 5)
        let capacity = max(count / 2, 1)
        self.permits = FairBudget(
            .thumbnails, capacity: capacity, reserve: count - capacity, maxWaiting: 1_000)
        self.processBytes = settings.decoderBytes / count
        self.marks = settings.decodingDirectory.map { DecodingMarks(in: $0, environment) }
    }

    /// The largest image or PDF that this edge decodes.
    var maxFileBytes: UInt64 { UInt64(min(Self.largestFileBytes, self.processBytes / 4)) }

    /// Returns whether a process has lacked a package within the last minute.
    func lacks(_ wanted: DecoderPackage) -> Bool {
        let now = self.environment.now
        return self.skipped.withLock { jobs in
            jobs.values.contains { $0.lacking == wanted && now < $0.until }
        }
    }

    /// Reads a file and decodes it to thumbnails.
    ///
    /// - Parameters:
    ///   - named: The decoder that the file's name suggests.
    ///   - wantsDetails: Whether a photo is worth a process even if it can't get thumbnails.
    /// - Returns: `nil` if neither the content nor the name has a decoder.
    /// - Throws: As `perform` does.
    func decode(
        _ reader: ObjectReader, named: FileFormat.Decoder?, wantsDetails: Bool, in drive: BucketName
    ) async throws -> Result? {
        reader.mayStore = false
        let size = reader.head.size
        let start = try await reader.collect(0..<FileSignatures.prefixBytes)
        if start.first == UInt8(ascii: "{"), size <= Item.maxSidecarBytes {
            return Result(details: .parse(sidecar: try await reader.collect(0..<size)))
        }
        guard let decoder = FileSignatures.decoder(for: start, named: named) else {
            guard let named else { return nil }
            self.log(.failed(.damaged), job: named.rawValue, reader, in: drive)
            return Result(error: .failed(.damaged))
        }
        let job = DecoderJob(
            name: decoder.rawValue, number: size, needs: .vips, outputBytes: Self.outputBytes)
        let isPhoto = decoder != .video && decoder != .pdf
        var result = try await self.perform(
            job, on: reader, in: drive, maySkip: !(isPhoto && wantsDetails))
        // The file may have taken the process over.
        let isValid =
            (1...ThumbnailSize.allCases.count).contains(result.records.count)
            && !result.records.contains(where: \.isEmpty)
        if !isValid { (result.records, result.error) = ([], result.error ?? .failed(.damaged)) }
        return result
    }

    /// Runs a job on a file, and logs any failure. The caller holds one of `permits`.
    ///
    /// - Parameter maySkip: Whether to assume that a package that was missing recently still is.
    /// - Throws: The reader's errors, or `failure` if the process fails quickly.
    func perform(
        _ job: DecoderJob, on reader: ObjectReader, in drive: BucketName, maySkip: Bool = true
    ) async throws -> Result {
        let (key, now) = ("\(job.name) \(job.needs.rawValue)", self.environment.now)
        let last = self.skipped.withLock { $0[key] }
        let recent = last.flatMap { now < $0.until ? $0.lacking : nil }
        if maySkip, let recent, last?.drives.contains(drive) == true {
            return Result(error: .missing(recent))
        }
        let content = Content(drive: drive, manifest: reader.head.manifest)
        let attempt = Attempt(job: job, content: content)
        if let details = self.futile.withLock({ $0[attempt] }) {
            return Result(details: details, error: .lacksResources)
        }
        let result = try await self.attempt(job, on: reader, in: drive)
        if result.error == .lacksResources {
            self.futile.withLock {
                if $0.count < Self.maxFutileAttempts { $0[attempt] = result.details }
            }
        }
        if let lacking = result.error?.awaits {
            let isCodec = Self.codecs.contains(lacking)
            if lacking == recent { self.skipped.withLock { _ = $0[key]?.drives.insert(drive) } }
            if isCodec ? self.lacks(lacking) : lacking == recent { return result }
            let entry = isCodec ? "\(lacking)" : key
            if self.skipped.withLock({ $0[entry]?.lacking }) != lacking {
                self.logger.info(
                    "files wait for a missing package", ["job": job.name, "package": lacking.title])
            }
            let until = now + Self.missingToolLifetime
            self.skipped.withLock {
                $0[entry] = Absence(lacking: lacking, until: until, drives: [drive])
            }
        } else if let error = result.error {
            self.log(error, job: job.name, reader, in: drive)
        }
        return result
    }

    private func attempt(
        _ job: DecoderJob, on reader: ObjectReader, in drive: BucketName
    ) async throws -> Result {
        reader.mayStore = false
        let (size, end) = (reader.head.size, Self.videoEndBytes)
        let isVideo = job.name == FileFormat.Decoder.video.rawValue
        guard isVideo || size <= self.maxFileBytes else {
            return Result(
                error: size > Self.largestFileBytes ? .failed(.tooLarge) : .lacksResources)
        }
        let hasGap = isVideo && size > 2 * end
        let ranges = hasGap ? [0..<end, size - end..<size] : [0..<size]
        let outcome = try await self.run(
            [job.name, "\(job.number)"], on: ranges, of: reader, in: drive,
            outputBytes: job.outputBytes, timeout: Self.timeout)
        guard let outcome else { return Result(error: .timedOut) }
        var result = Result()
        switch outcome.result {
        case .done(let records): result = Self.parse(records)
        case .invalidInput: result.error = .failed(.damaged)
        case .unsupported: result.error = .missing(.landlock)
        case .unavailable:
            guard outcome.duration >= Self.quickFailure else { throw Self.failure }
            result.error = .timedOut
        }
        // The libraries fail in the same ways for damage as for a lack of memory.
        if let failure = result.error?.failure, failure == .damaged || failure == .tooLarge,
            self.processBytes < Self.ampleProcessBytes
        {
            result.error = .lacksResources
        }
        return result
    }

    private func log(
        _ error: DecodeError, job: String, _ reader: ObjectReader, in drive: BucketName
    ) {
        let manifest = reader.head.manifest.description
        self.logger.info(
            "cannot decode a file",
            ["drive": drive.text, "manifest": manifest, "job": job, "reason": error.message])
    }

    /// Runs a process on ranges of a file. The caller holds one of `permits`.
    ///
    /// - Returns: The result and how long the process ran, or `nil` if the file kills this edge.
    /// - Throws: The reader's errors.
    func run(
        _ arguments: [String], on ranges: [Range<UInt64>], of reader: ObjectReader,
        in drive: BucketName, outputBytes: Int, timeout: Duration
    ) async throws -> (result: IsolatedResult, duration: Duration)? {
        var (rest, began) = (ranges[...], self.environment.now)
        var readError: (any Error)?
        if let range = rest.popFirst() { reader.restrict(to: range) }
        // The process copies the input of a video once.
        let inputBytes = 2 * ranges.reduce(0) { $0 + $1.count }
        let work = IsolatedWork(
            ["thumbnail"] + arguments, outputLimitBytes: outputBytes,
            memoryBytes: max(self.processBytes - inputBytes, 1)
        ) {
            defer { began = self.environment.now }
            if reader.remainingBytes == 0, let range = rest.popFirst() {
                reader.restrict(to: range)
            }
            do { return try await reader.next() } catch {
                readError = error
                throw error
            }
        }
        func isolate() async -> IsolatedResult {
            await self.environment.isolate(work, by: self.environment.now + timeout)
        }
        let content = Content(drive: drive, manifest: reader.head.manifest)
        let result: IsolatedResult? =
            if let marks { await marks.marking(content) { await isolate() } } else {
                await isolate()
            }
        if let readError { throw readError }
        return result.map { ($0, self.environment.now - began) }
    }

    /// Parses the output of a process: tags and results, or `!REASON` and perhaps tags.
    private static func parse(_ records: [[UInt8]]) -> Result {
        let (first, rest) = (records.first ?? [], Array(records.dropFirst()))
        guard first.first == UInt8(ascii: "!") else {
            return Result(
                records: rest, details: .parse(tags: first),
                error: rest.isEmpty ? .failed(.damaged) : nil)
        }
        return Result(
            details: .parse(tags: rest.first ?? []), error: DecodeError(refusal: first.dropFirst()))
    }
}
