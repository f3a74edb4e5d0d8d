import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Synchronization
import Telemetry

/// Sends the content that is due to clamd, and knows whether clamd works. See
/// ops/design/scanning.md.
package final class VirusScanner: Sendable {
    private typealias Condition = ScannerCondition.Probe

    /// Longer than Debian's `MaxScanTime`, after which clamd answers by itself.
    private static let scanTimeout: Duration = .seconds(180)
    private static let probeTimeout: Duration = .seconds(20)
    private static let conditionLifetime: Duration = .seconds(5)
    /// The probe for limits costs clamd as much as its largest file, so it is repeated rarely.
    private static let alertsLifetime: Duration = .seconds(3_600)
    /// ClamAV scans no more than 2 GiB of a file, so nothing larger is sent.
    private static let maxBytes = UInt64(Int32.max)

    private let drives: DriveAccess
    private let isChecking = Atomic(false)
    private let scans: Counter
    private let findings: Counter
    private let failures: Counter

    package init(_ drives: DriveAccess, registry: MetricsRegistry) {
        self.drives = drives
        self.scans = registry.counter(
            "holdfast_scans_total", help: "Virus scans that have ended with a verdict.")
        self.findings = registry.counter(
            "holdfast_scan_findings_total", help: "Virus scans that have found an infection.")
        self.failures = registry.counter(
            "holdfast_scan_failures_total", help: "Scans and probes that clamd didn't answer.")
    }

    /// What the operator must fix, if anything.
    package var problem: String? {
        guard let known = self.drives.scanner.last.withLock({ $0 }) else { return nil }
        if let failure = known.failure { return "can't use clamd at \(known.address): \(failure)" }
        guard known.alertsChecked == nil else { return nil }
        return "can't trust clamd: it needs AlertEncrypted, AlertExceedsMax, "
            + "and a MaxFileSize of at least MaxScanSize"
    }

    /// Updates `problem` while there is no work. It does nothing until this edge has had some,
    /// or a request has waited for a verdict.
    package func refresh(on loop: any EventLoop) async {
        let isWanted = self.drives.scanner.isWanted.exchange(false, ordering: .relaxed)
        guard isWanted || self.drives.scanner.last.withLock({ $0 != nil }) else { return }
        do { _ = try await self.check(on: loop) } catch {
            // The configuration is unavailable, which other health checks report.
        }
    }

    /// Scans all content of a file that is due. It scans some even if `end` has passed.
    ///
    /// - Returns: `nil` if there is no working scanner. The task then stays as it is, so that an
    ///   outage costs no commands, and no file waits out a pause after it.
    func attempt(
        _ task: WorkTask, in drive: BucketName, until end: Instant, on loop: any EventLoop
    ) async throws -> WorkVerdict? {
        var query = DueContentQuery(of: DriveItem(task.item, in: drive))
        var hasScanned = false
        while true {
            let found = try await self.drives.query(query, deadline: self.drives.stepDeadline)
            query.after = found.next
            guard let target = found.target, let object = found.object else {
                if found.next == nil { return .done }
                continue
            }
            if hasScanned, loop.now >= end { return .advanced }
            guard let known = try await self.check(on: loop), known.failure == nil else {
                return nil
            }
            var result: ScanVerdict
            do {
                result = try await self.scan(object, in: drive, at: known.address, on: loop)
            } catch is Clamd.Failure {
                self.failures.add()
                // Only a scanner that still works shows that the file is at fault. A file that has
                // killed it is postponed too, or it would do so again before any other is scanned.
                let again = await self.probe(known.address, alertsChecked: nil, on: loop)
                guard again.failure == nil else { return .interrupted }
                guard task.isLastAttempt else { return .failed }
                result = .notScanned(.scannerFailed)
            }
            // Without its alert options, clamd also says OK for content that it has skipped, such
            // as an encrypted archive.
            if result == .clean, known.alertsChecked == nil { result = .notScanned(.alertsOff) }
            _ = try await self.drives.submit(
                RecordScan(result, of: target), deadline: self.drives.stepDeadline)
            self.scans.add()
            if result.isInfected { self.findings.add() }
            hasScanned = true
        }
    }

    private func scan(
        _ object: FoundObject, in drive: BucketName, at address: String, on loop: any EventLoop
    ) async throws -> ScanVerdict {
        guard object.head.size <= Self.maxBytes else { return .notScanned(.tooLarge) }
        let reader = try await ReadPermission(forSystemIn: drive, self.drives, on: loop)
            .open(object)
        reader.mayStore = false
        let clamd = Clamd(address: address, environment: self.drives.environment, loop: loop)
        let reply = try await clamd.scan(timeout: Self.scanTimeout) { try await reader.next() }
        let verdict = try Clamd.verdict(of: reply)
        guard verdict == .clean else { return verdict }
        // clamd says OK without scanning some members of a zip file, and no option makes it report
        // that.
        let audit = try await ZipAudit.result(sizeBytes: Int(object.head.size)) {
            try await reader.collect(UInt64($0.lowerBound)..<UInt64($0.upperBound))
        }
        switch audit {
        case .verdict(let verdict): return verdict
        case .zip64(var classic):
            reader.restrict(to: 0..<UInt64(classic.sizeBytes))
            let reply = try await clamd.scan(timeout: Self.scanTimeout) {
                try await reader.next().map { classic.convert($0) }
            }
            return try Clamd.verdict(of: reply)
        }
    }

    /// Returns the scanner's recent condition, or `nil` if scanning is off or it isn't known yet.
    private func check(on loop: any EventLoop) async throws -> Condition? {
        let known = self.drives.scanner.last.withLock { $0 }
        if let known, loop.now < known.checked + Self.conditionLifetime { return known }
        guard !self.isChecking.exchange(true, ordering: .acquiring) else {
            return known?.alertsChecked == nil ? nil : known
        }
        defer { self.isChecking.store(false, ordering: .releasing) }
        let cluster = self.drives.objects.metadata.cluster
        guard let address = try await cluster.driveRules(deadline: self.drives.stepDeadline).clamd
        else {
            self.drives.scanner.last.withLock { $0 = nil }
            return nil
        }
        let alertsChecked = known?.address == address ? known?.alertsChecked : nil
        return await self.probe(address, alertsChecked: alertsChecked, on: loop)
    }

    /// Finds out whether clamd scans, and whether it says what it skips. `PING` shows neither.
    private func probe(_ address: String, alertsChecked: Instant?, on loop: any EventLoop) async
        -> Condition
    {
        let clamd = Clamd(address: address, environment: self.drives.environment, loop: loop)
        func reply(to bytes: [UInt8], timeout: Duration) async throws -> String {
            var rest: ArraySlice<UInt8>? = bytes[...]
            return try await clamd.scan(timeout: timeout) { rest.take() }
        }
        var (failure, confirmed): (String?, Instant?) = (nil, nil)
        do {
            let answer = try await reply(to: ClamdProbe.encrypted, timeout: Self.probeTimeout)
            if try Clamd.verdict(of: answer) == .notScanned(.encrypted) {
                confirmed = alertsChecked.flatMap { loop.now < $0 + Self.alertsLifetime ? $0 : nil }
                for padding in ClamdProbe.paddings where confirmed == nil {
                    let answer = try await reply(
                        to: ClamdProbe.oversized(paddingBytes: padding), timeout: Self.scanTimeout)
                    // An error is a failure. Another limit may have been hit by the probe itself.
                    _ = try Clamd.verdict(of: answer)
                    if answer.hasByteSuffix(".MaxScanSize FOUND") { confirmed = loop.now }
                }
            }
        } catch {
            self.failures.add()
            failure = "\(error)"
        }
        let found = Condition(
            address: address, checked: loop.now, failure: failure, alertsChecked: confirmed)
        self.drives.scanner.last.withLock { $0 = found }
        return found
    }
}
