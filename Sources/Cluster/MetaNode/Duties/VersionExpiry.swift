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

    /// The time between checks of the queue.
    private static let pause: Duration = .seconds(5)
    /// The keys per step and the pause between steps.
    private static let keysPerStep = 512
    private static let stepPause: Duration = .milliseconds(100)

    init(_ lead: LeaderContext) {
        self.lead = lead
        self.periods = JitteredPeriods(lead.environment)
    }

    mutating func defaultPause() -> Duration {
        min(Self.pause, self.lead.settings.sweep.expiryPeriod)
    }

    mutating func step() async throws(StoreError) -> Duration? {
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
            let queue = QueueVersionExpiry(
                bucket: name, pauseSeconds: UInt32(clamping: period.components.seconds))
            guard await self.lead.propose([AnyCommand(queue)]) != nil else { return nil }
        }
        return nil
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
