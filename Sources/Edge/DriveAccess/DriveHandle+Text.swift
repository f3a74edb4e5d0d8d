import Catalog
import Formats
import IORuntime
import ObjectAccess
import Primitives

extension DriveHandle {
    /// A text, and two conversions of three times its size, with their copies.
    private static let memoryPerTextByte = 8

    /// Reads as much of a file as search does, so that both decide on the same encoding, and
    /// records the read in the audit log.
    ///
    /// - Parameter encoding: An encoding to use instead of the file's own.
    /// - Returns: `nil` for a folder or binary content.
    package func text(
        of found: FoundItem, as encoding: TextEncoding?, reserving memory: RequestMemory,
        on loop: any EventLoop
    ) async throws -> DecodedText? {
        guard let object = found.object, let current = found.item.file else { return nil }
        self.access.reads.note(found.item, in: self.name, by: self.subject, on: loop)
        let size = min(Int(clamping: object.head.size), PlainText.maxBytes)
        try await memory.reserve(forDocumentOf: Self.memoryPerTextByte * size, growth: 0)
        let reader = try await self.read(object, on: loop)
        let bytes = try await reader.collect(0..<UInt64(PlainText.maxBytes))
        let isComplete = UInt64(bytes.count) == object.head.size
        var chosen = current.details.encoding
        if object.head.version != current.head.version { chosen = chosen?.inherited }
        let hint = encoding.map { DecodedText.Hint.chosen($0) } ?? chosen?.hint
        return await self.access.environment.blocking(.compute) { () -> DecodedText? in
            DecodedText(bytes, isComplete: isComplete, hint: hint)
        }
    }
}
