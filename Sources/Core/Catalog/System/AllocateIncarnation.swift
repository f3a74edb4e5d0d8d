package import OrderedStorage
package import Primitives
internal import Wire

/// Allocates a new, unique incarnation. Repeating the command merely skips a number.
package struct AllocateIncarnation: Command {
    package static let rules = CommandRules(
        tag: 35, scope: .systemGroup, proposer: .edge, isIdempotent: true)

    package init() {}

    package enum Outcome: CommandOutcome {
        case incarnation(UInt64)

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .incarnation(let number): writer.write(tag: 69) { $0.write(number) }
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            guard try reader.read(UInt8.self) == 69 else { throw reader.unknownOutcome }
            self = .incarnation(try reader.read())
        }
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let incarnation = try entry.view.maxIncarnation() + 1
        entry.put(CatalogFamilies.rows, CatalogKeys.incarnation, StoredCount(incarnation).row)
        return .incarnation(incarnation)
    }
}

extension AllocateIncarnation: WireMessage {
    package func encode(into writer: inout ByteWriter) {}
    package init(from reader: inout ByteReader) throws(FormatError) {}
}
