import Catalog
import ClusterClient
import Formats
import IORuntime
import ObjectAccess
import Primitives

/// Extracts the text of files, and stores filters of their words. See ops/design/search.md.
enum TextIndexing {
    /// What became of a file.
    enum Outcome: Sendable {
        /// It has its result, or needs none.
        case done
        /// Its result is small, and left for `ReportWork.results`.
        case unreported(StoreDerived)
        /// It needs a turn of its own, since it is large or needs a decoder.
        case skipped
    }

    /// The text, one byte that shows truncation, and the sizes of the records.
    private static let outputBytes = PlainText.maxBytes + 64
    static let smallTextBytes: UInt64 = 128 << 10
    /// A text, its conversions, and the terms and tokens of its words, if these all differ.
    private static let memoryPerTextByte = 64

    /// Returns whether the cluster's version has `NewFile.text` and `ReportWork.results`. Filters
    /// are stored without those too, so it doesn't ask for the latest version.
    static func mayCarryFilters(_ drives: DriveAccess) -> Bool {
        drives.objects.metadata.cluster.isKnownToHave(.release04)
    }

    /// Indexes the current content of a file, if its format has text.
    ///
    /// - Returns: Always `.done`, unless `onlySmallText` is set.
    /// - Throws: `DecodeError`, `OverloadError` without memory, and the errors of `DriveAccess`.
    static func index(
        _ item: DriveItem, for owner: UserName, _ drives: DriveAccess, onlySmallText: Bool = false,
        reserving pools: MemoryPools, on loop: any EventLoop
    ) async throws -> Outcome {
        let drive = drives.drive(item.drive, for: owner.subject)
        let found = try await drive.findEvenIfWithheld(ItemPath(from: item.number))
        var format = found.item.format
        guard let file = found.object?.ignoringVerdict, let kind = format.text else { return .done }
        if onlySmallText, kind != .plain || file.head.size > Self.smallTextBytes { return .skipped }
        let stored = try await drives.query(
            DerivedQuery(.text, of: file.head.manifest, in: item.drive),
            deadline: drives.stepDeadline)
        if stored == .noSpace { throw DecodeError.lacksResources }
        let chosen = found.item.file?.details.encoding
        guard stored == .missing || (format.text == .plain && chosen != nil) else { return .done }
        let indexed = try await Self.indexer(for: file, in: item.drive, chosen, drives)
        let memory = RequestMemory(pools, on: loop)
        defer { memory.releaseAll() }
        var start: [UInt8] = []
        if format.text == .plain {
            try await Self.reserve(memory, forTextOf: Int(clamping: file.head.size))
            let reader = try await ReadPermission(forSystemIn: item.drive, drives, on: loop)
                .open(file)
            reader.mayStore = false
            start = try await reader.collect(0..<UInt64(PlainText.maxBytes))
            // The result outlives the name, and programs save documents under temporary names.
            if let suffix = Self.documentExtension(for: start) {
                format = FileFormat(name: "document.\(suffix)", mediaType: nil)
            }
        }
        if format.text == .plain {
            let (bytes, isComplete) = (start, file.head.size <= UInt64(PlainText.maxBytes))
            let content = await drives.environment.blocking(.compute) { () -> DerivedContent in
                PlainFileText(bytes, isComplete: isComplete, chosen: chosen).content(indexed)
            }
            // The result is small, and other texts needn't wait for its commit.
            memory.releaseAll()
            if onlySmallText, let result = Self.unreported(content, of: file, in: item, drives) {
                return .unreported(result)
            }
            try await drives.storeDerived(content, as: .text, of: file, in: item.drive, on: loop)
            return .done
        }
        if onlySmallText { return .skipped }
        // A decoder may take minutes, and only its output says how much memory is needed.
        memory.releaseAll()
        try await Self.extract(file, format, in: item.drive, drives, memory, on: loop, indexed)
        // A document under a plain name has no use for a choice, but its task lasts until the
        // result has it. A failure changes nothing else of a stored text.
        if kind == .plain, chosen != nil {
            try await drives.storeDerived(
                DerivedContent(revision: 0, encoding: chosen), as: .text, of: file, in: item.drive,
                on: loop, failure: .damaged)
        }
        return .done
    }

    /// Returns a function that returns a result with the filter of a file's text.
    private static func indexer(
        for file: FoundObject, in drive: BucketName, _ chosen: ChosenEncoding?,
        _ drives: DriveAccess
    ) async throws -> @Sendable ([UInt8]) -> DerivedContent {
        let bucket = try await drives.open(drive, deadline: drives.stepDeadline)
        let filters = FilterBuilder(for: bucket, scope: nil, drives)
        let (version, revision) = (file.head.manifest.version, Coverage.currentRevision)
        // A backup may have this content's earlier filter, so the salt differs from that one's too.
        let salt = version.history ^ version.position ^ StableHash.mix(UInt64(revision))
        return { text in
            DerivedContent(
                filter: filters.filter(of: text, salt: salt), revision: revision, encoding: chosen)
        }
    }

    /// Returns a result as `ReportWork` carries it, or `nil` if it needs a command of its own.
    private static func unreported(
        _ content: DerivedContent, of file: FoundObject, in item: DriveItem, _ drives: DriveAccess
    ) -> StoreDerived? {
        guard content.bytes.isEmpty, content.filter.count <= ReportWork.maxFilterBytes,
            Self.mayCarryFilters(drives)
        else { return nil }
        return StoreDerived(
            .text, of: file.head.manifest, in: item.drive, derivation: content.derivation())
    }

    /// Waits for the memory to index a text, in the pool that requests use for parsed bodies.
    private static func reserve(_ memory: RequestMemory, forTextOf sizeBytes: Int) async throws {
        let total = Self.memoryPerTextByte * min(sizeBytes, PlainText.maxBytes)
        try await memory.reserve(forDocumentOf: 0, growth: 0, bufferBytes: total)
    }

    /// Stores the text of a document, unless it has a current one.
    private static func extract(
        _ file: FoundObject, _ format: FileFormat, in drive: BucketName, _ drives: DriveAccess,
        _ memory: RequestMemory, on loop: any EventLoop,
        _ indexed: @escaping @Sendable ([UInt8]) -> DerivedContent
    ) async throws {
        var source = file
        if format.text == .converted {
            source = try await OfficeConversion.pdf(
                of: file, format, in: drive, drives, on: loop, startingBy: drives.stepDeadline)
        }
        let job = DecoderJob(
            name: format.text == .zipped ? "zip-text" : "pdf-text", number: 0,
            needs: format.text == .zipped ? .archive : .poppler, outputBytes: Self.outputBytes)
        _ = try await drives.derive(
            .text, of: file, from: source, by: job, in: drive, on: loop,
            startingBy: drives.stepDeadline
        ) { output in
            try await Self.reserve(memory, forTextOf: output.count)
            defer { memory.releaseAll() }
            return await drives.environment.blocking(.compute) { () -> DerivedContent in
                let text = PlainText.repairing(output)
                var content = indexed(text)
                (content.bytes, content.isTruncated) = (text, output.count > text.count)
                return content
            }
        }
    }

    /// Returns an extension under which a document's text is read, or `nil` for any other content.
    static func documentExtension(for start: [UInt8]) -> String? {
        if start.starts(with: "%PDF-".utf8) { return "pdf" }
        if start.starts(with: "PK\u{3}\u{4}".utf8) { return "docx" }
        if start.starts(with: "{\\rtf".utf8) { return "rtf" }
        guard start.starts(with: [0xd0, 0xcf, 0x11, 0xe0]) else { return nil }
        // A compound file names its streams in UTF-16. The guess only selects the package to wait
        // for, since LibreOffice detects the format itself.
        let known = [("WordDocument", "doc"), ("PowerPoint Document", "ppt")].first { stream, _ in
            let name: [UInt8] = stream.utf8.flatMap { [$0, 0] }
            return start[...].containsBytes(name[...])
        }
        return known?.1 ?? "xls"
    }
}

/// The text that search finds in a file that needs no decoder process.
struct PlainFileText {
    /// Empty for binary content.
    let utf8: [UInt8]
    /// Whether encodings or markup were removed, as from a mail.
    let isExtracted: Bool
    /// Whether the file has more text.
    let isTruncated: Bool

    /// - Parameter isComplete: `false` if the file goes on.
    init(_ bytes: [UInt8], isComplete: Bool, chosen: ChosenEncoding?) {
        let corrected = chosen?.hint.flatMap {
            DecodedText(bytes, isComplete: isComplete, hint: $0)?.utf8
        }
        // The byte order mark overrules a charset that the file itself names.
        let source = corrected.map { Array("\u{feff}".utf8) + $0 } ?? bytes
        if var readable = ReadableText.utf8(of: source, isComplete: isComplete) {
            // Copies share this text but not the chosen encoding, so it has both readings.
            if corrected != nil, let own = ReadableText.utf8(of: bytes, isComplete: isComplete),
                own != readable
            {
                readable += [UInt8(ascii: "\n")] + own
            }
            let text = PlainText.repairing(readable)
            (self.utf8, self.isExtracted) = (text, true)
            self.isTruncated = !isComplete || readable.count > text.count
            return
        }
        var text = PlainText.utf8(of: bytes, isComplete: isComplete) ?? []
        // Copies of a file share its filter but not its chosen encoding, so it has both readings.
        if let corrected, corrected != text { text = corrected + [UInt8(ascii: "\n")] + text }
        (self.utf8, self.isExtracted) = (text, false)
        self.isTruncated = !isComplete && !text.isEmpty
    }

    /// Returns the file's result, given a function that returns one with the filter of a text.
    fileprivate func content(_ indexed: ([UInt8]) -> DerivedContent) -> DerivedContent {
        var content = indexed(self.utf8)
        // Snippets are cut from the stored text, or from the file if there is none.
        if self.isExtracted { content.bytes = self.utf8 }
        content.isTruncated = self.isTruncated
        return content
    }
}
