import OrderedStorage
import Primitives
import Wire

/// Opens a client session. Repeating the command returns the same outcome.
package struct OpenSession: Command {
    package static let rules = CommandRules(
        tag: 1, scope: .anyGroup, proposer: .edge, isIdempotent: true)

    package let session: SessionID
    package init(_ session: SessionID) { self.session = session }

    package enum Outcome: CommandOutcome {
        case sessionOpened(firstSequence: UInt64)

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .sessionOpened(let sequence): writer.write(tag: 6) { $0.write(sequence) }
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            guard try reader.read(UInt8.self) == 6 else { throw reader.unknownOutcome }
            self = .sessionOpened(firstSequence: try reader.read())
        }
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        .sessionOpened(firstSequence: try entry.openSession(self.session))
    }
}

extension OpenSession: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.session.rawValue) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(SessionID(try reader.read()))
    }
}
