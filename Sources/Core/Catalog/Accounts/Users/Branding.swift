import OrderedStorage
import Primitives
import Wire

/// The organization's name, color and logo, for sign-in and public pages. What is empty or `nil`
/// stays Holdfast's own.
@Wire public struct Branding: WireMessage, Equatable {
    public static let maxLogoBytes = 96 << 10

    @Limit(CatalogLimits.userLabelBytes) public var name: String = ""
    /// The color as 0xRRGGBB.
    public var color: UInt32? = nil
    /// A PNG image. No node decodes it.
    @Limit(Self.maxLogoBytes) public var logo: [UInt8] = []
}

/// Replaces the branding.
@Wire public struct SetBranding: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 181, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let branding: Branding

    public enum Outcome: UInt8, CommandOutcome {
        case brandingSet = 181
    }

    public var slot: Slot? { AccountPolicy.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool { proof.isAdministrator }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        entry.put(Tables.branding[AccountPolicy.slot], self.branding)
        return .brandingSet
    }
}

/// Returns the branding. The result is never absent.
@Wire public struct BrandingQuery: Query {
    public static let rules = QueryRules(tag: 181, mayAnswerFromMemory: false)

    public var slot: Slot? { AccountPolicy.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Branding> {
        .found(try view.get(Tables.branding[AccountPolicy.slot]) ?? Branding())
    }
}
