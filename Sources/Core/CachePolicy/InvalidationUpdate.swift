import Primitives
import Wire

/// A message from a replica to the edges that follow its group's invalidations.
package enum InvalidationUpdate: Equatable, Sendable {
    /// All names invalidated by the entries in `after + 1...through`, in log order.
    case names([InvalidatedName], after: LogIndex, through: LogIndex)
    /// The replica no longer has invalidations that far back. The edge must drop all values that it
    /// read before this index.
    case reset(LogIndex)

    /// The maximum number of names per message, at 16 bytes each. An entry with more invalidates
    /// everything.
    package static let maxNames = 4_096
}

/// A name and the log entry that invalidated it.
package struct InvalidatedName: Hashable, Sendable {
    package let index: LogIndex
    package let hash: NameHash

    package init(index: LogIndex, hash: NameHash) {
        self.index = index
        self.hash = hash
    }
}

extension InvalidationUpdate: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        switch self {
        case .names(let names, let after, let through):
            writer.write(UInt8(1))
            writer.write(after.rawValue)
            writer.write(through.rawValue)
            writer.writeArray(names) {
                $0.write($1.index.rawValue)
                $0.write($1.hash.rawValue)
            }
        case .reset(let index):
            writer.write(UInt8(2))
            writer.write(index.rawValue)
        }
    }

    /// Decodes an update.
    ///
    /// - Throws: `FormatError` if it is malformed, or its names are out of order or out of range.
    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            let after = LogIndex(try reader.read())
            let through = LogIndex(try reader.read())
            guard after <= through else { throw .invalid(field: "through", offset: at) }
            var previous = after
            let names = try reader.readArray(
                field: "names", limit: Self.maxNames
            ) { (reader) throws(FormatError) in
                let at = reader.offset
                let name = InvalidatedName(
                    index: LogIndex(try reader.read()),
                    hash: NameHash(rawValue: try reader.read()))
                guard after < name.index, previous <= name.index, name.index <= through else {
                    throw .invalid(field: "name", offset: at)
                }
                previous = name.index
                return name
            }
            self = .names(names, after: after, through: through)
        case 2: self = .reset(LogIndex(try reader.read()))
        default: throw .invalid(field: "update kind", offset: at)
        }
    }
}
