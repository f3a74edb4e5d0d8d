import Formats
import IORuntime
import Primitives

/// A small file of the agent with one JSON value per line. A line that a crash has torn is skipped.
struct JSONFile<Value: Codable> {
    private static var maxBytes: UInt64 { 16 << 20 }

    let tree: any FolderTree
    let path: [UInt8]

    /// Returns the values, of which a missing file has none.
    func read() throws(FileError) -> [Value] {
        let file: any File
        do { file = try self.tree.open(self.path, .read) } catch .notFound { return [] }
        defer { file.close() }
        return try file.read(Int(min(file.sizeBytes(), Self.maxBytes)), at: 0)
            .split(separator: UInt8(ascii: "\n"))
            .compactMap { JSONValue(Array($0))?.decode(as: Value.self) }
    }

    /// Adds a value, without making it durable.
    func append(_ value: Value) throws(FileError) {
        let line: [UInt8]
        do { line = try JSONValue(encoding: value).line } catch {
            brokenInvariant("strings and integers can be encoded")
        }
        let file = try self.tree.open(self.path, .openOrCreate)
        defer { file.close() }
        try file.write([UInt8(ascii: "\n")] + line, at: file.sizeBytes())
    }

    func remove() throws(FileError) {
        do { try self.tree.remove(self.path) } catch .notFound {}
    }
}
