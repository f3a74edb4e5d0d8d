import Catalog
import PeerTransport
import Primitives
import Wire

/// A command on its way to the leader's evaluation.
///
/// A node's own command stays a value until it is sent to another node. One that has arrived stays
/// encoded, so that the leader decodes it outside its event loop. So does one that exceeds a limit,
/// which then gets the same result everywhere.
package struct ProposedCommand: Equatable, Sendable {
    private enum Form {
        case value(CatalogCommand)
        case encoded([UInt8])
    }

    private let form: Form
    /// The size of `bytes`.
    package let sizeBytes: Int

    package init(_ command: CatalogCommand) {
        guard let sizeBytes = command.checkedSize else {
            self = Self(encoded: command.encoded)
            return
        }
        self = Self(form: .value(command), sizeBytes: sizeBytes)
    }

    package init(encoded bytes: [UInt8]) {
        self.init(form: .encoded(bytes), sizeBytes: bytes.count)
    }

    private init(form: Form, sizeBytes: Int) {
        self.form = form
        self.sizeBytes = sizeBytes
    }

    /// The encoded `CatalogCommand`.
    package var bytes: [UInt8] {
        switch self.form {
        case .value(let command): command.encoded
        case .encoded(let bytes): bytes
        }
    }

    /// The tag of the command's type, or 0 if it is malformed.
    package var tag: UInt16 {
        switch self.form {
        case .value(let command): command.operation.rules.tag
        case .encoded(let bytes): CatalogCommand.peek(bytes).tag
        }
    }

    /// The command to evaluate, which is a placeholder if it can't be decoded.
    package var command: CatalogCommand {
        switch self.form {
        case .value(let command): command
        case .encoded(let bytes): CatalogCommand(reading: bytes[...])
        }
    }

    package static func == (a: Self, b: Self) -> Bool { a.bytes == b.bytes }

    func encode(into writer: inout ByteWriter) { writer.writeBytes(self.bytes) }

    func measure(into tally: inout WireTally) {
        tally.add(length: self.sizeBytes, limit: PeerLimits.bodyLimitBytes)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        let bytes = try reader.readBytes(field: "commands", limit: PeerLimits.bodyLimitBytes)
        self.init(encoded: Array(bytes))
    }
}

extension ProposeRequest {
    package init(group: GroupID, _ commands: [CatalogCommand]) {
        self.init(group: group, commands: commands.map { ProposedCommand($0) })
    }

    package init(group: GroupID, encoded commands: [[UInt8]], deadline: Timestamp? = nil) {
        self.init(
            group: group, commands: commands.map { ProposedCommand(encoded: $0) },
            deadline: deadline)
    }
}
