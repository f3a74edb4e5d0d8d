import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Telemetry

/// Records file reads in the audit logs of drives.
///
/// An edge aggregates reads, as one entry per user, client and file, and flushes them every 10
/// seconds and when it shuts down. If it crashes, the reads since the last flush are lost.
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
        let first: Timestamp
        var count: UInt32 = 0

        mutating func add(_ more: UInt32) { self.count += min(more, .max - self.count) }
    }

    private struct State: Sendable {
        var reads: [Key: Reads] = [:]
        /// How many of `reads` came through cache nodes.
        var relayedCount = 0
        var isFlushScheduled = false
        /// The entries that are being committed.
        var inFlightCount = 0
    }

    private static let period: Duration = .seconds(10)
    private static let timeout: Duration = .seconds(30)
    private static let drainPollInterval: Duration = .milliseconds(10)
    /// The maximum number of entries that wait for a flush, and of those being committed.
    private static let maxEntries = 50_000
    /// Cache nodes can invent reads and addresses, so they get a part of each flush. Beyond the
    /// first limit, their entries have only the node's address.
    private static let maxRelayedAddresses = 1_000
    private static let maxRelayedEntries = 10_000
    private static let relayMark = "via"

    private let objects: ObjectAccess
    private let dropped: Counter
    private let state = Mutex(State())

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

    /// Counts a read for the next flush.
    package func note(
        _ item: Item, in drive: BucketName, by subject: Subject, on loop: any EventLoop
    ) {
        let name = item.number == .root ? drive.text : item.name.description
        self.note(item.number, named: name, in: drive, by: subject, on: loop)
    }

    /// Returns a function that counts later reads of a file by the same subject, from any address.
    package func recorder(
        of item: Item, in drive: BucketName, by subject: Subject
    ) -> @Sendable (_ address: String, _ count: UInt32, any EventLoop) -> Void {
        let (number, name) = (item.number, item.name.description)
        return { address, count, loop in
            var subject = subject
            subject.origin = subject.origin.map { RequestOrigin(address: address, label: $0.label) }
            self.note(number, named: name, in: drive, by: subject, on: loop, count: count)
        }
    }

    func note(
        _ item: ItemNumber, named name: String, in drive: BucketName, by subject: Subject,
        on loop: any EventLoop, count: UInt32 = 1
    ) {
        guard let origin = subject.origin else { return }
        let words = origin.address.splitBytes(separator: " ")
        let relay = words.count == 3 ? "\(Self.relayMark) \(words[2])" : nil
        var key = Key(
            drive: drive, user: subject.user, item: item, address: origin.address,
            label: origin.label)
        let now = self.objects.environment.wallClock
        let mustSchedule = self.state.withLock { state in
            if let relay, state.relayedCount >= Self.maxRelayedAddresses, state.reads[key] == nil {
                key.address = relay
            }
            if state.reads[key] == nil {
                guard state.reads.count < Self.maxEntries,
                    relay == nil || state.relayedCount < Self.maxRelayedEntries
                else {
                    self.dropped.add()
                    return false
                }
                if relay != nil { state.relayedCount += 1 }
            }
            let first = Reads(ordinal: state.reads.count, name: name, first: now)
            state.reads[key, default: first].add(count)
            defer { state.isFlushScheduled = true }
            return !state.isFlushScheduled
        }
        guard mustSchedule else { return }
        loop.spawn {
            do { try await loop.sleep(for: Self.period) } catch { return }
            self.flush(on: loop)
        }
    }

    /// Records immediately that a user copied a file or folder to another drive.
    func noteCopy(
        of item: Item, in drive: BucketName, by subject: Subject, on loop: any EventLoop
    ) {
        guard let origin = subject.origin else { return }
        let name = item.number == .root ? drive.text : item.name.description
        let entry = AuditEntry(
            .read, by: subject.user, from: origin, at: self.objects.environment.wallClock,
            item: item.number, name: name)
        self.note(entry, in: drive, on: loop)
    }

    /// Records an entry immediately, without waiting for the result.
    package func note(_ entry: AuditEntry, in drive: BucketName, on loop: any EventLoop) {
        self.record([entry], in: drive, on: loop)
    }

    /// Flushes, and waits until all entries are committed or the deadline has passed.
    package func drain(on loop: any EventLoop, by deadline: Instant) async {
        self.flush(on: loop)
        while self.objects.environment.now < deadline,
            self.state.withLock({ $0.inFlightCount > 0 })
        {
            do { try await loop.sleep(for: Self.drainPollInterval) } catch { return }
        }
    }

    private func flush(on loop: any EventLoop) {
        let reads = self.state.withLock { state in
            defer { (state.reads, state.relayedCount, state.isFlushScheduled) = ([:], 0, false) }
            return state.reads
        }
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
        let isAdmitted = self.state.withLock { state in
            guard state.inFlightCount + entries.count <= Self.maxEntries else { return false }
            state.inFlightCount += entries.count
            return true
        }
        guard isAdmitted else { return self.dropped.add(UInt64(entries.count)) }
        let deadline = self.objects.environment.now + Self.timeout
        let limit = CatalogLimits.auditEntriesPerCommand
        loop.spawn {
            for start in stride(from: 0, to: entries.count, by: limit) {
                let part = Array(entries[start...].prefix(limit))
                do {
                    _ = try await self.objects.metadata.submit(
                        RecordAudit(part, in: drive), deadline: deadline)
                } catch { self.dropped.add(UInt64(part.count)) }
                self.state.withLock { $0.inFlightCount -= part.count }
            }
        }
    }
}
