import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Telemetry

/// Decodes files to thumbnails in sandboxed child processes (`CThumbnail`).
@Memberwise final class ThumbnailDecoder: Sendable {
    /// The kinds of file that need different tools. Raw values are the process's argument.
    private enum Format: String {
        case image, heif, pdf, video
    }

    struct Content: Hashable {
        let drive: BucketName
        let manifest: ManifestID
    }

    enum Result {
        /// The images in the order of `ThumbnailSize`, or none if the file is damaged.
        case decoded([[UInt8]], MediaDetails)
        /// The file is too large, or of another format.
        case skipped
        case missingTool
        /// The process worked for long, and then timed out or was killed.
        case failed
    }

    /// Larger images and PDFs have no thumbnails.
    static let maxFileBytes: UInt64 = 128 << 20
    /// How much is read at each end of a video. Its first frame and its index are there.
    private static let videoEndBytes: UInt64 = 12 << 20
    private static let outputBytes = 4 << 20
    private static let timeout: Duration = .seconds(90)
    /// A process that fails sooner than this is cheap to try again.
    private static let quickFailure: Duration = .seconds(2)
    static let failure = AccessError.unavailable("can't generate a thumbnail right now")
    /// How long a format is skipped once its tool was found missing.
    private static let missingToolLifetime: Duration = .seconds(60)

    /// Magic numbers, since a file's extension may be wrong. The first match counts.
    private static let signatures: [(offset: Int, bytes: [UInt8], format: Format)] = [
        (0, "\u{ff}\u{d8}\u{ff}", .image), (0, "\u{89}PNG", .image), (0, "GIF8", .image),
        (8, "WEBP", .image), (0, "II*\0", .image), (0, "MM\0*", .image), (0, "%PDF", .pdf),
        (4, "ftyphe", .heif), (4, "ftypmif1", .heif), (4, "ftypmsf1", .heif),
        (4, "ftypavi", .heif), (4, "ftyp", .video), (4, "moov", .video), (4, "wide", .video),
        (0, "\u{1a}E\u{df}\u{a3}", .video), (8, "AVI ", .video),
    ].map { (offset: Int, text: String, format: Format) in
        (offset, text.unicodeScalars.map { UInt8($0.value) }, format)
    }

    /// The processes that may run at a time. A caller of `decode` holds one. The reserve leaves one
    /// even beside a user and the visitors of that user's links.
    let slots = FairBudget(.thumbnails, capacity: 2, reserve: 3, maxWaiting: 1_000)
    /// The contents that are being decoded, so that many requests cause one decode.
    let running = Mutex<Set<Content>>([])
    @Label("_") private let environment: any Environment
    private let logger: Logger
    private let skippedUntil = Mutex<[Format: Instant]>([:])

    /// Reads a file and decodes it.
    ///
    /// - Throws: The reader's errors, or `failure` if the process fails quickly.
    func decode(_ reader: ObjectReader) async throws -> Result {
        reader.mayStore = false
        let (size, end) = (reader.head.size, Self.videoEndBytes)
        var bytes = try await reader.collect(0..<16)
        if bytes.first == UInt8(ascii: "{"), size <= Item.maxSidecarBytes {
            return .decoded([], .parse(sidecar: try await reader.collect(0..<size)))
        }
        let format = Self.signatures.first { bytes.dropFirst($0.offset).starts(with: $0.bytes) }?
            .format
        guard let format, format == .video || size <= Self.maxFileBytes else { return .skipped }
        if let until = self.skippedUntil.withLock({ $0[format] }), self.environment.now < until {
            return .missingTool
        }
        let hasGap = format == .video && size > 2 * end
        bytes = try await reader.collect(0..<(hasGap ? end : size))
        if hasGap { bytes += try await reader.collect(size - end..<size) }
        let work = IsolatedWork(
            ["thumbnail", format.rawValue, "\(size)"], on: bytes, outputLimitBytes: Self.outputBytes
        )
        let began = self.environment.now
        switch await self.environment.isolate(work, by: began + Self.timeout) {
        case .done(let records): return Self.parse(records)
        case .invalidInput: return .decoded([], MediaDetails())
        case .unavailable:
            guard self.environment.now - began >= Self.quickFailure else { throw Self.failure }
            return .failed
        case .unsupported:
            self.logger.info(
                "no thumbnails for this format; libvips42, ffmpeg or Landlock is missing",
                ["format": format.rawValue])
            let until = self.environment.now + Self.missingToolLifetime
            self.skippedUntil.withLock { $0[format] = until }
            return .missingTool
        }
    }

    /// Validates the output of the process, which the file may have taken over.
    private static func parse(_ records: [[UInt8]]) -> Result {
        let images = Array(records.dropFirst())
        guard let tags = records.first, images.count <= ThumbnailSize.allCases.count,
            !images.contains(where: \.isEmpty)
        else { return .decoded([], MediaDetails()) }
        return .decoded(images, .parse(tags: tags))
    }
}
