import Catalog
import OrderedStorage
import Placement
import Primitives

/// The due rows of a group's queues, read from one snapshot. Each list fits into one command.
package struct SweepPage: Equatable, Sendable {
    /// Uploads without a new part since `abandonedSince`.
    package private(set) var abandoned: [UploadName] = []
    package private(set) var abandonedSince = Timestamp(milliseconds: 0)
    /// Multipart manifests without references.
    package private(set) var unreferenced: [UnreferencedManifest] = []
    /// Chunks to mark for deletion.
    package private(set) var markable: [ChunkKey] = []
    /// Marked chunks whose grace period has ended.
    package private(set) var deletable: [ChunkKey] = []
    /// Tombstones that can be purged.
    package private(set) var forgettable: [ChunkKey] = []
    /// Deletions that a removed node will never confirm.
    package private(set) var stranded: [ConfirmDeletions] = []
}

/// Turns a `SweepPage` into commands. Pure; each command is validated again when it is applied.
package enum SweepPlan {
    /// Returns the commands in order.
    ///
    /// - Parameter homes: Returns a chunk's homes in the latest layout.
    package static func steps(
        for page: SweepPage, grace: Duration, homes: (ChunkName) -> [NodeID]
    ) -> [SweepStep] {
        var steps: [SweepStep] = []
        for upload in page.abandoned {
            let abort = AbortUpload(upload: upload, untouchedSince: page.abandonedSince)
            steps.append(SweepStep(kind: .abortUpload, operation: AnyCommand(abort)))
        }
        for unreferenced in page.unreferenced {
            steps.append(
                SweepStep(
                    kind: .releaseManifest, operation: AnyCommand(SweepManifest(unreferenced))))
        }
        if !page.markable.isEmpty {
            let mark = MarkChunksForDeletion(chunks: page.markable)
            steps.append(SweepStep(kind: .mark, operation: AnyCommand(mark)))
        }
        if !page.deletable.isEmpty {
            let authorize = AuthorizeDeletions(
                grace: grace,
                chunks: page.deletable.map { .init(key: $0, homes: homes($0.name)) })
            steps.append(SweepStep(kind: .authorize, operation: AnyCommand(authorize)))
        }
        for stranded in page.stranded {
            steps.append(SweepStep(kind: .confirm, operation: AnyCommand(stranded)))
        }
        if !page.forgettable.isEmpty {
            steps.append(
                SweepStep(kind: .forget, operation: AnyCommand(ForgetChunks(page.forgettable))))
        }
        return steps
    }
}

/// One command of the sweep.
package struct SweepStep: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        case abortUpload
        /// Releases a bounded batch of a manifest's parts.
        case releaseManifest
        case mark
        case authorize
        /// Confirms deletions on behalf of a removed node.
        case confirm
        case forget
    }

    package let kind: Kind
    package let operation: AnyCommand
}

/// The criteria that select the due rows.
@Memberwise package struct SweepCriteria: Sendable {
    /// The leader's clock. Log time stands still in a group without writes, until the sweep's own
    /// entry advances it.
    package let clock: ClockReading
    package let grace: Duration
    /// How long an upload may wait for its next part.
    package let uploadTimeout: Duration
    /// The maximum number of chunks in each list.
    package let limit: Int
    /// The maximum number of uploads, and of multipart manifests. Each needs its own command.
    package let manifestLimit: Int
    /// The nodes that were removed from the cluster.
    package let removed: [NodeID]
}

extension SweepPage {
    /// Adds other owners' rows to the lists of uploads and manifests that are full. Blocking.
    mutating func add(
        _ turns: inout SweepTurns, of view: CatalogView, _ criteria: SweepCriteria
    ) throws(StoreError) {
        let (uploads, manifests) = (self.abandoned, self.unreferenced)
        if uploads.count == criteria.manifestLimit {
            self.abandoned += try turns.uploads(
                behind: uploads, upTo: self.abandonedSince, in: view)
        }
        if manifests.count == criteria.manifestLimit {
            let time = try view.clock(at: criteria.clock).date(aged: criteria.grace / 2)
            self.unreferenced += try turns.manifests(behind: manifests, upTo: time, in: view)
        }
    }

    /// Reads the queues. Blocking.
    package init(of view: CatalogView, _ criteria: SweepCriteria) throws(StoreError) {
        let clock = try view.clock(at: criteria.clock)
        self.abandonedSince = clock.date(aged: criteria.uploadTimeout)
        self.abandoned = try view.abandonedUploads(
            untouchedSince: self.abandonedSince, limit: criteria.manifestLimit)
        // Keep a manifest for a while, since an active reader loads its parts lazily.
        self.unreferenced = try view.unreferencedManifests(
            before: clock.date(aged: criteria.grace / 2), limit: criteria.manifestLimit)
        // Both queues count from the loss of the last reference. After half of the grace period a
        // chunk is marked, and new references are refused; after all of it, it is deleted.
        self.markable = try view.oldest(
            in: .unreferenced, through: clock.date(aged: criteria.grace / 2), limit: criteria.limit)
        if try !view.isDeletionSuspended(by: clock) {
            self.deletable = try view.oldest(
                in: .markedForDeletion, through: clock.date(aged: criteria.grace),
                limit: criteria.limit)
        }
        self.forgettable = try view.oldest(
            in: .deleted, through: clock.date(aged: CatalogLimits.tombstoneLifetime),
            limit: criteria.limit)
        for node in criteria.removed {
            let list = DeletionsQuery(
                node: node, after: nil, limit: criteria.limit, isDiskFull: false)
            let found = try view.deletions(list)
            guard !found.chunks.isEmpty else { continue }
            self.stranded.append(ConfirmDeletions(node: node, chunks: found.chunks.items))
        }
    }
}
