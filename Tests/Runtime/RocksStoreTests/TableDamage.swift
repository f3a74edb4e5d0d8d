import Foundation

/// One way to damage a table file.
struct TableDamage: CustomStringConvertible {
    enum Kind {
        case flip(offset: Int)
        case truncate(sizeBytes: Int)
        case delete
    }

    /// The file's name within its store.
    let table: String
    /// The part of the file that is hit, for messages.
    let part: String
    let kind: Kind

    var description: String { "\(self.table), \(self.part), \(self.kind)" }

    /// Whether a checksum covers the damage, so that any error must be `StoreError.corrupt`.
    var failsChecksum: Bool {
        if case .flip = self.kind { self.part != "footer" } else { false }
    }

    func apply(in store: String) throws {
        let file = URL(fileURLWithPath: "\(store)/\(self.table)")
        var bytes = try Data(contentsOf: file)
        switch self.kind {
        case .flip(let offset): bytes[offset] ^= 0x10
        case .truncate(let sizeBytes): bytes = bytes.prefix(sizeBytes)
        case .delete: return try FileManager.default.removeItem(at: file)
        }
        // Written in place, so that a store that has the file open sees the change.
        try bytes.write(to: file)
    }

    static func tables(in store: String) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: store)
            .filter { $0.hasSuffix(".sst") }.sorted()
    }

    /// Returns a flipped bit in every block of every table, and the loss of all or part of each.
    ///
    /// A table has data blocks, filter partitions, a filter, index partitions, an index, range
    /// deletions, properties, a metaindex and a footer, in this order. The footer and the metaindex
    /// locate all but the data blocks and the partitions. A small table has one partition of each
    /// kind, which ends where the filter or the index begins.
    static func all(in store: String, minBlockBytes: Int) throws -> [TableDamage] {
        try self.tables(in: store).flatMap { table in
            let bytes = [UInt8](try Data(contentsOf: URL(fileURLWithPath: "\(store)/\(table)")))
            let blocks = self.namedBlocks(in: bytes)
            let firstNamed = blocks.map(\.offset).min() ?? 0
            var flips = stride(from: 0, to: firstNamed, by: minBlockBytes).map { ("data", $0) }
            for (name, offset) in blocks {
                flips.append((name, offset + 1))
                if name.contains("filter") || name == "index", offset > Self.trailerBytes {
                    flips.append(("partition of \(name)", offset - Self.trailerBytes - 1))
                }
            }
            // The kind of checksum, a block's position, the format's version, the magic number.
            flips += [0, 1, 41, 50].map { ("footer", bytes.count - Self.footerBytes + $0) }
            let losses = [0, bytes.count / 2, bytes.count - 1].map(Kind.truncate) + [.delete]
            return flips.map { TableDamage(table: table, part: $0, kind: .flip(offset: $1)) }
                + losses.map { TableDamage(table: table, part: "file", kind: $0) }
        }
    }

    private static let footerBytes = 53
    /// Each block is followed by its kind of compression and its checksum.
    private static let trailerBytes = 5

    /// Reads the footer and the metaindex of a table in format 5 (RocksDB's table/format.h).
    private static func namedBlocks(in bytes: [UInt8]) -> [(name: String, offset: Int)] {
        var position = bytes.count - Self.footerBytes + 1
        func number() -> Int {
            let digits = bytes[position...].prefix { $0 >= 0x80 }.count + 1
            defer { position += digits }
            return bytes[position..<position + digits].reversed()
                .reduce(0) { $0 << 7 | Int($1 & 0x7f) }
        }
        let (metaindex, metaindexBytes) = (number(), number())
        var blocks = [(name: "metaindex", offset: metaindex), (name: "index", offset: number())]
        // The block ends with four bytes for each entry, and four for their count.
        let entryCount = Int(bytes[metaindex + metaindexBytes - 4])
        position = metaindex
        for _ in 0..<entryCount {
            let (_, nameBytes, valueBytes) = (number(), number(), number())
            let name = String(decoding: bytes[position..<position + nameBytes], as: UTF8.self)
            let next = position + nameBytes + valueBytes
            position += nameBytes
            blocks.append((name, number()))
            position = next
        }
        return blocks
    }
}
