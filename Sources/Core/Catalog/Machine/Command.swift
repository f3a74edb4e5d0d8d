package import OrderedStorage
package import Primitives
package import Wire

/// A command to a group. Every replica applies the same commands in the same order, and decides
/// their outcomes then.
///
/// A command is one file, with its tag, its rules, its codec, its outcomes and its `apply`, and one
/// line in `CommandTable`. Everything else is derived from them: how an entry decodes it, who may
/// propose it, whether a leader refuses it on a full disk, how its session remembers the outcome,
/// and what `ClusterClient.submit` returns.
///
/// A command is boxed once, when its entry is read. `result(in:)` then runs code that was compiled
/// for its type, so `apply` costs no more than in a `switch` over all commands.
package protocol Command: WireMessage, Equatable {
    /// The outcomes of this command, apart from those that every command can have
    /// (`CommandRefusal`).
    associatedtype Outcome: CommandOutcome

    static var rules: CommandRules { get }

    /// The slot whose owner decides the command. Nil for a command that concerns a whole group, or
    /// chunks of many slots: then the group decides each chunk by its own slot.
    var slot: Slot? { get }

    /// Who may propose this command. Implemented only if `rules` name no proposer.
    var proposer: CommandProposer { get }

    /// Whether the group's leader may propose this command for a user who has proven this.
    func isAllowed(to proof: PersonalProof) -> Bool

    /// Whether this command permanently enlarges the state. A leader refuses such commands while
    /// disks are full. Implemented only if it depends on the command's fields.
    ///
    /// It is false for every command that signing in, reading, deleting or revoking needs (promise
    /// P8). That includes setting a role, which may be a downgrade.
    var grows: Bool { get }

    /// Decides the command and writes what it changes. A command that is refused must change nothing:
    /// it returns before its first write, or throws `OpenEntry.abort(with:)`.
    func apply(to entry: OpenEntry) throws(StoreError) -> Outcome

    /// Calls `apply` and returns the outcome as it is stored. There is one implementation, which is
    /// compiled separately for each type.
    func result(in entry: OpenEntry) throws(StoreError) -> CommandResult
}

extension Command {
    package var slot: Slot? { nil }
    /// Only the leader, if neither the rules nor the command say otherwise.
    package var proposer: CommandProposer { Self.rules.proposer ?? .leader }
    package var grows: Bool { Self.rules.grows }
    package func isAllowed(to proof: PersonalProof) -> Bool { false }

    package func result(in entry: OpenEntry) throws(StoreError) -> CommandResult {
        CommandResult(try self.apply(to: entry))
    }

    fileprivate func isEqual(to other: any Command) -> Bool { (other as? Self) == self }
}

/// The rules for all commands of a type.
package struct CommandRules: Sendable {
    /// The first byte of the encoded command. Logs keep it, so it never changes and is never used again.
    package let tag: UInt8
    package let scope: CommandScope
    /// Nil if it depends on the command. Such a command implements `proposer`.
    package let proposer: CommandProposer?
    /// Whether applying the command twice does no harm. Such a command needs no session.
    package let mayRepeat: Bool
    package let grows: Bool

    package init(
        tag: UInt8, scope: CommandScope, proposer: CommandProposer?, mayRepeat: Bool = false,
        grows: Bool = false
    ) {
        self.tag = tag
        self.scope = scope
        self.proposer = proposer
        self.mayRepeat = mayRepeat
        self.grows = grows
    }
}

/// The groups that carry out a command.
package enum CommandScope: Sendable {
    case anyGroup
    case dataGroups
    case systemGroup

    func contains(_ group: GroupID) -> Bool {
        switch self {
        case .anyGroup: true
        case .dataGroups: group != .system
        case .systemGroup: group == .system
        }
    }
}

/// A command of any type. It is encoded as its tag, followed by its fields.
package struct AnyCommand: Equatable, Sendable {
    package let command: any Command

    package init(_ command: any Command) { self.command = command }

    package var rules: CommandRules { type(of: self.command).rules }
    package var slot: Slot? { self.command.slot }
    package var proposer: CommandProposer { self.command.proposer }
    package var grows: Bool { self.command.grows }
    package func isAllowed(to proof: PersonalProof) -> Bool { self.command.isAllowed(to: proof) }
    package var mayRepeat: Bool { self.rules.mayRepeat }

    package static func == (a: Self, b: Self) -> Bool { a.command.isEqual(to: b.command) }
}

extension AnyCommand: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.rules.tag)
        self.command.encode(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let type = CommandTable.type(of: try reader.read()) else {
            throw .invalid(field: "operation", offset: at)
        }
        self.init(try type.init(from: &reader))
    }
}

/// Takes the place of a command that this release can't read, so that the other commands of the
/// entry are still applied. It is never written.
struct UnreadableCommand: Command {
    static let rules = CommandRules(tag: 0, scope: .anyGroup, proposer: .leader, mayRepeat: true)

    enum Outcome: UInt8, CommandOutcome {
        case malformed = 1
    }

    func apply(to entry: OpenEntry) throws(StoreError) -> Outcome { .malformed }
    func encode(into writer: inout ByteWriter) {}
    init(from reader: inout ByteReader) throws(FormatError) {}
    init() {}
}
