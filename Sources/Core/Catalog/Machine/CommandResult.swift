package import Primitives
internal import Wire

/// The outcome of a command as sessions store it and calls transfer it: a tag and its fields. It is
/// the same on every replica, and a repeated command gets the same one.
///
/// What the bytes mean depends on the type of the command: see `outcome(of:)`.
package struct CommandResult: Equatable, Sendable {
    package let bytes: [UInt8]

    package init(_ outcome: some CommandOutcome) { self.bytes = outcome.encoded }

    package static func refused(_ refusal: CommandRefusal) -> Self { Self(refusal) }

    /// A result that was stored or received.
    init(bytes: ArraySlice<UInt8>) { self.bytes = Array(bytes) }

    /// The outcome of a command of this type. Throws the refusal if the group refused the command.
    package func outcome<Asked: Command>(
        of type: Asked.Type
    ) throws(CommandRefusal) -> Asked.Outcome {
        if let outcome = self.read(as: Asked.Outcome.self) { return outcome }
        throw self.read(as: CommandRefusal.self) ?? .malformed
    }

    /// Nil if the result is no outcome of this kind.
    package func read<Outcome: CommandOutcome>(as type: Outcome.Type) -> Outcome? {
        do throws(FormatError) { return try Outcome(decoding: self.bytes) } catch { return nil }
    }
}

/// The reasons for which a group can refuse any command. A refused command changes nothing.
package enum CommandRefusal: Error, CommandOutcome {
    /// The group's release can't read the command, or this release can't read the result.
    case malformed
    /// The command is for group 0 and was sent to a data group, or the other way round.
    case wrongGroup
    /// The session never existed, has expired, or no longer has the command's result. The command
    /// was not applied now. It is unknown whether it was applied before.
    case sessionUnknown
    /// The group doesn't own the slot. The epoch is the latest that it knows for the slot, or 0 if
    /// it knows none.
    case slotNotOwned(Epoch)
    /// The command read and wrote more than `CatalogLimits.rowsPerCommand` rows, and was rolled back.
    case overBudget
    /// The command wrote a row that breaks an invariant, and was rolled back.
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

// MARK: Without the command's type

extension CommandResult: CustomStringConvertible {
    /// For logs. Outcomes with the same tag have the same name in every command.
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
        result.read(as: Outcome.self).map { "\($0)" }
    }

    fileprivate static func skipOutcome(_ reader: inout ByteReader) -> Bool {
        Outcome.skip(&reader)
    }
}

extension CommandOutcome {
    /// Reads past an outcome. Returns false and reads nothing if the bytes are no outcome of this
    /// kind.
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

    /// Reads what `write` wrote, to the end of the message.
    ///
    /// Results are encoded without their lengths. A single one takes all the remaining bytes, and
    /// this is what clients receive. To find the end of one of several results, this reads it as an
    /// outcome of any command that has its tag: outcomes with the same tag have the same fields in
    /// every command.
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
