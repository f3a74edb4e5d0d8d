import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives

/// Delivers this group's `IndexNotice`s, with one batch at a time for each receiving group.
struct IndexDelivery: DeliveryQueue {
    static let name = "index delivery"
    static let policy = ShareDelivery.policy
    fileprivate static let timeout: Duration = .seconds(5)

    private let lead: LeaderContext
    private var scan = QueueScan<IndexNotice>(rowsPerPage: 1_024)

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func nextPage(errors: [String: DeliveryError]) async throws(StoreError)
        -> DeliveryPage<[IndexNotice]>
    {
        var page = try await self.scan.next(on: self.lead) {
            (view, last, limit) throws(StoreError) in
            try IndexNotice.queued(after: last, limit: limit, in: view)
        }
        if errors.isEmpty, self.scan.isMidway { page.pause = .milliseconds(25) }
        return page.batched { self.key(of: [$0]).id }
    }

    func key(of batch: [IndexNotice]) -> (id: String, holder: String, target: String) {
        let group = self.lead.cluster.group(owning: batch[0].entry.list.slot).map { "\($0)" } ?? ""
        return (group, group, "")
    }

    func deliver(_ batch: [IndexNotice]) async throws {
        try await self.lead.cluster.index(deadline: self.lead.now + Self.timeout).record(batch)
        let confirmations = batch.batches(of: IndexNotice.maxPerCommand).map {
            AnyCommand(ConfirmIndexNotices($0))
        }
        guard await self.lead.propose(confirmations, isUrgent: true) != nil else {
            throw DeliveryError.rejected("the notices remain in the queue")
        }
    }
}

/// Advances the group's `IndexBuild`, by at most 10,000 rows a second.
struct IndexBuilder: LeaderDuty {
    static let name = "index build"
    private static let rowsPerStep = 250

    private let lead: LeaderContext
    /// Doubles while the build is complete, fails, or waits for other groups.
    private var pause = Backoff(from: .milliseconds(25), upTo: .seconds(1))

    init(_ lead: LeaderContext) { self.lead = lead }

    mutating func defaultPause() -> Duration {
        self.pause.double()
        return self.pause.delay
    }

    mutating func step() async throws(StoreError) -> Duration? {
        // One snapshot, so that whatever the scan misses was written with a notice.
        let found = try await self.lead.read { (view) throws(StoreError) -> Progress in
            let build = try view.indexBuild()
            guard case .scanning(let next) = build?.stage else { return (build, nil) }
            return (build, try IndexBuild.scan(from: next, rows: Self.rowsPerStep, in: view))
        }
        guard let found else { return nil }
        do throws(ClusterError) {
            guard let new = try await self.advance(found),
                await self.lead.propose([AnyCommand(SetIndexBuild(new, replacing: found.build))])
                    != nil
            else { return nil }
        } catch { return nil }
        self.pause.reset()
        return self.pause.delay
    }

    private typealias Progress = (
        build: IndexBuild?, scan: (notices: [IndexNotice], stage: IndexBuild.Stage)?
    )

    /// Does the next step's work, and returns the build after it, or `nil` if there is none to do.
    private func advance(_ progress: Progress) async throws(ClusterError) -> IndexBuild? {
        guard let build = progress.build else { return .start(after: nil) }
        let index = self.lead.cluster.index(deadline: self.lead.now + IndexDelivery.timeout)
        if let scan = progress.scan {
            try await index.record(scan.notices)
            return build.advanced(to: scan.stage)
        }
        guard build.stage == .scanned, try await index.isEveryBuild(at: .scanned, .complete)
        else { return nil }
        return build.advanced(to: .complete)
    }
}
