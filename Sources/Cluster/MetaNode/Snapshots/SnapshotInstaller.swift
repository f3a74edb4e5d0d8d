import Catalog
import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry
import Wire

/// A follower's side of snapshots. A crash can come after each of these steps:
///
/// 1. The files are fetched into `incoming/<group>-<generation + 1>/`, each synced and verified by
///    its checksum (`SnapshotFetch`). After a crash the next fetch continues with them.
/// 2. The directory is renamed into `state/`. No row names it yet, so the next start after a crash
///    removes it.
/// 3. The state is opened there, and must end with the entry that was offered.
/// 4. The group is halted. If its log has reached that entry meanwhile, the new state is dropped.
/// 5. One synced write in `raft/` makes the exchange: term, vote, a log that begins after the
///    state, and the state's generation. Before it the old log and state are valid, after it the
///    new ones.
/// 6. A new replica and the new state replace the old ones, and the group resumes.
/// 7. The old state's directory is removed once nothing reads it. After a crash the next start
///    removes what no row names.
///
/// One state is fetched at a time, over all groups. Of two offers for a group the newer one counts.
///
/// A state that is found to be wrong is fetched again in the same way, while the log stays: the
/// replica still holds and votes for all that it has acknowledged. Until the leader's state is
/// installed, the replica neither leads, nor answers, nor applies. Its row says so, so a restart
/// changes nothing.
final class SnapshotInstaller {
    private static let askingPause: Duration = .seconds(1)

    /// A state that is being fetched or installed.
    private struct Fetched {
        let group: GroupID
        let offered: OfferedSnapshot
        /// A later offer of a newer state.
        var newer: OfferedSnapshot?
        /// The state is complete, so a newer one doesn't supersede it any more.
        var isInstalling = false
    }

    private var underWay: Fetched?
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

    /// The leader holds a state for this node. It repeats the offer for as long as it holds the
    /// state, so an offer that cannot be taken now is dropped.
    func take(_ offered: OfferedSnapshot, _ driver: GroupDriver, on meta: isolated MetaNode) {
        if let current = self.underWay {
            guard current.group == driver.group, !current.isInstalling,
                offered.offer.snapshot != current.offered.offer.snapshot,
                offered.offer.anchor.index > current.offered.offer.anchor.index
            else { return }
            self.underWay?.newer = offered
            return
        }
        guard meta.isRunning, !driver.isHalted, meta.disk.space == .ample,
            driver.snapshotResumes.map({ $0 <= self.environment.now }) ?? true
        else { return }
        let group = driver.group
        self.underWay = Fetched(group: group, offered: offered)
        meta.spawn { meta in await meta.snapshotInstaller.fetchAndInstall(for: group, on: meta) }
    }

    private func fetchAndInstall(for group: GroupID, on meta: isolated MetaNode) async {
        while let current = self.underWay, let driver = meta.groups[group] {
            let generation = driver.standing.stateGeneration + 1
            self.logger.info(
                "fetching a snapshot",
                [
                    "group": "\(group)", "through": "\(current.offered.offer.anchor)",
                    "from": "\(current.offered.from)",
                ])
            do throws(SnapshotError) {
                var fetch = SnapshotFetch(
                    group, current.offered, into: self.directories.incoming(group, generation),
                    meta, mayGoOn: { [meta] in await Self.reasonToEndFetch(on: meta) })
                let manifest = try await fetch.run()
                self.underWay?.isInstalling = true
                try await self.install(manifest, in: group, as: generation, on: meta)
                break
            } catch {
                guard await self.canGoOn(after: error, group, generation, on: meta) else { break }
            }
        }
        self.underWay = nil
    }

    private static func reasonToEndFetch(on meta: isolated MetaNode) -> SnapshotError? {
        guard meta.isRunning else { return .stopped }
        return meta.snapshotInstaller.underWay?.newer == nil ? nil : .superseded
    }

    /// Whether another state is to be fetched at once. The next fetch continues with the files that
    /// this one has fetched, unless the disk has no room for them.
    private func canGoOn(
        after error: SnapshotError, _ group: GroupID, _ generation: UInt64,
        on meta: isolated MetaNode
    ) async -> Bool {
        switch error {
        case .stopped: return false
        case .superseded:
            guard let newer = self.underWay?.newer else { return false }
            self.underWay = Fetched(group: group, offered: newer)
            return true
        case .store(.full), .file(.full):
            await self.directories.discard(self.directories.incoming(group, generation))
        case .store, .file, .log, .noAnchor, .call, .malformed, .otherState, .checksum, .fenced:
            break
        }
        self.counters.failed.add()
        meta.groups[group]?.snapshotResumes =
            self.environment.now + self.settings.log.snapshots.pause
        self.logger.warning(
            "no snapshot was installed", ["group": "\(group)", "reason": "\(error)"])
        return false
    }

    // MARK: Installing

    private func install(
        _ manifest: SnapshotManifest, in group: GroupID, as generation: UInt64,
        on meta: isolated MetaNode
    ) async throws(SnapshotError) {
        let arrival = SnapshotArrival(
            group: group, generation: generation, manifest: manifest, settings: self.settings,
            stores: self.services.stores, files: self.environment.files)
        let (state, position, members): (GroupState, AppliedPosition, Configuration)
        do throws(SnapshotError) {
            (state, position, members) = try await self.environment.blocking(.metadata) {
                () throws(SnapshotError) in try arrival.open()
            }
        } catch {
            await self.directories.discard(arrival.place)
            throw error
        }
        guard let driver = await meta.halt(group) else {
            await meta.removeWhenUnused(state)
            throw .stopped
        }
        guard driver.standing.stateGeneration + 1 == generation,
            let exchange = await self.exchange(of: driver, at: manifest.anchor, meta.tables)
        else {
            meta.resume(driver)
            self.counters.dropped.add()
            self.logger.info(
                "the log has caught up with a snapshot",
                ["group": "\(group)", "through": "\(manifest.anchor)"])
            // Awaited, because the next state may need the same directory.
            return await meta.removeWhenUnused(state)
        }
        guard await meta.changeRows(of: group, exchange.rows) else {
            throw .stopped
        }
        let former = driver.state
        driver.goOn(from: exchange, with: state, members, self.settings, self.environment)
        meta.comparison.restart(driver, digest: position.digest, on: meta)
        meta.states.put(state)
        meta.resume(driver)
        self.counters.installed.add()
        self.logger.info(
            "snapshot installed",
            [
                "group": "\(group)", "through": "\(manifest.anchor)",
                "bytes": manifest.sizeBytes,
            ])
        meta.retire(former)
    }

    /// How the replica continues from a state that ends at `anchor`. Usually the state is further
    /// than the log, and a new log begins after it. Where the former state was refused, the log
    /// stays. Nil when the state is of no use.
    private func exchange(
        of driver: GroupDriver, at anchor: LogAnchor, _ tables: RaftLogTables
    ) async -> StateExchange? {
        if let restart = driver.replica.restart(installing: anchor) {
            return StateExchange(
                rows: .reset(.init(restart)), hardState: restart.hardState, log: restart.log,
                applied: restart.applied, logSizes: LogSizes())
        }
        guard driver.standing.isStateRefused, anchor.index >= driver.standing.truncated.index
        else { return nil }
        let group = driver.group
        let restored = await self.environment.blocking(.metadata) {
            () -> RaftLogTables.Restored? in
            do throws(StoreError) {
                return try tables.restore(group, applied: anchor.index)
            } catch { return nil }
        }
        // The log must continue from this very state, which its chain proves.
        guard let restored, restored.finding == .whole, restored.log.before == anchor
        else { return nil }
        return StateExchange(
            rows: .nextState, hardState: restored.standing.hardState, log: restored.log,
            applied: anchor.index, logSizes: restored.logSizes)
    }

    // MARK: Asking for a state

    /// At the start: asks for the states that were refused before.
    func askForRefusedStates(on meta: isolated MetaNode) {
        for group in meta.groupOrder where meta.groups[group]?.standing.isStateRefused == true {
            self.askForState(of: group, on: meta)
        }
    }

    /// Asks the leader again and again, until another state has replaced the refused one.
    func askForState(of group: GroupID, on meta: isolated MetaNode) {
        meta.spawn { meta in
            while await meta.snapshotInstaller.askOnce(for: group, on: meta) {
                do { try await meta.loop.sleep(for: Self.askingPause) } catch { return }
            }
        }
    }

    /// Returns whether to ask again.
    private func askOnce(for group: GroupID, on meta: isolated MetaNode) async -> Bool {
        guard meta.isRunning, let driver = meta.groups[group], driver.standing.isStateRefused
        else { return false }
        guard self.underWay == nil, let leader = driver.replica.leader, leader != meta.node
        else { return true }
        let request = SnapshotWantedRequest(
            group: group, notBefore: driver.standing.truncated.index)
        do throws(CallError) {
            let response = try await self.services.peers.call(
                leader, PeerRequest(kind: SnapshotFormat.wantedKind, head: request.encoded),
                lane: .bulk, deadline: self.environment.now + SnapshotLimits.callTimeout)
            do throws(FormatError) {
                let answer = try SnapshotWantedAnswer(decoding: response.head)
                guard let offer = answer.offer, let driver = meta.groups[group] else { return true }
                self.take(OfferedSnapshot(offer: offer, from: leader), driver, on: meta)
            } catch {
                self.logger.warning(
                    "an offer cannot be read", ["from": "\(leader)", "reason": "\(error)"])
            }
        } catch {
            self.logger.info(
                "the leader has no state to offer yet",
                ["group": "\(group)", "leader": "\(leader)", "reason": "\(error)"])
        }
        return true
    }
}
