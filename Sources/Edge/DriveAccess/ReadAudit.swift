import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Telemetry

/// Records file reads in the audit logs of drives.
///
/// An edge aggregates reads, as one entry per user, client and file, and flushes them every 10
/// seconds and when it shuts down. A user's first read of a file in that period is committed after
/// a second. A crash loses what isn't committed: the alternative is a commit before every read.
/// Auditing never fails a read: entries that can't be kept or committed are dropped and counted.
package final class ReadAudit: Sendable {
    private struct Key: Hashable, Sendable {
        let drive: BucketName
        let user: UserName
        let item: ItemNumber
        var address: String
        let label: String
    }

    private struct Reads: Sendable {
        /// The entry's position in its batch.
        let ordinal: Int
        let name: String
        var first: Timestamp
        var count: UInt32 = 0

        mutating func add(_ more: UInt32, at now: Timestamp) {
            if self.count == 0 { self.first = now }
            self.count += min(more, .max - self.count)
        }
    }

    private struct State: Sendable {
        var reads: [Key: Reads] = [:]
        /// Admits entries to `reads`.
        var direct = FairQueue(capacity: 50_000, reserve: 10_000, maxWaiting: 0)
        /// Admits those of cache nodes, which can invent reads and addresses.
        var relayed = FairQueue(capacity: 10_000, reserve: 4_000, maxWaiting: 0)
        var isFlushScheduled = false
        /// The entries that `flushFirstReads` will commit.
        var firstReads: [Key] = []
    }

    private static let period: Duration = .seconds(10)
    private static let firstReadDelay: Duration = .seconds(1)
    private static let timeout: Duration = .seconds(30)
    private static let drainPollInterval: Duration = .milliseconds(10)
    /// Beyond this many entries from cache nodes, they have only the node's address.
    private static let maxRelayedAddresses = 1_000
    private static let relayMark = "via"

    private let objects: ObjectAccess
    private let dropped: Counter
    private let state = Mutex(State())
    /// The entries that are being committed, by drive. A whole flush fits.
    private let inFlight = FairBudget(capacity: 75_000, reserve: 10_000)

    init(_ objects: ObjectAccess, registry: MetricsRegistry) {
        self.objects = objects
        self.dropped = registry.counter(
            "holdfast_audit_entries_dropped_total",
            help: "Audit entries for reads that were dropped, or whose commit was not confirmed.")
    }

    /// Returns an entry's address for a client whose address a cache node has declared.
    package static func address(_ client: String, via node: String) -> String {
        "\(client) \(Self.relayMark) \(node)"
    }

    /// Returns `via NODE` for an address that `address(_:via:)` has made.
    private static func relay(in address: String) -> String? {
        guard address.containsByte(" ") else { return nil }
        let words = address.splitBytes(separator: " ")
        return words.count == 3 ? "\(Self.relayMark) \(words[2])" : nil
    }

    /// Counts a read for the next flush.
    package func note(
        _ item: Item, in drive: BucketName, by subject: Subject, on loop: any EventLoop
    ) {
        self.note(item.number, named: item.displayName(in: drive), in: drive, by: subject, on: loop)
    }

    /// Returns a function that counts later reads of a file by the same subject, from any address.
    package func recorder(
        of item: Item, in drive: BucketName, by subject: Subject
    ) -> Recorder {
        let (number, name) = (item.number, item.name.description)
        let tenant = TenantContext.current.tenant
        return { address, count, loop in
            var subject = subject
            subject.origin = subject.origin.map { RequestOrigin(address: address, label: $0.label) }
            self.note(
                number, named: name, in: drive, by: subject, on: loop, count: count, for: tenant)
        }
    }

    /// Records a number of reads by a client.
    package typealias Recorder =
        @Sendable (_ address: String, _ count: UInt32, any EventLoop) -> Void

    func note(
        _ item: ItemNumber, named name: String, in drive: BucketName, by subject: Subject,
        on loop: any EventLoop, count: UInt32 = 1, for tenant: Tenant = TenantContext.current.tenant
    ) {
        guard let origin = subject.origin else { return }
        var key = Key(
            drive: drive, user: subject.user, item: item, address: origin.address,
            label: origin.label)
        let now = self.objects.environment.wallClock
        var mustScheduleFirstReads = false
        let mustSchedule = self.state.withLock { state in
            var index = state.reads.index(forKey: key)
            let relay = index == nil ? Self.relay(in: key.address) : nil
            if let relay, state.relayed.held >= Self.maxRelayedAddresses {
                key.address = relay
                index = state.reads.index(forKey: key)
            }
            if let index {
                state.reads.values[index].add(count, at: now)
            } else {
                guard relay == nil ? state.direct.admit(tenant) : state.relayed.admit(tenant) else {
                    self.dropped.add()
                    return false
                }
                // Links and cache nodes can have a new address for each read, so theirs wait. A
                // link's subject always has a scope.
                if relay == nil, subject.scope == nil {
                    mustScheduleFirstReads = state.firstReads.isEmpty
                    state.firstReads.append(key)
                }
                let ordinal = state.reads.count
                state.reads[key] = Reads(ordinal: ordinal, name: name, first: now, count: count)
            }
            defer { state.isFlushScheduled = true }
            return !state.isFlushScheduled
        }
        if mustScheduleFirstReads {
            loop.spawn {
                do { try await loop.sleep(for: Self.firstReadDelay) } catch { return }
                self.flushFirstReads(on: loop)
            }
        }
        guard mustSchedule else { return }
        loop.spawn {
            do { try await loop.sleep(for: Self.period) } catch { return }
            self.flush(on: loop)
        }
    }

    /// Records immediately that a user copied files or folders to another drive.
    func noteCopy(
        of items: [Item], in drive: BucketName, by subject: Subject, on loop: any EventLoop
    ) {
        guard let origin = subject.origin else { return }
        let entries = items.map { item in
            AuditEntry(
                .read, by: subject.user, from: origin, at: self.objects.environment.wallClock,
                item: item.number, name: item.displayName(in: drive))
        }
        self.record(entries, in: drive, on: loop)
    }

    /// Records an entry immediately, without waiting for the result.
    package func note(_ entry: AuditEntry, in drive: BucketName, on loop: any EventLoop) {
        self.record([entry], in: drive, on: loop)
    }

    /// Flushes, and waits until all entries are committed or the deadline has passed.
    package func drain(on loop: any EventLoop, by deadline: Instant) async {
        self.flush(on: loop)
        while self.objects.environment.now < deadline, self.inFlight.held > 0 {
            do { try await loop.sleep(for: Self.drainPollInterval) } catch { return }
        }
    }

    private func flush(on loop: any EventLoop) {
        let reads = self.state.withLock { exchange(&$0, with: State()).reads }
        self.record(reads.filter { $0.value.count > 0 }, on: loop)
    }

    /// Commits the new entries. They stay in `reads`, so that repetitions wait for `flush`.
    private func flushFirstReads(on loop: any EventLoop) {
        let reads = self.state.withLock { state in
            var reads: [Key: Reads] = [:]
            for key in exchange(&state.firstReads, with: []) {
                reads[key] = state.reads[key]
                state.reads[key]?.count = 0
            }
            return reads
        }
        self.record(reads, on: loop)
    }

    private func record(_ reads: [Key: Reads], on loop: any EventLoop) {
        let ordered = reads.sorted { $0.value.ordinal < $1.value.ordinal }
        let byDrive = Dictionary(grouping: ordered, by: \.key.drive)
        for (drive, reads) in byDrive.sorted(by: { $0.key.text < $1.key.text }) {
            self.record(reads.map { self.entry($0.key, $0.value) }, in: drive, on: loop)
        }
    }

    private func entry(_ key: Key, _ reads: Reads) -> AuditEntry {
        AuditEntry(
            .read, by: key.user, from: RequestOrigin(address: key.address, label: key.label),
            at: reads.first, item: key.item, name: reads.name, count: reads.count)
    }

    /// Commits entries in the background, so that an unavailable group delays no other drive's.
    private func record(_ entries: [AuditEntry], in drive: BucketName, on loop: any EventLoop) {
        let owner = TenantContext(Tenant(path: [drive.text]))
        guard let permit = self.inFlight.takeNow(entries.count, for: owner) else {
            return self.dropped.add(UInt64(entries.count))
        }
        let deadline = self.objects.environment.now + Self.timeout
        let limit = CatalogLimits.auditEntriesPerCommand
        // As the system, or readers could evade the log by filling their own queue.
        loop.spawn {
            defer { self.inFlight.release(permit) }
            for part in entries.batches(of: limit) {
                do {
                    _ = try await self.objects.metadata.submit(
                        RecordAudit(part, in: drive), deadline: deadline)
                } catch { self.dropped.add(UInt64(part.count)) }
            }
        }
    }
}
