import Catalog
import OrderedStorage
import Placement
import Primitives

/// The rows that wait in a group's queues, in one view of its state. At most as many of each kind
/// as fit into one command.
package struct SweepPage: Equatable, Sendable {
    /// Uploads without a new part since `abandonedSince`.
    package private(set) var abandoned: [UploadName] = []
    package private(set) var abandonedSince = Timestamp(milliseconds: 0)
    /// Manifests in parts that nothing refers to any more.
    package private(set) var unreferenced: [UnreferencedManifest] = []
    /// Chunks to condemn.
    package private(set) var condemnable: [ChunkKey] = []
    /// Condemned chunks whose grace is over.
    package private(set) var deletable: [ChunkKey] = []
    /// Deleted chunks whose rows were kept long enough.
    package private(set) var forgettable: [ChunkKey] = []
    /// Deletions that a removed node will never confirm.
    package private(set) var stranded: [ConfirmDeletions] = []
}

/// The commands that the leader proposes for a page, in order. It is a pure function. Each command
/// is checked again when it is applied.
package enum SweepPlan {
    /// - Parameter homes: the homes of a chunk in the latest layout.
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
                SweepStep(kind: .releaseManifest, operation: AnyCommand(SweepManifest(unreferenced))))
        }
        if !page.condemnable.isEmpty {
            let condemn = CondemnChunks(chunks: page.condemnable)
            steps.append(SweepStep(kind: .condemn, operation: AnyCommand(condemn)))
        }
        if !page.deletable.isEmpty {
            let authorise = AuthoriseDeletions(
                grace: grace,
                chunks: page.deletable.map { .init(key: $0, homes: homes($0.name)) })
            steps.append(SweepStep(kind: .authorise, operation: AnyCommand(authorise)))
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
        /// Releases a bounded piece of a manifest.
        case releaseManifest
        case condemn
        case authorise
        /// Confirms deletions in place of a removed node.
        case confirm
        case forget
    }

    package let kind: Kind
    package let operation: AnyCommand
}

/// Which rows of the queues are due.
package struct SweepQuestion: Sendable {
    /// The leader's clock. Log time does not advance in a group without writes, until the entry
    /// with the proposal advances it.
    package let clock: Timestamp
    package let grace: Duration
    /// How long an upload may wait for its next part.
    package let uploadTimeout: Duration
    /// The most chunks of each kind.
    package let limit: Int
    /// The most uploads, and the most manifests in parts. Each needs a command of its own.
    package let manifestLimit: Int
    /// The nodes that were removed from the cluster.
    package let removed: [NodeID]

    package init(
        clock: Timestamp, grace: Duration, uploadTimeout: Duration, limit: Int,
        manifestLimit: Int, removed: [NodeID]
    ) {
        self.clock = clock
        self.grace = grace
        self.uploadTimeout = uploadTimeout
        self.limit = limit
        self.manifestLimit = manifestLimit
        self.removed = removed
    }
}

extension SweepPage {
    /// Reads the queues. Blocking.
    package init(of view: CatalogView, _ question: SweepQuestion) throws(StoreError) {
        let now = max(question.clock, try view.applied()?.time ?? question.clock)
        self.abandonedSince = now + question.uploadTimeout * -1
        self.abandoned = try view.abandonedUploads(
            untouchedSince: self.abandonedSince, limit: question.manifestLimit)
        // A reader that has begun reads the rows of later parts only when it reaches them.
        self.unreferenced = try view.unreferencedManifests(
            before: now + question.grace / -2, limit: question.manifestLimit)
        self.condemnable = try view.oldest(
            in: .unreferenced, through: now + question.grace / -2, limit: question.limit)
        self.deletable = try view.oldest(
            in: .condemned, through: now + question.grace * -1, limit: question.limit)
        self.forgettable = try view.oldest(
            in: .deleted, through: now + CatalogLimits.tombstoneLifetime * -1,
            limit: question.limit)
        for node in question.removed {
            let list = ListDeletions(
                node: node, after: nil, limit: question.limit, isDiskFull: false)
            let found = try view.deletions(list)
            guard !found.chunks.isEmpty else { continue }
            self.stranded.append(ConfirmDeletions(node: node, chunks: found.chunks))
        }
    }
}
