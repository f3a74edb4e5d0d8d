import Primitives
import Wire

/// An encoded command outcome, as stored in sessions and sent between nodes. It is identical on
/// every replica, and a duplicate command gets the same result.
///
/// Its meaning depends on the command's type; see `outcome(of:)`.
package struct CommandResult: Equatable, Sendable {
    package let bytes: [UInt8]

    package init(_ outcome: some CommandOutcome) { self.bytes = outcome.encoded }

    package static func refused(_ refusal: CommandRefusal) -> Self { Self(refusal) }

    /// Wraps stored or received bytes.
    init(bytes: ArraySlice<UInt8>) { self.bytes = Array(bytes) }

    /// Decodes the outcome of a command of the given type.
    ///
    /// - Throws: The group's refusal, or `.malformed` if the bytes are neither outcome nor refusal.
    package func outcome<C: Command>(
        of type: C.Type
    ) throws(CommandRefusal) -> C.Outcome {
        if let outcome = self.read(as: C.Outcome.self) { return outcome }
        throw self.read(as: CommandRefusal.self) ?? .malformed
    }

    /// Decodes the result as the given outcome type, or returns `nil` if it isn't one.
    package func read<Outcome: CommandOutcome>(as type: Outcome.Type) -> Outcome? {
        do throws(FormatError) { return try Outcome(decoding: self.bytes) } catch { return nil }
    }
}

/// A reason for refusing any kind of command. A refused command changes nothing.
package enum CommandRefusal: Error, CommandOutcome {
    /// The group can't decode the command, or this release can't decode the result.
    case malformed
    /// A command for group 0 was sent to a data group, or vice versa.
    case wrongGroup
    /// The session doesn't exist, has expired, no longer holds the command's result, or has another
    /// command under its number. It was not applied this time, but may have been earlier.
    case sessionUnknown
    /// The group doesn't own the slot. The epoch is the latest it knows for the slot, or 0.
    case slotNotOwned(Epoch)
    /// The command exceeded `CatalogLimits.rowsPerCommand` or `entryBytes`, and was rolled back.
    case overBudget
    /// The command read or wrote an invalid row, and was rolled back.
    case invalidRow

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .malformed: writer.write(UInt8(1))
        case .wrongGroup: writer.write(UInt8(2))
        case .sessionUnknown: writer.write(UInt8(3))
        case .slotNotOwned(let epoch): writer.write(tag: 4) { $0.write(epoch.rawValue) }
        case .overBudget: writer.write(UInt8(254))
        case .invalidRow: writer.write(UInt8(255))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1: self = .malformed
        case 2: self = .wrongGroup
        case 3: self = .sessionUnknown
        case 4: self = .slotNotOwned(Epoch(try reader.read()))
        case 254: self = .overBudget
        case 255: self = .invalidRow
        default: throw reader.unknownOutcome
        }
    }
}

extension CommandRefusal: CustomStringConvertible {
    package var description: String {
        switch self {
        case .malformed: "the command or its result could not be decoded"
        case .wrongGroup: "the command was sent to the wrong kind of group"
        case .sessionUnknown: "the session is unknown or has expired"
        case .slotNotOwned(let epoch): "the group does not own the slot (epoch \(epoch.rawValue))"
        case .overBudget: "the command accessed too much data"
        case .invalidRow: "the command read or would have written an invalid row"
        }
    }
}

// MARK: Without the command's type

extension CommandResult: CustomStringConvertible {
    /// The outcome in words, for logs. If commands share a tag, the first one in `CommandTable`
    /// names it, so prefer the typed outcome where the command is known.
    package var description: String {
        if let refusal = self.read(as: CommandRefusal.self) { return "\(refusal)" }
        for type in CommandTable.commands {
            if let text = type.describe(self) { return text }
        }
        return "unknown outcome \(Hex.encode(self.bytes))"
    }
}

extension Command {
    fileprivate static func describe(_ result: CommandResult) -> String? {
        guard let outcome = result.read(as: Outcome.self) else { return nil }
        if let described = outcome as? any CustomStringConvertible { return described.description }
        let payload = Mirror(reflecting: outcome).children.first
        let name = payload?.label ?? "\(outcome)"
        let words = name.map { $0.isUppercase ? " " + $0.lowercased() : String($0) }.joined()
        guard let detail = payload?.value as? any CustomStringConvertible,
            !(detail is any Collection)
        else { return words }
        return "\(words) (\(detail))"
    }

    fileprivate static func skipOutcome(_ reader: inout ByteReader) -> Bool {
        Outcome.skip(&reader)
    }
}

extension CommandOutcome {
    /// Skips one outcome of this type. Returns false without advancing if the bytes aren't one.
    fileprivate static func skip(_ reader: inout ByteReader) -> Bool {
        var ahead = reader
        do throws(FormatError) { _ = try Self(from: &ahead) } catch { return false }
        reader = ahead
        return true
    }
}

extension CommandResult {
    package static func write(_ results: [CommandResult], into writer: inout ByteWriter) {
        writer.writeArray(results) { $0.writeRaw($1.bytes) }
    }

    /// Reads the results written by `write`, which must extend to the end of the message.
    ///
    /// Results have no length prefix. A single result, which is what clients receive, takes all
    /// remaining bytes. With several, each is delimited by decoding it as an outcome of any command
    /// that uses its tag, since equal tags have equal fields.
    ///
    /// - Throws: `FormatError` if there are more than `limit` results, or one has an unknown tag.
    package static func readAll(
        from reader: inout ByteReader, limit: Int
    ) throws(FormatError) -> [CommandResult] {
        let count = Int(try reader.read(UInt32.self))
        guard count <= limit, count <= reader.remaining else {
            throw .tooLarge(field: "results", size: count, limit: min(limit, reader.remaining))
        }
        guard count != 1 else { return [CommandResult(bytes: reader.readRest())] }
        var results: [CommandResult] = []
        for _ in 0..<count {
            let start = reader
            let isKnown =
                CommandRefusal.skip(&reader)
                || CommandTable.commands.contains { $0.skipOutcome(&reader) }
            guard isKnown else {
                throw .invalid(field: "command result", offset: reader.offset)
            }
            var whole = start
            results.append(CommandResult(bytes: try whole.readRaw(reader.offset - start.offset)))
        }
        return results
    }
}
