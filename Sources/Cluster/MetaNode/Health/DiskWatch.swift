import Catalog
import ClusterClient
import Consensus
import IORuntime
import Primitives
import Telemetry
import Wire

/// The disk that holds the log and the states. A node enters and leaves the state of a full disk by
/// itself: it measures the free space, reports it to the other voters with every envelope, and
/// decides by it which commands a leader takes.
final class DiskWatch {
    private(set) var rule: DiskSpaceRule
    private let ballast: Ballast
    private let node: NodeID
    private let environment: any Environment
    private let counters: MetaCounters
    private let logger: Logger

    /// The last reports of the other voters.
    private var spaceOfPeers: [NodeID: DiskSpace] = [:]
    private var isMeasuring = false
    private var nextMeasurement: Instant
    /// Bytes written to the log and the states since the disk was last measured.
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

    func wrote(_ bytes: Int) { self.bytesSinceMeasured += UInt64(bytes) }

    func reported(_ space: DiskSpace, by peer: NodeID) { self.spaceOfPeers[peer] = space }

    // MARK: Measuring

    /// Measures the free space, from time to time and after many bytes were written.
    func measureIfDue(on meta: isolated MetaNode) {
        let now = self.environment.now
        let isUrgent = self.bytesSinceMeasured >= self.rule.settings.markBytes / 8
        guard !self.isMeasuring, isUrgent || now >= self.nextMeasurement else { return }
        self.isMeasuring = true
        self.bytesSinceMeasured = 0
        self.nextMeasurement = now + self.rule.pause
        let (environment, ballast) = (self.environment, self.ballast)
        meta.spawn { meta in
            let free = await environment.blocking(.metadata) { () -> UInt64? in
                do throws(FileError) { return try ballast.freeBytes() } catch { return nil }
            }
            meta.disk.measured(free, on: meta)
        }
    }

    /// - Parameter freeBytes: nil when the disk could not be measured. Then nothing changes.
    private func measured(_ freeBytes: UInt64?, on meta: isolated MetaNode) {
        let before = self.space
        let action = freeBytes.flatMap { self.rule.measured(freeBytes: $0) }
        // Reported before the ballast is removed: its space is not for growth.
        self.changed(from: before, on: meta)
        guard let action else {
            self.isMeasuring = false
            return
        }
        let (environment, ballast) = (self.environment, self.ballast)
        meta.spawn { meta in
            let outcome = await environment.blocking(.metadata) { action.carriedOut(on: ballast) }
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
                "no ballast can be made; deletes may fail when the disk is full",
                ["reason": "\(error)"])
        case .notReleased(let error):
            self.logger.warning("the ballast cannot be given back", ["reason": "\(error)"])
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
        case .ample: self.logger.info("the disk has room again", fields)
        case .low:
            self.logger.warning(
                "the disk is nearly full: writes are refused, deletes go on", fields)
        case .exhausted:
            self.logger.error("the disk is full: nothing more is entered into the log", fields)
        }
        meta.nextGroupCheck = self.environment.now
    }

    // MARK: What is refused

    /// A voter that has not reported yet counts as one with room.
    func hasRoom(_ node: NodeID) -> Bool {
        let space = node == self.node ? self.space : self.spaceOfPeers[node] ?? .ample
        return space == .ample
    }

    /// Whether a majority of the voters has room, by their last reports.
    ///
    /// - Parameter excluded: this voter counts as full.
    func hasMajorityRoom(of voters: [NodeID], without excluded: NodeID? = nil) -> Bool {
        let roomy = voters.count { $0 != excluded && self.hasRoom($0) }
        return roomy > voters.count / 2
    }

    /// Returns the proposals that may be entered into the log, and refuses the others. Where this
    /// node does not lead, Raft refuses all of them.
    func admit(
        _ proposals: [MetaNode.Proposal], in driver: GroupDriver, on meta: isolated MetaNode
    ) -> [MetaNode.Proposal] {
        let hasRoom = self.space == .ample && self.hasMajorityRoom(of: meta.metaNodes)
        guard driver.replica.role == .leader, !hasRoom else { return proposals }
        // A leader that is the only voter with a full disk hands over, so a retry finds the next
        // one.
        let refusal: GroupRefusal =
            self.hasMajorityRoom(of: meta.metaNodes, without: self.node) ? .overloaded : .diskFull
        return proposals.filter { proposal in
            guard self.space == .exhausted || Self.grows(proposal, in: meta.states[driver.group])
            else { return true }
            self.counters.refusedFull.add()
            proposal.answer.resume(returning: .refused(refusal))
            return false
        }
    }

    /// Whether the commands make the state larger. They are decoded for this only while there is no
    /// room.
    private static func grows(_ proposal: MetaNode.Proposal, in state: GroupState?) -> Bool {
        proposal.commands.contains { bytes in
            do throws(FormatError) {
                let operation = try CatalogCommand(decoding: bytes).operation
                guard let delete = operation.command as? DeleteObject else {
                    return operation.grows
                }
                return self.keepsVersions(delete.bucket, in: state)
            } catch { return true }
        }
    }

    /// Whether a delete in the bucket adds a marker and frees nothing. Deletes of single versions
    /// are always allowed.
    private static func keepsVersions(_ bucket: BucketName, in state: GroupState?) -> Bool {
        let answer = state?.answerFromCache(AnyQuery(BucketQuery(bucket)))
        return answer?.found(by: BucketQuery.self)?.versioning == .enabled
    }

    /// A node with an exhausted disk ignores new entries, as if the message was lost. The leader
    /// sends them again once this node answers.
    func mustIgnore(_ message: RaftMessage) -> Bool {
        guard self.space == .exhausted, case .append(let append) = message.body else {
            return false
        }
        return !append.entries.isEmpty
    }
}
