import Catalog
import ClusterClient
import Consensus
import Health
import IORuntime
import Primitives
import Telemetry
import Wire

/// Monitors the metadata disk. It measures the free space, tracks the peers' reports, and decides
/// which commands a leader accepts. Recovery from a full disk needs no operator.
final class DiskWatch {
    private(set) var rule: DiskSpaceRule
    private let ballast: Ballast
    private let node: NodeID
    private let environment: any Environment
    private let counters: MetaCounters
    private let logger: Logger

    /// The last state that each peer reported.
    private var spaceOfPeers: [NodeID: DiskSpace] = [:]
    private var capacityBytes: UInt64 = 0
    private var isMeasuring = false
    private var nextMeasurement: Instant
    /// The bytes written to the log and the states since the last measurement.
    private var bytesSinceMeasured: UInt64 = 0

    init(
        _ opened: OpenedMeta, _ node: NodeID, _ services: MetaServices, _ counters: MetaCounters
    ) {
        self.rule = opened.disk
        self.ballast = opened.ballast
        self.node = node
        self.environment = services.environment
        self.counters = counters
        self.logger = services.logger
        self.nextMeasurement = services.environment.now
    }

    var space: DiskSpace { self.rule.space }

    /// How much more the disk can take before writes are refused.
    var spareBytes: UInt64 {
        let (free, low) = (self.rule.freeBytes, self.rule.settings.lowSpaceBytes)
        return self.space == .ample ? free - min(free, low) : 0
    }

    func wrote(_ bytes: Int) { self.bytesSinceMeasured += UInt64(bytes) }

    func reported(_ space: DiskSpace, by peer: NodeID) { self.spaceOfPeers[peer] = space }

    func report(writeDelay: Duration) -> NodeReport.Disk {
        let (isFull, needed) = (self.space != .ample, self.rule.recoveryBytes)
        return NodeReport.Disk(
            isFull: isFull, missingBytes: isFull ? needed - min(needed, self.rule.freeBytes) : 0,
            freeBytes: self.rule.freeBytes, capacityBytes: self.capacityBytes,
            writeSeconds: UInt64(clamping: writeDelay.components.seconds))
    }

    // MARK: Measuring

    /// Measures the free space periodically, and after heavy writing.
    func measureIfDue(on meta: isolated MetaNode) {
        let now = self.environment.now
        let isUrgent = self.bytesSinceMeasured >= self.rule.settings.lowSpaceBytes / 8
        guard !self.isMeasuring, isUrgent || now >= self.nextMeasurement else { return }
        self.isMeasuring = true
        self.bytesSinceMeasured = 0
        self.nextMeasurement = now + self.rule.pause
        let (environment, ballast) = (self.environment, self.ballast)
        meta.spawn { meta in
            let size = await environment.blocking(.metadata) {
                () -> (totalBytes: UInt64, freeBytes: UInt64)? in
                do throws(FileError) { return try ballast.files.space(ballast.directory) } catch {
                    return nil
                }
            }
            if let size { meta.disk.capacityBytes = size.totalBytes }
            meta.disk.measured(size?.freeBytes, on: meta)
        }
    }

    /// - Parameter freeBytes: `nil` if the measurement failed, which changes nothing.
    private func measured(_ freeBytes: UInt64?, on meta: isolated MetaNode) {
        let before = self.space
        let action = freeBytes.flatMap { self.rule.measured(freeBytes: $0) }
        // Report the new state before deleting the ballast, whose space is not for growth.
        self.changed(from: before, on: meta)
        guard let action else {
            self.isMeasuring = false
            return
        }
        let (environment, ballast) = (self.environment, self.ballast)
        meta.spawn { meta in
            let outcome = await environment.blocking(.metadata) { action.performed(on: ballast) }
            meta.disk.ballastChanged(outcome, on: meta)
        }
    }

    private func ballastChanged(_ outcome: BallastOutcome, on meta: isolated MetaNode) {
        let before = self.space
        self.rule.take(outcome)
        switch outcome {
        case .released: self.counters.ballastsReleased.add()
        case .made: self.counters.ballastsMade.add()
        case .didNotFit: break
        case .impossible(let error):
            self.logger.warning(
                "cannot create the ballast file; deletes may fail when the disk is full",
                ["reason": "\(error)"])
        case .notReleased(let error):
            self.logger.warning("cannot delete the ballast file", ["reason": "\(error)"])
        }
        self.changed(from: before, on: meta)
        self.isMeasuring = false
    }

    private func changed(from before: DiskSpace, on meta: isolated MetaNode) {
        self.counters.diskFreeBytes.set(Int64(clamping: self.rule.freeBytes))
        self.counters.diskSpace.set(Int64(self.space.rawValue))
        guard self.space != before else { return }
        let fields: KeyValuePairs<String, any CustomStringConvertible> = [
            "free_bytes": self.rule.freeBytes, "recovers_at_bytes": self.rule.recoveryBytes,
        ]
        switch self.space {
        case .ample: self.logger.info("disk space recovered; accepting writes", fields)
        case .low:
            self.logger.warning(
                "disk nearly full; refusing writes but accepting deletes", fields)
        case .exhausted:
            self.logger.error("disk full; no longer appending to the Raft log", fields)
        }
        meta.nextGroupCheck = self.environment.now
    }

    // MARK: Admission

    /// Returns whether a node's disk is ample. That is assumed until it reports.
    func hasFreeSpace(_ node: NodeID) -> Bool {
        let space = node == self.node ? self.space : self.spaceOfPeers[node] ?? .ample
        return space == .ample
    }

    /// Returns whether a majority of the voters last reported an ample disk.
    ///
    /// - Parameter excluded: A voter to count as full.
    func majorityHasFreeSpace(of voters: [NodeID], without excluded: NodeID? = nil) -> Bool {
        let count = voters.count { $0 != excluded && self.hasFreeSpace($0) }
        return count > voters.count / 2
    }

    /// Returns why a leader lacks the disk space for a proposal, if it does.
    func refusal(of request: ProposeRequest, on meta: isolated MetaNode) -> GroupRefusal? {
        let voters = meta.groups[request.group]?.replica.members.voters ?? []
        // A replica that doesn't know the voters refuses anyway, and names the leader.
        guard !voters.isEmpty else { return nil }
        let hasFreeSpace = self.space == .ample && self.majorityHasFreeSpace(of: voters)
        guard !hasFreeSpace,
            self.space == .exhausted || Self.grows(request, in: meta.states[request.group])
        else { return nil }
        self.counters.refusedFull.add()
        // If only this leader's disk is full, it transfers leadership and a retry will succeed.
        return self.majorityHasFreeSpace(of: voters, without: self.node)
            ? .overloaded : .diskFull
    }

    /// Returns whether a proposal grows the state. It decodes the commands, so it is called only
    /// when space is low.
    private static func grows(_ proposal: ProposeRequest, in state: GroupState?) -> Bool {
        proposal.commands.contains { command in
            do {
                let operation = try CatalogCommand(decoding: command.bytes).operation
                guard let delete = operation.command as? DeleteObject else {
                    return operation.grows
                }
                return try self.keepsVersions(delete.bucket, in: state)
            } catch { return true }
        }
    }

    /// Returns whether a delete in the bucket adds a delete marker instead of freeing space.
    /// Deleting a specific version is always allowed.
    private static func keepsVersions(_ bucket: BucketName, in state: GroupState?) throws -> Bool {
        guard let state else { return false }
        let view = CatalogView(CachedReader(store: state.store, maxBytes: .max))
        return try view.versioning(of: bucket) == .enabled
    }

    /// Returns whether to drop an append because the disk is exhausted. The leader will resend it.
    func mustIgnore(_ message: RaftMessage) -> Bool {
        guard self.space == .exhausted, case .append(let append) = message.body else {
            return false
        }
        return !append.entries.isEmpty
    }
}
