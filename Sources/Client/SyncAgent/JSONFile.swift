import Formats
import IORuntime
import Primitives

/// A small file of the agent with one JSON value per line. A line that a crash has torn is skipped.
struct JSONFile<Value: Codable> {
    private static var maxBytes: UInt64 { 1 << 30 }

    let tree: any FolderTree
    let path: [UInt8]

    /// Returns the values, of which a missing file has none. Fails with EFBIG above `maxBytes`.
    func read() throws(FileError) -> [Value] {
        let file: any File
        do { file = try self.tree.open(self.path, .read) } catch .notFound { return [] }
        defer { file.close() }
        let sizeBytes = try file.sizeBytes()
        guard sizeBytes <= Self.maxBytes else {
            throw .system(call: "read", path: String(repairing: self.path), errno: 27)
        }
        return try file.read(Int(sizeBytes), at: 0)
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

    var draft: Self { Self(tree: self.tree, path: self.path + ".new".utf8) }

    /// Replaces all values durably. After a crash, call `finishReplacing` before `read`.
    func replace(with values: [Value]) throws(FileError) {
        try self.finishReplacing()
        for value in values { try self.draft.append(value) }
        try self.tree.sync([self.draft.path])
        try self.remove()
        try self.finishReplacing()
        try self.tree.sync([self.path, self.draft.path])
    }

    func finishReplacing() throws(FileError) {
        guard try self.tree.status(self.draft.path) != nil else { return }
        do { try self.tree.rename(self.draft.path, to: self.path) } catch .exists {
            try self.draft.remove()
        }
    }

    func remove() throws(FileError) {
        do { try self.tree.remove(self.path) } catch .notFound {}
    }
}
