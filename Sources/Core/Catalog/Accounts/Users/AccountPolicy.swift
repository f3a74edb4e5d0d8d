import OrderedStorage
import Primitives
import Wire

/// The rules that administrators set for all accounts.
@Wire public struct AccountPolicy: WireMessage, Equatable {
    /// The slot of the policy's row.
    public static let slot = ClusterConfig.slot

    /// Whether users may search for other users and teams.
    public var hasDirectory = true
    /// Whether a password alone only allows setting up two-factor authentication.
    public var requiresTwoFactor = false
    /// The master key of which an administrator has confirmed a copy outside the cluster.
    public var savedMasterKey: MasterKeyID?
}

/// Changes the account policy. A `nil` property leaves its rule unchanged.
@Wire public struct ChangeAccountPolicy: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 120, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    public let hasDirectory: Bool?
    public let requiresTwoFactor: Bool?
    public var savedMasterKey: MasterKeyID?

    public enum Outcome: UInt8, CommandOutcome {
        case policyChanged = 120
    }

    public var slot: Slot? { AccountPolicy.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var policy = try entry.view.get(Tables.accountPolicy[AccountPolicy.slot]) ?? AccountPolicy()
        policy.hasDirectory = self.hasDirectory ?? policy.hasDirectory
        policy.requiresTwoFactor = self.requiresTwoFactor ?? policy.requiresTwoFactor
        policy.savedMasterKey = self.savedMasterKey ?? policy.savedMasterKey
        entry.put(Tables.accountPolicy[AccountPolicy.slot], policy)
        return .policyChanged
    }
}

/// Returns the account policy. The result is never absent.
@Wire public struct AccountPolicyQuery: Query {
    public static let rules = QueryRules(tag: 120, mayAnswerFromMemory: true)

    public var slot: Slot? { AccountPolicy.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<AccountPolicy> {
        .found(try view.get(Tables.accountPolicy[AccountPolicy.slot]) ?? AccountPolicy())
    }
}
