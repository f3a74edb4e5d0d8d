import Consensus
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// The leader's side of snapshots.
///
/// The state is checkpointed into `outgoing/` while no entry is applied, and then read whole. The
/// snapshot is offered after each heartbeat response from a follower that needs it, and the
/// follower fetches it at its own speed (`SnapshotInstaller`). The leader keeps the snapshot and
/// the log after it until its lifetime ends.
final class SnapshotSender: Sendable {
    let registry: SnapshotRegistry
    let views = PinnedViews()
    private let directories: SnapshotDirectories
    private let settings: MetaLogSettings
    private let environment: any Environment
    private let counters: SnapshotCounters
    private let logger: Logger

    init(_ settings: MetaSettings, _ services: MetaServices, _ counters: SnapshotCounters) {
        self.registry = SnapshotRegistry(services.environment, settings.log.snapshots, counters)
        self.directories = SnapshotDirectories(settings, services)
        self.settings = settings.log
        self.environment = services.environment
        self.counters = counters
        self.logger = services.logger
    }

    // MARK: Offering

    /// Offers the held snapshot to a follower that needs truncated entries, or requests a new one,
    /// which all such followers share.
    func offer(to peer: NodeID, _ driver: GroupDriver, on meta: isolated MetaNode) {
        guard !driver.isFenced else { return }
        let group = driver.group
        // If the log is truncated beyond the held snapshot, a follower that installed it would
        // still lack entries. Then a new one is needed.
        if let held = self.registry[group],
            held.manifest.anchor.index >= driver.metadata.truncated.index
        {
            if let offer = self.offer(of: held, to: peer, driver, on: meta) {
                meta.post(.input(group, .offerSnapshot(offer, to: peer)))
            }
            return
        }
        let isReachable = driver.replica.status.peers.contains {
            $0.node == peer && $0.isRecentlyActive
        }
        // This is called for every heartbeat, and a large checkpoint takes many of them.
        if isReachable, meta.disk.space == .ample, !driver.copying.isInProgress {
            driver.copying.isWanted = true
        }
    }

    /// Answers a member that has lost its state. Refused unless this node is the leader.
    func answer(
        _ wanted: SnapshotWantedRequest, from peer: NodeID, on meta: isolated MetaNode
    ) -> PeerReply {
        guard meta.isRunning, let driver = meta.groups[wanted.group],
            driver.replica.role == .leader, !driver.isFenced,
            driver.replica.status.peers.contains(where: { $0.node == peer })
        else {
            return .refused(
                code: SnapshotFormat.Refusal.notHere, message: "this node is not the leader")
        }
        var offer: SnapshotOffer?
        if let held = self.registry[wanted.group],
            held.manifest.anchor.index
                >= max(wanted.notBefore, driver.metadata.truncated.index)
        {
            offer = self.offer(of: held, to: peer, driver, on: meta)
        } else if meta.disk.space == .ample, driver.applied >= wanted.notBefore,
            !driver.copying.isInProgress
        {
            driver.copying.isWanted = true
            self.copyIfWanted(driver, on: meta)
        }
        return .response(PeerResponse(head: SnapshotWantedResponse(offer: offer).encoded))
    }

    /// Returns an offer, or `nil` if the follower must wait for the next snapshot. An offer extends
    /// the lifetime, because the follower may be busy with another group's snapshot.
    private func offer(
        of held: HeldSnapshot, to peer: NodeID, _ driver: GroupDriver, on meta: isolated MetaNode
    ) -> SnapshotOffer? {
        let mayWait =
            meta.disk.space == .ample
            && driver.logSizes.mayWait(
                forCopyOf: held.manifest.sizeBytes, endingAt: held.manifest.anchor.index,
                keptAnyway: self.settings.bytesKeptForSlow)
        let isOffered = self.registry.offer(
            held.id, of: driver.group, to: peer,
            keptUntil: mayWait ? self.registry.nextExpiry : nil)
        guard isOffered else { return nil }
        self.counters.offered.add()
        return SnapshotOffer(snapshot: held.id, anchor: held.manifest.anchor)
    }

    // MARK: Copying

    /// Starts a requested checkpoint, unless an entry is being applied: it must end at a known
    /// index.
    func copyIfWanted(_ driver: GroupDriver, on meta: isolated MetaNode) {
        guard driver.copying.isWanted, !driver.isApplying, !driver.copying.isBlockingApply,
            !driver.isHalted, !driver.isFenced, !driver.metadata.isStateRejected,
            driver.rows.damage == nil
        else { return }
        driver.copying.begin(at: driver.applied)
        let id = SnapshotID(
            self.environment.randomNumber())
        let checkpoint = Checkpoint(
            state: driver.state, applied: driver.applied, truncated: driver.metadata.truncated,
            tables: meta.tables, files: self.environment.files,
            directory: self.directories.outgoing(driver.group, id))
        meta.spawn { meta in await self.copy(checkpoint, as: id, on: meta) }
    }

    private func copy(
        _ checkpoint: Checkpoint, as id: SnapshotID, on meta: isolated MetaNode
    ) async {
        let group = checkpoint.state.group
        do {
            let anchor = try await self.environment.blocking(.metadata) { try checkpoint.make() }
            // The checkpoint is immutable now.
            self.copied(group, on: meta)
            let corruption = try await self.environment.blocking(.disk) { [stores = meta.stores] in
                try checkpoint.findCorruption(with: stores)
            }
            if let corruption {
                await meta.comparison.found(corruption: corruption, in: checkpoint.state, on: meta)
                throw SnapshotError.corrupt(corruption)
            }
            var files: [SnapshotManifest.File] = []
            let names = try await self.environment.blocking(.disk) { try checkpoint.names() }
            for name in names {
                files.append(
                    try await self.environment.blocking(.disk) { try checkpoint.file(name) })
            }
            guard !meta.isFenced(group) else { throw SnapshotError.fenced }
            let snapshot = HeldSnapshot(
                group: group, id: id, manifest: SnapshotManifest(anchor: anchor, files: files),
                directory: checkpoint.directory, keptUntil: self.registry.nextExpiry)
            self.hold(snapshot, on: meta)
        } catch {
            self.copied(group, on: meta)
            meta.groups[group]?.copying.failed()
            self.counters.failed.add()
            self.logger.warning(
                "cannot create a snapshot", ["group": "\(group)", "reason": "\(error)"])
            await self.directories.discard(checkpoint.directory)
        }
    }

    /// Resumes applying entries after a checkpoint.
    private func copied(_ group: GroupID, on meta: isolated MetaNode) {
        guard let driver = meta.groups[group], driver.copying.isBlockingApply else { return }
        driver.copying.isBlockingApply = false
        meta.applyIfIdle(group)
        meta.resumeHaltsOfQuietGroups()
    }

    // MARK: Holding

    private func hold(_ snapshot: HeldSnapshot, on meta: isolated MetaNode) {
        let replaced = self.registry[snapshot.group]
        self.registry.put(snapshot)
        meta.groups[snapshot.group]?.copying.isInProgress = false
        self.counters.made.add()
        self.logger.info(
            "snapshot created",
            [
                "group": "\(snapshot.group)", "through": "\(snapshot.manifest.anchor)",
                "bytes": snapshot.manifest.sizeBytes, "files": snapshot.manifest.files.count,
            ])
        meta.spawn { meta in
            if let replaced { await self.directories.discard(replaced.directory) }
            await self.keepUntilExpiry(snapshot, on: meta)
        }
    }

    private func keepUntilExpiry(_ snapshot: HeldSnapshot, on meta: isolated MetaNode) async {
        while true {
            let now = self.environment.now
            switch self.registry.expire(snapshot.id, of: snapshot.group, at: now) {
            case .gone: return
            case .later(let end):
                do { try await meta.loop.sleep(for: end - now) } catch { return }
            case .ended:
                meta.groups[snapshot.group]?.copying.dropped()
                return await self.directories.discard(snapshot.directory)
            }
        }
    }

    /// Drops the held and the requested snapshot of a diverged state.
    func drop(_ driver: GroupDriver, on meta: isolated MetaNode) {
        driver.copying.isWanted = false
        guard let held = self.registry.drop(driver.group) else { return }
        driver.copying.dropped()
        meta.loop.spawn { await self.directories.discard(held.directory) }
    }
}
