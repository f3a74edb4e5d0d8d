import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Telemetry
import Wire

/// Deletes noncurrent versions that have outlived their bucket's lifecycle rule. Each such bucket
/// waits in the group's expiry queue until its next check.
struct VersionExpiry: LeaderDuty {
    static let name = "version expiry"
    private let lead: LeaderContext
    private var periods: JitteredPeriods
    /// Release 0.1 did not queue buckets, so each new leader looks for unqueued ones once.
    private var hasQueuedFormerBuckets = false

    /// The time between checks of the queue.
    private static let pause: Duration = .seconds(5)
    /// The keys per step and the pause between steps.
    private static let keysPerStep = 512
    private static let stepPause: Duration = .milliseconds(100)
    private static let bucketsPerStep = 100

    init(_ lead: LeaderContext) {
        self.lead = lead
        self.periods = JitteredPeriods(lead.environment)
    }

    mutating func defaultPause() -> Duration {
        min(Self.pause, self.lead.settings.sweep.expiryPeriod)
    }

    mutating func step() async throws(StoreError) -> Duration? {
        if !self.hasQueuedFormerBuckets {
            self.hasQueuedFormerBuckets = try await self.queueFormerBuckets()
        }
        guard let time = await self.lead.reading else { return nil }
        let due = try await self.lead.read { (view) throws(StoreError) in
            try view.bucketsToExpire(at: time).map { (name) throws(StoreError) in
                (name, try view.bucket(name))
            }
        }
        for (name, bucket) in due ?? [] {
            if let bucket, bucket.versionLifetime != nil {
                guard try await self.expireVersions(in: bucket) else { return nil }
            }
            let period = self.periods.next(of: self.lead.settings.sweep.expiryPeriod)
            guard await self.queue([name], after: period) else { return nil }
        }
        return nil
    }

    /// Returns `false` if the leadership ended or the node is stopping.
    private func queueFormerBuckets() async throws(StoreError) -> Bool {
        var last: BucketName?
        repeat {
            let list = ListBuckets(owner: nil, after: last, limit: Self.bucketsPerStep)
            let found = try await self.lead.read { (view) throws(StoreError) in
                let buckets = try view.buckets(list)
                var former: [BucketName] = []
                for bucket in buckets where bucket.versionLifetime != nil {
                    if try !view.isQueuedForExpiry(bucket.name) { former.append(bucket.name) }
                }
                return (former, buckets.next)
            }
            guard let (former, next) = found, await self.queue(former, after: .zero),
                await self.lead.isLeading(after: Self.stepPause)
            else { return false }
            last = next
        } while last != nil
        return true
    }

    private func queue(_ buckets: [BucketName], after pause: Duration) async -> Bool {
        guard !buckets.isEmpty else { return true }
        let seconds = UInt32(clamping: pause.components.seconds)
        return await self.lead.propose(
            buckets.map { AnyCommand(QueueVersionExpiry(bucket: $0, pauseSeconds: seconds)) })
            != nil
    }

    /// Returns `false` if the leadership ended or the node is stopping.
    private func expireVersions(in bucket: Bucket) async throws(StoreError) -> Bool {
        var last: ObjectKey?
        repeat {
            guard let time = await self.lead.reading else { return true }
            let place = last
            let found = try await self.lead.read { (view) throws(StoreError) in
                try view.keysToExpire(
                    in: bucket, after: place, at: time, limit: Self.keysPerStep)
            }
            guard let found, await self.expire(found.due, in: bucket.name) else { return false }
            last = found.next
            guard await self.lead.isLeading(after: Self.stepPause) else { return false }
        } while last != nil
        return true
    }

    /// Deletes the expired versions of these keys in bounded batches, idling half of the time so
    /// that the group can serve clients. Returns `false` if a proposal fails.
    private func expire(
        _ due: [(key: ObjectKey, versions: Int)], in bucket: BucketName
    ) async -> Bool {
        var rest = due
        while !rest.isEmpty {
            var versions = 0
            let some = rest.prefix { key in
                versions += key.versions
                return versions <= CatalogLimits.versionsPerExpiry
            }.map(\.key)
            let begun = self.lead.now
            let results = await self.lead.propose(
                some.map { AnyCommand(ExpireVersions(bucket: bucket, key: $0)) })
            let pause = max(.milliseconds(1), self.lead.now - begun)
            guard let results else { return false }
            rest.removeFirst(some.count)
            for (key, result) in zip(some, results) {
                if result.read(as: ExpireVersions.Outcome.self) == .versionsExpired(isDone: false) {
                    rest.append((key, CatalogLimits.versionsPerExpiry))
                } else {
                    self.lead.reports.sweep.keysExpired.add()
                }
            }
            guard await self.lead.isLeading(after: pause) else { return false }
        }
        return true
    }
}
