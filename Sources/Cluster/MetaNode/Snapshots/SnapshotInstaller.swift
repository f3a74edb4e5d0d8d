import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry
import Wire

/// The follower's side of snapshots. It is safe to crash after any step:
///
/// 1. Fetch the files into `incoming/<group>-<generation + 1>/`, syncing and verifying each
///    (`SnapshotFetch`). After a crash, the next fetch resumes.
/// 2. Rename the directory into `state/`. Nothing refers to it yet, so a restart removes it.
/// 3. Open the state, and check that it ends with the offered entry.
/// 4. Halt the group. If its log has caught up meanwhile, discard the snapshot.
/// 5. Commit with one synced write to `raft/`: term, vote, an empty log after the snapshot, and the
///    new generation.
/// 6. Replace the replica and the state, and resume the group.
/// 7. Remove the old state once nothing reads it, or at the next start.
///
/// A snapshot replaces committed entries, so `HistoryCheck` first confirms that it continues them.
///
/// A node fetches one snapshot at a time. A newer offer for the same group supersedes an older one.
///
/// A diverged state is replaced in the same way, but the log is kept, so the replica still holds
/// everything that it acknowledged. Until then it votes, but does not lead, serve reads or apply
/// entries. The log metadata records this across restarts.
final class SnapshotInstaller {
    private static let requestPause: Duration = .seconds(1)

    /// The snapshot being fetched or installed.
    private struct Fetched {
        let group: GroupID
        let offered: OfferedSnapshot
        /// A newer offer that arrived meanwhile.
        var newer: OfferedSnapshot?
        /// Whether the fetch is complete, so that a newer offer no longer supersedes it.
        var isInstalling = false
    }

    private var inProgress: Fetched?
    private let directories: SnapshotDirectories
    private let settings: MetaSettings
    private let services: MetaServices
    private let counters: SnapshotCounters

    init(_ settings: MetaSettings, _ services: MetaServices, _ counters: SnapshotCounters) {
        self.directories = SnapshotDirectories(settings, services)
        self.settings = settings
        self.services = services
        self.counters = counters
    }

    private var environment: any Environment { self.services.environment }
    private var logger: Logger { self.services.logger }

    // MARK: Fetching

    /// Handles a snapshot offer. The leader repeats it, so one that cannot be accepted now is
    /// dropped.
    func take(_ offered: OfferedSnapshot, _ driver: GroupDriver, on meta: isolated MetaNode) {
        if let current = self.inProgress {
            guard current.group == driver.group, !current.isInstalling,
                offered.offer.snapshot != current.offered.offer.snapshot,
                offered.offer.anchor.index > current.offered.offer.anchor.index
            else { return }
            self.inProgress?.newer = offered
            return
        }
        guard meta.isRunning, !driver.isHalted, !driver.hasLogDiverged, meta.disk.space == .ample,
            driver.snapshotResumes.map({ $0 <= self.environment.now }) ?? true
        else { return }
        let group = driver.group
        self.inProgress = Fetched(group: group, offered: offered)
        meta.spawn { meta in await meta.snapshotInstaller.fetchAndInstall(for: group, on: meta) }
    }

    private func fetchAndInstall(for group: GroupID, on meta: isolated MetaNode) async {
        while let current = self.inProgress, let driver = meta.groups[group] {
            let generation = driver.metadata.stateGeneration + 1
            self.logger.info(
                "fetching a snapshot",
                [
                    "group": "\(group)", "through": "\(current.offered.offer.anchor)",
                    "from": "\(current.offered.from)",
                ])
            do {
                guard await HistoryCheck.passes(group, sender: current.offered.from, on: meta)
                else {
                    throw SnapshotError.unconfirmedHistory
                }
                var fetch = SnapshotFetch(
                    group, current.offered, into: self.directories.incoming(group, generation),
                    meta, abortReason: { [meta] in await Self.reasonToEndFetch(on: meta) })
                let manifest = try await fetch.run()
                self.inProgress?.isInstalling = true
                try await self.install(manifest, in: group, as: generation, on: meta)
                break
            } catch {
                guard await self.shouldRetry(after: error, group, generation, on: meta) else {
                    break
                }
            }
        }
        self.inProgress = nil
    }

    private static func reasonToEndFetch(on meta: isolated MetaNode) -> SnapshotError? {
        guard meta.isRunning else { return .stopped }
        return meta.snapshotInstaller.inProgress?.newer == nil ? nil : .superseded
    }

    /// Handles a failed attempt, and returns whether to fetch a newer snapshot at once. Fetched
    /// files are kept for the next attempt unless the disk is full.
    private func shouldRetry(
        after error: any Error, _ group: GroupID, _ generation: UInt64,
        on meta: isolated MetaNode
    ) async -> Bool {
        switch error {
        case SnapshotError.stopped, is CancellationError: return false
        case SnapshotError.superseded:
            guard let newer = self.inProgress?.newer else { return false }
            self.inProgress = Fetched(group: group, offered: newer)
            return true
        case StoreError.full, FileError.full:
            await self.directories.discard(self.directories.incoming(group, generation))
        default: break
        }
        self.counters.failed.add()
        meta.groups[group]?.snapshotResumes =
            self.environment.now + self.settings.log.snapshots.pause
        self.logger.warning(
            "cannot install a snapshot", ["group": "\(group)", "reason": "\(error)"])
        return false
    }

    // MARK: Installing

    private func install(
        _ manifest: SnapshotManifest, in group: GroupID, as generation: UInt64,
        on meta: isolated MetaNode
    ) async throws {
        let fetched = FetchedSnapshot(
            group: group, generation: generation, manifest: manifest, settings: self.settings,
            stores: self.services.stores, files: self.environment.files)
        let (state, position, members): (GroupState, AppliedPosition, Configuration)
        do {
            (state, position, members) = try await self.environment.blocking(.metadata) {
                try fetched.open()
            }
        } catch {
            await self.directories.discard(fetched.place)
            throw error
        }
        guard let driver = await meta.halt(group) else {
            await meta.removeWhenUnused(state)
            throw SnapshotError.stopped
        }
        guard driver.metadata.stateGeneration + 1 == generation, !driver.hasLogDiverged,
            let exchange = await self.exchange(of: driver, at: manifest.anchor, meta.tables)
        else {
            meta.resume(driver)
            self.counters.dropped.add()
            self.logger.info(
                "discarding a snapshot because the log has caught up or diverged",
                ["group": "\(group)", "through": "\(manifest.anchor)"])
            // Wait for the removal, because the next snapshot may need the same directory.
            return await meta.removeWhenUnused(state)
        }
        guard await meta.changeRows(of: group, exchange.rows) else {
            throw SnapshotError.stopped
        }
        let former = driver.state
        driver.resume(from: exchange, with: state, members, self.settings, self.environment)
        // Other threads would read the former state if its fence were lifted first.
        meta.states.put(state)
        meta.comparison.restart(driver, digest: position.digest, on: meta)
        driver.logClock.observe(position.time, at: self.environment.now)
        meta.resume(driver)
        // The snapshot may have ended a recovery, which reports show before the next turn.
        meta.noteRecovery(of: driver)
        self.counters.installed.add()
        self.logger.info(
            "snapshot installed",
            [
                "group": "\(group)", "through": "\(manifest.anchor)",
                "bytes": manifest.sizeBytes,
            ])
        meta.retire(former)
    }

    /// Returns how the replica continues from a snapshot that ends at `anchor`, or `nil` if the
    /// snapshot is useless. The log is reset, unless the snapshot replaces a rejected state.
    private func exchange(
        of driver: GroupDriver, at anchor: LogAnchor, _ tables: RaftLogTables
    ) async -> StateExchange? {
        if let restart = driver.replica.restart(installing: anchor) {
            return StateExchange(
                rows: .reset(.init(restart)), hardState: restart.hardState, log: restart.log,
                applied: restart.applied, logSizes: LogSizes())
        }
        guard driver.metadata.isStateRejected, anchor.index >= driver.metadata.truncated.index
        else { return nil }
        let group = driver.group
        let restored = await self.environment.blocking(.metadata) {
            () -> RaftLogTables.Restored? in
            do throws(StoreError) {
                return try tables.restore(group, applied: anchor.index)
            } catch { return nil }
        }
        // The chain hash proves that the log continues from exactly this snapshot.
        guard let restored, restored.finding == .intact, restored.log.before == anchor
        else { return nil }
        return StateExchange(
            rows: .nextState, hardState: restored.metadata.hardState, log: restored.log,
            applied: anchor.index, logSizes: restored.logSizes)
    }

    // MARK: Requesting a snapshot

    /// Requests snapshots for the states that were rejected before this start.
    func requestRejectedStates(on meta: isolated MetaNode) {
        for group in meta.groupOrder where meta.groups[group]?.metadata.isStateRejected == true {
            self.requestState(of: group, on: meta)
        }
    }

    /// Keeps requesting a snapshot from the leader until the rejected state is replaced.
    func requestState(of group: GroupID, on meta: isolated MetaNode) {
        meta.spawn { meta in
            while await meta.snapshotInstaller.requestOnce(for: group, on: meta) {
                do { try await meta.loop.sleep(for: Self.requestPause) } catch { return }
            }
        }
    }

    /// Returns whether to ask again.
    private func requestOnce(for group: GroupID, on meta: isolated MetaNode) async -> Bool {
        guard meta.isRunning, let driver = meta.groups[group], driver.metadata.isStateRejected
        else { return false }
        guard self.inProgress == nil, let leader = driver.replica.leader, leader != meta.node
        else { return true }
        let request = SnapshotWantedRequest(
            group: group, notBefore: driver.metadata.truncated.index)
        do throws(CallError) {
            let response = try await self.services.peers.call(
                leader, PeerRequest(kind: MetaCallKind.snapshotWanted, head: request.encoded),
                lane: .bulk, deadline: self.environment.now + SnapshotLimits.callTimeout)
            do throws(FormatError) {
                let answer = try SnapshotWantedResponse(decoding: response.head)
                guard let offer = answer.offer, let driver = meta.groups[group] else { return true }
                self.take(OfferedSnapshot(offer: offer, from: leader), driver, on: meta)
            } catch {
                self.logger.warning(
                    "cannot decode a snapshot offer", ["from": "\(leader)", "reason": "\(error)"])
            }
        } catch {
            self.logger.info(
                "the leader has no snapshot to offer yet",
                ["group": "\(group)", "leader": "\(leader)", "reason": "\(error)"])
        }
        return true
    }
}
