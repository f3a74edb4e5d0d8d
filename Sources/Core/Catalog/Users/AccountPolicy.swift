import OrderedStorage
import Primitives
import Wire

/// The rules that administrators set for all accounts.
package struct AccountPolicy: Equatable, Sendable {
    /// The slot of the policy's row. It is arbitrary, but never changes. Unlike a row of group 0, a
    /// slot's row is backed up and accepts administrators' commands without further code.
    package static let slot = Slot(rawValue: 1_024)

    /// Whether users may search for other users and teams.
    package var hasDirectory = true
    /// Whether a password alone only allows setting up two-factor authentication.
    package var requiresTwoFactor = false

    package init() {}
}

enum AccountPolicyRows: SlotRowKind {
    static let section: UInt8 = 46
    static let firstByte: CatalogKeys.Kind? = .accountPolicy
    static let key = CatalogKeys.key(.accountPolicy) { $0.write(AccountPolicy.slot.rawValue) }

    static func policy(in view: CatalogView) throws(StoreError) -> AccountPolicy {
        try view.row(CatalogFamilies.rows, self.key, as: AccountPolicy.self) ?? AccountPolicy()
    }
}

/// Changes the account policy. A `nil` property leaves its rule unchanged.
package struct ChangeAccountPolicy: Command {
    package static let rules = CommandRules(
        tag: 120, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    package let hasDirectory: Bool?
    package let requiresTwoFactor: Bool?

    package init(hasDirectory: Bool?, requiresTwoFactor: Bool?) {
        self.hasDirectory = hasDirectory
        self.requiresTwoFactor = requiresTwoFactor
    }

    package enum Outcome: UInt8, CommandOutcome {
        case policyChanged = 120
    }

    package var slot: Slot? { AccountPolicy.slot }

    package func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var policy = try AccountPolicyRows.policy(in: entry.view)
        policy.hasDirectory = self.hasDirectory ?? policy.hasDirectory
        policy.requiresTwoFactor = self.requiresTwoFactor ?? policy.requiresTwoFactor
        entry.put(CatalogFamilies.rows, AccountPolicyRows.key, policy.encoded)
        return .policyChanged
    }
}

/// Returns the account policy. The result is never absent.
package struct AccountPolicyQuery: Query {
    package static let rules = QueryRules(tag: 120, answerTag: 120, mayAnswerFromMemory: true)

    package init() {}

    package var slot: Slot? { AccountPolicy.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<AccountPolicy> {
        .found(try AccountPolicyRows.policy(in: view))
    }

    package func encode(into writer: inout ByteWriter) {}
    package init(from reader: inout ByteReader) throws(FormatError) {}
}

extension AccountPolicy: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.hasDirectory)
        writer.write(self.requiresTwoFactor)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.hasDirectory = try reader.readBool()
        self.requiresTwoFactor = try reader.readBool()
    }
}

extension ChangeAccountPolicy: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptional(self.hasDirectory) { $0.write($1) }
        writer.writeOptional(self.requiresTwoFactor) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        func flag(_ reader: inout ByteReader) throws(FormatError) -> Bool { try reader.readBool() }
        self.hasDirectory = try reader.readOptional(flag)
        self.requiresTwoFactor = try reader.readOptional(flag)
    }
}
