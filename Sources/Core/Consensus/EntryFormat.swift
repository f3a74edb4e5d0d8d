import Primitives
import Wire

/// The encoding of an entry in messages and storage: term u64, kind u8, chain u64, payload length,
/// payload. The index is implied by the message or the row's key.
extension Entry {
    public func encode(into writer: inout ByteWriter) {
        writer.write(self.term.rawValue)
        writer.write(self.kind.rawValue)
        writer.write(self.chain)
        writer.writeBytes(self.payload)
    }

    /// Decodes the entry at `index`. Use `follows(_:)` to verify its chain hash.
    ///
    /// - Throws: `FormatError` if the input is truncated, or the term, kind or payload is invalid.
    public init(at index: LogIndex, from reader: inout ByteReader) throws(FormatError) {
        let term = try reader.readTerm()
        let kindOffset = reader.offset
        guard let kind = EntryKind(rawValue: try reader.read()) else {
            throw .invalid(field: "entry kind", offset: kindOffset)
        }
        let chain = try reader.read(UInt64.self)
        let payload = try reader.readBytes(
            field: "entry payload", limit: Entry.maxPayloadBytes)
        if kind == .configuration, try !Configuration(decoding: payload).isWellFormed {
            throw .invalid(field: "configuration entry", offset: kindOffset)
        }
        self.init(term: term, index: index, kind: kind, payload: Array(payload), chain: chain)
    }
}

extension ByteReader {
    public mutating func readPosition() throws(FormatError) -> LogPosition {
        LogPosition(term: try self.readTerm(), index: try self.readIndex())
    }
}

/// The encoding of an append, in which the entries' indexes follow from `previous`.
extension Append: WireMessage {
    public func encode(into writer: inout ByteWriter) {
        self.previous.encode(into: &writer)
        self.commit.encode(into: &writer)
        writer.write(self.isFlush)
        writer.writeArray(self.entries) { $1.encode(into: &$0) }
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        let previous = try LogAnchor(from: &reader)
        let commit = try reader.readIndex()
        let isFlush = try reader.readBool(field: "flush")
        var index = previous.index
        let entries = try reader.readArray(field: "entries", limit: RaftMessage.maxEntries) {
            (reader) throws(FormatError) -> Entry in
            index = index.next
            return try Entry(at: index, from: &reader)
        }
        self.init(previous: previous, entries: entries, commit: commit, isFlush: isFlush)
    }
}
