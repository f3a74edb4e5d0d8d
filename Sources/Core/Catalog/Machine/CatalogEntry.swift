package import Primitives
internal import Wire

/// The payload of a Raft entry: the leader's timestamp and a batch of commands.
///
/// Commands are length-prefixed, so one that can't be decoded doesn't affect the others. Every
/// replica decodes it as `UnreadableCommand`, whose result is `.malformed`.
package struct CatalogEntry: Equatable, Sendable {
    /// The leader's wall-clock time. The entry's *log time* is the later of this and the previous
    /// entry's log time.
    package let timestamp: Timestamp
    package let commands: [CatalogCommand]

    private static let formatVersion: UInt8 = 4

    package init(timestamp: Timestamp, commands: [CatalogCommand]) {
        self.timestamp = timestamp
        self.commands = commands
    }

    /// Builds a payload from encoded commands, so that a leader can batch them without decoding.
    package static func payload(timestamp: Timestamp, commands: [[UInt8]]) -> [UInt8] {
        var writer = ByteWriter(capacity: commands.reduce(13) { $0 + $1.count + 4 })
        Self.writeHead(timestamp: timestamp, into: &writer)
        writer.writeArray(commands) { $0.writeBytes($1) }
        return writer.bytes
    }

    private static func writeHead(timestamp: Timestamp, into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(timestamp)
    }
}

extension CatalogEntry: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        Self.writeHead(timestamp: self.timestamp, into: &writer)
        writer.write(UInt32(self.commands.count))
        for command in self.commands {
            let lengthOffset = writer.count
            writer.write(UInt32(0))
            command.encode(into: &writer)
            writer.patch(UInt32(writer.count - lengthOffset - 4), at: lengthOffset)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        let timestamp = try reader.readTimestamp()
        let commands = try reader.readArray(
            field: "commands", limit: CatalogLimits.commandsPerEntry
        ) { (reader) throws(FormatError) in
            let bytes = try reader.readBytes(field: "command")
            do throws(FormatError) {
                return try CatalogCommand(decoding: bytes)
            } catch {
                return CatalogCommand(UnreadableCommand())
            }
        }
        self.init(timestamp: timestamp, commands: commands)
    }
}
