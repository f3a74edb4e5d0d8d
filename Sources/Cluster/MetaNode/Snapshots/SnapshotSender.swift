import Consensus
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// A leader's side of snapshots.
///
/// The state is copied below `outgoing/` while no entry is applied. The copy is offered again after
/// every heartbeat that a follower in need of it answers. The follower fetches it at its own pace,
/// one group after the other (`SnapshotInstaller`). The leader keeps the copy, and the log after
/// it, until no node has fetched it or waited for it for as long as the lease.
final class SnapshotSender: Sendable {
    let shelf: SnapshotShelf
    private let directories: SnapshotDirectories
    private let settings: MetaLogSettings
    private let environment: any Environment
    private let counters: SnapshotCounters
    private let logger: Logger

    init(_ settings: MetaSettings, _ services: MetaServices, _ counters: SnapshotCounters) {
        self.shelf = SnapshotShelf(services.environment, settings.log.snapshots, counters)
        self.directories = SnapshotDirectories(settings, services)
        self.settings = settings.log
        self.environment = services.environment
        self.counters = counters
        self.logger = services.logger
    }

    // MARK: Offering

    /// A follower needs entries from before the log's beginning. It is offered the copy that this
    /// node holds. Otherwise a copy is made, once for all followers that need it.
    func offer(to peer: NodeID, _ driver: GroupDriver, on meta: isolated MetaNode) {
        guard !driver.isFenced else { return }
        let group = driver.group
        if let held = self.shelf[group],
            held.manifest.anchor.index >= driver.standing.truncated.index
        {
            if let offer = self.offer(of: held, to: peer, driver, on: meta) {
                meta.post(.input(group, .offerSnapshot(offer, to: peer)))
            }
            return
        }
        let isReachable = driver.replica.status.peers.contains {
            $0.node == peer && $0.isRecentlyActive
        }
        // A follower asks with every heartbeat, and a large state takes many heartbeats to copy.
        if isReachable, meta.disk.space == .ample, !driver.copying.isUnderWay {
            driver.copying.isWanted = true
        }
    }

    /// A member of a group that this node leads has lost its state. Refused when another node leads
    /// the group.
    func answer(
        _ wanted: SnapshotWantedRequest, from peer: NodeID, on meta: isolated MetaNode
    ) -> PeerAnswer {
        guard meta.isRunning, let driver = meta.groups[wanted.group],
            driver.replica.role == .leader, !driver.isFenced,
            driver.replica.status.peers.contains(where: { $0.node == peer })
        else {
            return .refused(code: SnapshotFormat.Refusal.notHere, message: "led by another node")
        }
        var offer: SnapshotOffer?
        if let held = self.shelf[wanted.group],
            held.manifest.anchor.index
                >= max(wanted.notBefore, driver.standing.truncated.index)
        {
            offer = self.offer(of: held, to: peer, driver, on: meta)
        } else if meta.disk.space == .ample, driver.applied >= wanted.notBefore,
            !driver.copying.isUnderWay
        {
            driver.copying.isWanted = true
            self.copyIfWanted(driver, on: meta)
        }
        return .response(PeerResponse(head: SnapshotWantedAnswer(offer: offer).encoded))
    }

    /// An offer to a follower that has just sent a message. The follower may be busy with another
    /// group's state for longer than the lease, so the offer extends the lease. Nil when the
    /// follower has to wait for the next copy.
    private func offer(
        of held: HeldSnapshot, to peer: NodeID, _ driver: GroupDriver, on meta: isolated MetaNode
    ) -> SnapshotOffer? {
        let mayWait =
            meta.disk.space == .ample
            && driver.logSizes.mayWait(
                forCopyOf: held.manifest.sizeBytes, endingAt: held.manifest.anchor.index,
                keptAnyway: self.settings.bytesKeptForSlow)
        let isOffered = self.shelf.offer(
            held.id, of: driver.group, to: peer,
            leaseEnd: mayWait ? self.shelf.nextLeaseEnd : nil)
        guard isOffered else { return nil }
        self.counters.offered.add()
        return SnapshotOffer(snapshot: held.id, anchor: held.manifest.anchor)
    }

    // MARK: Copying

    /// Begins the copy that is wanted, unless an entry is being applied: the copy must end with a
    /// known entry.
    func copyIfWanted(_ driver: GroupDriver, on meta: isolated MetaNode) {
        guard driver.copying.isWanted, !driver.isApplying, !driver.copying.isHoldingUp,
            !driver.isHalted, !driver.isFenced, !driver.standing.isStateRefused
        else { return }
        driver.copying.begin(at: driver.applied)
        let id = SnapshotID(
            self.environment.randomBytes(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) })
        let checkpoint = Checkpoint(
            state: driver.state, applied: driver.applied, truncated: driver.standing.truncated,
            tables: meta.tables, files: self.environment.files,
            directory: self.directories.outgoing(driver.group, id))
        meta.spawn { meta in await self.copy(checkpoint, as: id, on: meta) }
    }

    private func copy(
        _ checkpoint: Checkpoint, as id: SnapshotID, on meta: isolated MetaNode
    ) async {
        let group = checkpoint.state.group
        do throws(SnapshotError) {
            let anchor = try await self.environment.blocking(.metadata) {
                () throws(SnapshotError) in try checkpoint.make()
            }
            // The copy does not change any more, so entries may be applied again.
            self.copied(group, on: meta)
            var files: [SnapshotManifest.File] = []
            for name in try await self.environment.blocking(
                .disk,
                throwing: { () throws(SnapshotError) in try checkpoint.names() })
            {
                files.append(
                    try await self.environment.blocking(.disk) {
                        () throws(SnapshotError) in try checkpoint.file(name)
                    })
            }
            guard !meta.isFenced(group) else { throw .fenced }
            let snapshot = HeldSnapshot(
                group: group, id: id, manifest: SnapshotManifest(anchor: anchor, files: files),
                directory: checkpoint.directory, leaseEnd: self.shelf.nextLeaseEnd)
            self.hold(snapshot, on: meta)
        } catch {
            self.copied(group, on: meta)
            meta.groups[group]?.copying.failed()
            self.counters.failed.add()
            self.logger.warning(
                "no snapshot can be made", ["group": "\(group)", "reason": "\(error)"])
            await self.directories.discard(checkpoint.directory)
        }
    }

    /// Entries may be applied again.
    private func copied(_ group: GroupID, on meta: isolated MetaNode) {
        guard let driver = meta.groups[group], driver.copying.isHoldingUp else { return }
        driver.copying.isHoldingUp = false
        meta.applyIfIdle(group)
        meta.resumeHaltsOfQuietGroups()
    }

    // MARK: Holding

    private func hold(_ snapshot: HeldSnapshot, on meta: isolated MetaNode) {
        let replaced = self.shelf[snapshot.group]
        self.shelf.put(snapshot)
        meta.groups[snapshot.group]?.copying.isUnderWay = false
        self.counters.made.add()
        self.logger.info(
            "snapshot made",
            [
                "group": "\(snapshot.group)", "through": "\(snapshot.manifest.anchor)",
                "bytes": snapshot.manifest.sizeBytes, "files": snapshot.manifest.files.count,
            ])
        meta.spawn { meta in
            if let replaced { await self.directories.discard(replaced.directory) }
            await self.keepUntilLeaseEnds(snapshot, on: meta)
        }
    }

    private func keepUntilLeaseEnds(_ snapshot: HeldSnapshot, on meta: isolated MetaNode) async {
        while true {
            let now = self.environment.now
            switch self.shelf.expire(snapshot.id, of: snapshot.group, at: now) {
            case .gone: return
            case .later(let end):
                do { try await meta.loop.sleep(for: end - now) } catch { return }
            case .ended:
                meta.groups[snapshot.group]?.copying.dropped()
                return await self.directories.discard(snapshot.directory)
            }
        }
    }

    /// Drops the copy that is held and the one that is wanted: the state that they are made of is
    /// wrong.
    func drop(_ driver: GroupDriver, on meta: isolated MetaNode) {
        driver.copying.isWanted = false
        guard let held = self.shelf.drop(driver.group) else { return }
        driver.copying.dropped()
        meta.loop.spawn { await self.directories.discard(held.directory) }
    }
}
