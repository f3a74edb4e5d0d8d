import CachePolicy
import Catalog
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// What an edge remembers about a lease.
final class IssuedLease: Sendable {
    /// The conditions of a reusable lease. It is a class, or each hit would retain all its arrays.
    @Memberwise final class Options: Sendable {
        let limits: Authorization.Limits
        let lifetime: Duration
        /// See `ContentLease.Reuse`.
        let staleIfError: Duration
        /// The groups whose streams invalidate `targets`.
        let groups: [GroupID]
        /// The invalidations that drop the lease. There is at least one.
        let targets: [InvalidationTarget]
        /// Whether the content is an object, and not a file of a drive.
        let isInBucket: Bool
        /// Whether an edge asks the groups for a read index before each reuse. Cache nodes never
        /// do.
        let needsReadIndex: Bool
    }

    /// The state of a cache node's transfers.
    struct Transfers: Sendable {
        var lastActive: Instant
        /// Whether a task repeats the checks, and whether it is in the middle of them.
        var isMonitored = false
        var isValidating = false
        var isRevoked = false
        /// The chunks that were asked for last. Loading others may take a query.
        var run: ChunkRun?
    }

    /// An allowance for the checks, the index and the list of chunks.
    private static let overheadBytes = 3_072

    let key: LeaseIndex.Key
    /// The order of issue.
    let number: UInt64
    let issued: Instant
    let response: ReadyResponse
    let content: ReadableContent
    /// The checks that authorized the request.
    let access: Authorization
    /// Who is charged for its use.
    let tenant = TenantContext.current.tenant
    /// See `APIExchange.user`.
    let user: String?
    let audit: ReadAudit.Recorder?
    /// The hash by which rate limits know the session, if the lease has a `SessionKey`.
    let session: UInt64?
    /// The conditions of reuse, or `nil` if the lease serves one request.
    let options: Options?
    let sizeBytes: Int
    let transfers: Mutex<Transfers>

    init(
        _ key: LeaseIndex.Key, number: UInt64, _ response: ReadyResponse,
        _ content: ReadableContent,
        options: Options?, audit: ReadAudit.Recorder?, for exchange: APIExchange
    ) {
        self.key = key
        self.number = number
        self.issued = exchange.loop.now
        self.response = response
        self.content = content
        // The request's own authorization would retain its connection.
        self.access = Authorization(on: exchange.loop)
        self.access.adoptChecks(of: exchange.authorization)
        (self.user, self.audit) = (exchange.user, audit)
        self.session = exchange.requestClass.sessionKey.flatMap { _ in exchange.sessionHash }
        self.options = options
        self.transfers = Mutex(Transfers(lastActive: self.issued))
        let contentBytes =
            switch content {
            case .inline(let bytes): bytes.count
            case .chunks: Int(min(response.head.size >> 15, 1 << 16))
            }
        self.sizeBytes =
            Self.overheadBytes + response.sizeBytes + 2 * exchange.head.sizeBytes + contentBytes
    }
}
