import OrderedStorage
import Primitives
import Wire

/// A state change of a group. The leader evaluates it once, and replicates the rows that it
/// writes.
///
/// To add a command, write one file with its rules, fields, outcomes and `apply`, and add a line to
/// `CommandTable`. The rest is derived: how a leader decodes it, who may propose it, whether a
/// leader refuses it on a full disk, how command streams store its outcome, and what
/// `ClusterClient.submit` returns.
///
/// A command is boxed once, when the leader decodes it. `result(in:)` then runs code specialized
/// for its type, so `apply` costs no more than a `switch` over all commands would.
public protocol Command: WireMessage, Equatable {
    /// The command's own outcomes. Any command can also be refused with a `CommandRefusal`.
    associatedtype Outcome: CommandOutcome

    static var rules: CommandRules { get }

    /// The slot whose owner applies the command. It is `nil` if the command concerns the whole
    /// group, or chunks in many slots, whose ownership is then checked one by one.
    var slot: Slot? { get }

    /// Who may propose this command. Implement it only if `rules.proposer` is `nil`.
    var proposer: CommandProposer { get }

    /// Whether this command permanently enlarges the state. Leaders refuse such commands while
    /// disks are full. Implement it only if the answer depends on the command's fields.
    ///
    /// It is false for every command needed to sign in, read, delete or revoke (promise P8). That
    /// includes setting a role, which may be a downgrade.
    var grows: Bool { get }

    /// Applies the command and returns its outcome. A refused command must change nothing: it
    /// either returns before its first write or throws `OpenEntry.abort(with:)`.
    ///
    /// - Throws: `StoreError.aborted` to roll the command back, or another `StoreError` if the
    ///   store fails or holds a corrupt row.
    func apply(to entry: OpenEntry) throws(StoreError) -> Outcome

    /// Calls `apply` and encodes the outcome. The single default implementation is specialized for
    /// each command type.
    func result(in entry: OpenEntry) throws(StoreError) -> CommandResult
}

extension Command {
    public var slot: Slot? { nil }
    /// Defaults to the leader if neither the rules nor the command specify a proposer.
    public var proposer: CommandProposer { Self.rules.proposer ?? .leader }
    public var grows: Bool { Self.rules.grows }

    public func result(in entry: OpenEntry) throws(StoreError) -> CommandResult {
        CommandResult(try self.apply(to: entry))
    }

    fileprivate func isEqual(to other: any Command) -> Bool { (other as? Self) == self }
}

/// The static properties of a command type.
@Memberwise public struct CommandRules: Sendable {
    /// The number with which the encoded command begins; see `CommandTag`. Other releases send it,
    /// so it is never changed or reused.
    public let tag: UInt16
    public let scope: CommandScope
    /// Who may propose the command, or `nil` if that depends on its fields and it implements
    /// `Command.proposer`.
    public let proposer: CommandProposer?
    /// Whether applying the command twice is harmless, so that it needs no command stream.
    public private(set) var isIdempotent: Bool = false
    /// The default value of `Command.grows`.
    public private(set) var grows: Bool = false
    /// Whether it deletes a drive's trash or versions at a user's wish. An edge then submits it
    /// only for a recent sign-in, whatever the API.
    public private(set) var destroysHistory: Bool = false
}

/// The groups that accept a command.
public enum CommandScope: Sendable {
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

/// A type-erased command, encoded as its tag followed by its fields.
public struct AnyCommand: Equatable, Sendable {
    public let command: any Command

    public init(_ command: any Command) { self.command = command }

    public var rules: CommandRules { type(of: self.command).rules }
    public var slot: Slot? { self.command.slot }
    public var proposer: CommandProposer { self.command.proposer }
    public var grows: Bool { self.command.grows }
    public var isIdempotent: Bool { self.rules.isIdempotent }

    public static func == (a: Self, b: Self) -> Bool { a.command.isEqual(to: b.command) }
}

/// A placeholder for a command that this release can't decode, which lets the rest of its entry be
/// evaluated. It is never encoded.
@Wire struct UnreadableCommand: Command {
    static let rules = CommandRules(tag: 0, scope: .anyGroup, proposer: .leader, isIdempotent: true)

    enum Outcome: UInt8, CommandOutcome {
        case malformed = 1
    }

    func apply(to entry: OpenEntry) throws(StoreError) -> Outcome { .malformed }
}
