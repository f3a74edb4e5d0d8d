import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Downloads many files, or byte ranges of them, in one request. The response has a line of JSON
/// for each file, followed by its bytes.
enum FetchOperations {
    /// The maximum number of ranges in a request. Each may cost a read from a store.
    private static let maxRanges = 4_096
    private static let documentLimitBytes = 512 << 10
    /// The amount of output to buffer before it is sent.
    private static let pieceBytes = 256 << 10
    /// What a stalled response holds: manifests, files that were read ahead, and its output.
    private static let bufferBytes = 4 << 20

    static func run(_ request: FilesRequest) async throws {
        let body: Requests.Fetch = try await request.document(
            maxBytes: Self.documentLimitBytes, bufferBytes: Self.bufferBytes)
        let (files, drive) = try await self.files(in: body, request)
        try await request.checkRestoreGeneration(body.restoreGeneration, of: drive)
        let fetch = FileFetch(
            files, in: drive, for: try request.subject, request.drives, on: request.exchange.loop)
        // Small outputs are collected in `piece`. A large one is sent without that copy, and waits
        // here until the piece before it has been returned.
        var large: ArraySlice<UInt8>?
        var headers = request.exchange.makeHeaders()
        headers.addChecked("Cache-Control", "no-store")
        headers.addChecked("Content-Type", "application/octet-stream")
        let coding = request.exchange.generatedCoding
        try await request.exchange.stream(.ok, headers, lengthBytes: nil, as: coding) {
            var piece: [UInt8] = []
            while large == nil, piece.count < Self.pieceBytes {
                let part = try await fetch.next()
                switch part {
                case nil: return piece.isEmpty ? nil : piece[...]
                case .bytes(let bytes) where bytes.count >= Self.pieceBytes: large = bytes
                case .bytes(let bytes): piece += bytes
                case .start(let head, let lengthBytes):
                    let start = FetchedDocument(
                        versionID: head.version.description, size: head.size, length: lengthBytes)
                    piece += start.json.line
                case .failure(let error):
                    let problem = request.problem(ofEntry: error)
                    piece += EntryResult<FetchedDocument>.failure(problem).json.line
                }
            }
            return piece.isEmpty ? large.take() : piece[...]
        }
    }

    private static func files(
        in body: Requests.Fetch, _ request: FilesRequest
    ) async throws -> ([FileFetch.File], BucketName) {
        var files: [FileFetch.File] = []
        var drive: BucketName?
        var rangesLeft = Self.maxRanges
        for entry in body.files {
            let (file, version) = try await request.content(
                id: entry.id, version: entry.versionID, in: drive)
            guard file.drive == drive ?? file.drive else {
                throw Refusal.invalid("id", "All files must be in the same drive")
            }
            drive = file.drive
            let ranges = try entry.ranges.map(self.ranges)
            rangesLeft -= ranges?.count ?? 0
            guard rangesLeft >= 0 else {
                throw Refusal.invalid(
                    "ranges", "A request can have at most \(Self.maxRanges) ranges")
            }
            files.append(
                FileFetch.File(
                    ContentsQuery.File(file.path.start, version: version),
                    ranges: ranges ?? [0..<UInt64.max]))
        }
        guard let drive else {
            throw Refusal.invalid("files", "files must have at least one entry")
        }
        return (files, drive)
    }

    private static func ranges(_ pairs: [[UInt64]]) throws -> [Range<UInt64>] {
        var ranges: [Range<UInt64>] = []
        for pair in pairs {
            guard pair.count == 2, case let (offset, length) = (pair[0], pair[1]),
                length <= UInt64.max - offset,
                offset >= ranges.last?.upperBound ?? 0
            else {
                throw Refusal.invalid(
                    "ranges",
                    "Each range must be [offset, length], and begin after the previous one"
                )
            }
            ranges.append(offset..<offset + length)
        }
        return ranges
    }
}
