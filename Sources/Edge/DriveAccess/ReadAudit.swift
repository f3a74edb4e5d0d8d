import Catalog
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

/// Records file reads in the audit logs of drives.
///
/// An edge aggregates reads and flushes them once a minute, as one entry per user, file and hour.
/// If the edge crashes, its last minute is lost.
package final class ReadAudit: Sendable {
    private struct Key: Hashable, Sendable {
        let drive: BucketName
        let user: UserName
        let item: ItemNumber
        let address: String
        let label: String
    }

    private struct Reads: Sendable {
        let name: String
        let first: Timestamp
        var count: UInt32 = 0
    }

    private struct State: Sendable {
        var reads: [Key: Reads] = [:]
        var isWriting = false
    }

    private static let period: Duration = .seconds(60)
    private static let timeout: Duration = .seconds(30)
    /// The maximum number of pending entries. Further reads are dropped until the next flush.
    private static let maxEntries = 50_000

    private let objects: ObjectAccess
    private let state = Mutex(State())

    init(_ objects: ObjectAccess) { self.objects = objects }

    package func note(
        _ item: Item, in drive: BucketName, by subject: Subject, on loop: any EventLoop
    ) {
        guard let origin = subject.origin else { return }
        let key = Key(
            drive: drive, user: subject.user, item: item.number, address: origin.address,
            label: origin.label)
        let now = self.objects.environment.wallClock
        let mustBegin = self.state.withLock { state in
            guard state.reads.count < Self.maxEntries || state.reads[key] != nil else {
                return false
            }
            let name = item.number == .root ? drive.text : item.name.description
            state.reads[key, default: Reads(name: name, first: now)].count += 1
            defer { state.isWriting = true }
            return !state.isWriting
        }
        if mustBegin { loop.spawn { await self.write(on: loop) } }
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
        loop.spawn { await self.record([entry], in: drive, on: loop) }
    }

    /// Flushes once per period, until a period passes without reads.
    private func write(on loop: any EventLoop) async {
        while true {
            do { try await loop.sleep(for: Self.period) } catch { return }
            let reads = self.state.withLock { state in
                defer { state.reads = [:] }
                if state.reads.isEmpty { state.isWriting = false }
                return state.reads
            }
            if reads.isEmpty { return }
            for (drive, entries) in Dictionary(grouping: reads, by: \.key.drive) {
                await self.record(entries.map { self.entry($0.key, $0.value) }, in: drive, on: loop)
            }
        }
    }

    private func entry(_ key: Key, _ reads: Reads) -> AuditEntry {
        AuditEntry(
            .read, by: key.user, from: RequestOrigin(address: key.address, label: key.label),
            at: reads.first, item: key.item, name: reads.name, count: reads.count)
    }

    private func record(
        _ entries: [AuditEntry], in drive: BucketName, on loop: any EventLoop
    ) async {
        for start in stride(from: 0, to: entries.count, by: CatalogLimits.auditEntriesPerCommand) {
            let part = Array(entries[start...].prefix(CatalogLimits.auditEntriesPerCommand))
            do throws(AccessError) {
                _ = try await self.objects.metadata.submit(
                    RecordAudit(part, in: drive), deadline: loop.now + Self.timeout)
            } catch {
                // Auditing reads is best effort, and must not fail the read.
            }
        }
    }
}
