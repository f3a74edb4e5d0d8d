import Catalog
import ObjectAccess
import Primitives
import Signing
import Wire

/// The public name of a lease, by which the feed refers to it. It gives no access.
@Wire package struct LeaseID: WireMessage, Hashable {
    package let rawValue: UInt64
}

/// A lease's name and secret. Every use of the lease needs both, and only the answer to the request
/// that created it carries the secret.
@Wire package struct LeaseToken: WireMessage, Hashable {
    static let secretBytes = 16

    @Label("_") package let id: LeaseID
    @Limit(Int.max) package let secret: [UInt8]
}

/// An edge's permission for a cache node to serve one version of one file, with all that it takes.
///
/// See `ops/design/cdn.md`. All durations count from when the cache node sent its request, so
/// that it needs no correct clock.
@Wire package struct ContentLease: WireMessage {
    @Wire package enum Content: WireMessage {
        /// The whole content of a small object.
        @Tag(1) @Limit(Int.max) case inline([UInt8])
        /// The first chunks with their keys, and for a small file perhaps `run.wholeRequest`'s
        /// frames.
        @Tag(2) case chunks(ChunkRun, frames: SealedFrames?)
    }

    /// The conditions under which a lease serves later requests with the same `ReuseKey`.
    @Wire package struct Reuse: WireMessage, Equatable {
        package var lifetime: Duration
        /// The only clients that may be served, or `nil` for all.
        package var network: IPNetwork?
        /// The groups that must all have been confirmed within the staleness bound.
        @Limit(CatalogLimits.groups) package var groups: [GroupID]
        /// The end of the feed when the lease was issued. Its drop has a later position.
        package var position: FeedPosition
        /// How long after `lifetime` it serves the requests that the cluster fails to answer.
        package var staleIfError: Duration = Duration.zero
    }

    package let token: LeaseToken
    package let response: ReadyResponse
    package var content: Content
    /// The conditions of reuse, or `nil` if the lease serves only the request that it answers.
    package let reuse: Reuse?
    /// The path of the tenant that is charged for its use, in pseudonyms.
    @Limit(4, 16) package var tenant: [String] = []

    package var id: LeaseID { self.token.id }
}
