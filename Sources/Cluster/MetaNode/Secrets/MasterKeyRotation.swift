import Catalog
import ClusterClient
import Consensus
import Cryptography
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Activates a new master key and retires old ones, in the steps that `MasterKeys` describes. Every
/// step is a logged command, so a new leader continues where the old one stopped.
struct MasterKeyRotation: Sendable {
    /// The number of rows per page when searching for secrets to rewrap.
    private static let rowsPerPage = 256
    /// The pause between pages, so that rewrapping does not flood the log.
    private static let pageInterval: Duration = .milliseconds(20)
    private static let callTimeout: Duration = .seconds(2)

    private let meta: MetaNode
    private let local: LocalMasterKeys

    init(_ meta: MetaNode) {
        self.meta = meta
        self.local = LocalMasterKeys(meta)
    }

    private var environment: any Environment { self.meta.environment }
    private var settings: MetaSettings { self.meta.settings }
    private var secrets: MetaSecrets { self.meta.secrets }
    private var logger: Logger { self.meta.logger }

    /// Performs the due steps every `MetaSettings.masterKeyPeriod` until the node stops.
    func run() async {
        while true {
            do { try await self.meta.loop.sleep(for: self.settings.masterKeyPeriod) } catch {
                return
            }
            guard await self.meta.isRunning else { return }
            if !self.meta.cluster.isWaitingForUpgrade { await self.takeSteps() }
        }
    }

    private func takeSteps() async {
        let system = await self.local.known(of: .system)
        self.local.warnOfMissingKeys(system)
        for group in self.meta.states.groups where await self.meta.leads(group) {
            // A local read suffices to detect work. Most clusters never rotate, and this check must
            // not cost a round trip.
            let own = await self.local.known(of: group)
            if group == .system {
                await self.chooseNewestKey(own)
            } else if let choice = system.rotation(for: own) {
                _ = await self.meta.propose(choice, in: group)
            }
            await self.rewrapSecrets(of: group)
        }
        if await self.meta.leads(.system) { await self.retireKeys() }
    }

    // MARK: Activation

    /// Activates this node's newest key once every meta node has it.
    private func chooseNewestKey(_ keys: MasterKeys) async {
        let newest = self.secrets.masterKeys.newest.id
        // A file without the current key is not a rotation, but probably another cluster's.
        guard let wrapping = keys.wrapping, wrapping != newest,
            self.secrets.masterKeys[wrapping] != nil
        else { return }
        guard !(keys.former + keys.retired).contains(newest) else {
            guard self.secrets.shouldReport([newest], of: .outdated) else { return }
            return self.logger.error(
                "the master key file is outdated: its newest key has already been replaced",
                ["newest": "\(newest)", "current": "\(wrapping)"])
        }
        let voters = self.meta.metaNodes
        let all = self.meta.cluster.nodes.filter { $0.roles.contains(.meta) && !$0.isRemoved }
        let standbys = all.map(\.id).filter { !voters.contains($0) }
        let rings = await (voters + standbys).concurrentMap { await self.heldKeys(of: $0) }
        let lacking = zip(voters, rings).filter { !$0.1.contains(newest) }.map(\.0)
        guard lacking.isEmpty else {
            guard self.secrets.shouldReport([newest], of: .waitsForNodes) else { return }
            return self.logger.info(
                "waiting until every meta node has the new master key",
                [
                    "key": "\(newest)",
                    "missing_on": lacking.map { "\($0)" }.joined(separator: ","),
                ])
        }
        await self.activate(newest, after: keys, skipping: keys.skipped(by: newest, in: rings))
    }

    /// Activates a key, and retires those of concurrent rotations in the same log entry. Only some
    /// nodes have those, and the others would report a former key as missing.
    private func activate(_ key: MasterKeyID, after keys: MasterKeys, skipping: [MasterKeyID]) async
    {
        var commands = [CatalogCommand(keys.rotation(to: key))]
        if !skipping.isEmpty {
            guard let (needed, version) = await self.neededKeys(keys) else { return }
            let unused = skipping.filter { !needed.contains($0) }
            commands = [CatalogCommand(keys.rotation(to: key, skipping: unused))]
            commands += unused.map {
                CatalogCommand(RetireMasterKey(key: $0, tableVersion: version))
            }
        }
        if await self.meta.mustPostponeOwnCommands(in: .system) { return }
        let response = await self.meta.propose(ProposeRequest(group: .system, commands))
        if case .wrappingKeySet = response?.results?.first?.read(as: SetWrappingKey.Outcome.self) {
            self.logger.info("new master key activated", ["key": "\(key)"])
        }
    }

    /// Returns a node's keys, oldest first, or none if it doesn't answer.
    private func heldKeys(of node: NodeID) async -> [MasterKeyID] {
        if node == self.meta.node { return self.secrets.masterKeys.ids }
        let request = PeerRequest(kind: MetaCallKind.heldMasterKeys, head: [])
        let held = await self.meta.peers.ask(
            node, request, for: HeldMasterKeys.self,
            deadline: self.environment.now + Self.callTimeout)
        return held?.ids ?? []
    }

    // MARK: Rewrapping

    /// Rewraps a group's secrets with the current key.
    private func rewrapSecrets(of group: GroupID) async {
        let keys = await self.local.known(of: group)
        guard let wrapping = keys.wrapping, keys.secretsUnderOlderKeys > 0,
            let state = self.meta.states[group],
            keys.generation == (await self.local.known(of: .system)).generation
        else { return }
        var start: [UInt8]?
        repeat {
            let from = start
            let page: Page<StoredSecret, [UInt8]>
            do throws(StoreError) {
                page = try await self.environment.blocking(.disk) {
                    () throws(StoreError) -> Page<StoredSecret, [UInt8]> in
                    try StoredSecret.page(
                        notUnder: wrapping, from: from, rows: Self.rowsPerPage,
                        in: CatalogView(state.store.snapshot()))
                }
            } catch {
                return self.logger.error(
                    "cannot read secrets", ["group": "\(group)", "reason": "\(error)"])
            }
            let rewrapped = page.compactMap { self.rewrapped($0, under: wrapping) }
            for part in rewrapped.batches(of: CatalogLimits.secretsPerCommand) {
                guard
                    case .secretsRewrapped(let count) = await self.meta.propose(
                        RewrapSecrets(part), in: group)
                else { return }
                self.meta.counters.secretsRewrapped.add(UInt64(count))
            }
            start = page.next
            do { try await self.meta.loop.sleep(for: Self.pageInterval) } catch { return }
        } while start != nil
    }

    private func rewrapped(
        _ secret: StoredSecret, under wrapping: MasterKeyID
    ) -> RewrappedSecret? {
        do throws(UnwrapError) {
            return try self.secrets.rewrap(
                secret, under: wrapping, randomness: self.environment.randomBytes)
        } catch {
            self.logger.error(
                "cannot rewrap a secret",
                ["secret": "\(secret.place)", "reason": "\(error)"])
            return nil
        }
    }

    // MARK: Retirement

    /// Retires the former keys that wrap no secret any more.
    private func retireKeys() async {
        guard await !self.local.known(of: .system).former.isEmpty,
            let system = await self.meta.query(MasterKeysQuery(), of: .system, .linearizable),
            !system.former.isEmpty, let (needed, version) = await self.neededKeys(system)
        else { return }
        for key in system.former where !needed.contains(key) {
            if case .masterKeyRetired = await self.meta.propose(
                RetireMasterKey(key: key, tableVersion: version), in: .system)
            {
                self.logger.info("master key retired", ["key": "\(key)"])
            }
        }
    }

    /// Returns the keys that wrap secrets, and the version of the group table for which that holds.
    /// Returns `nil` while a group is down or behind, or slots are moving.
    private func neededKeys(_ system: MasterKeys) async -> (Set<MasterKeyID>, UInt64)? {
        // Read the table before counting, since a concurrent slot move could hide a secret.
        guard let table = await self.meta.query(GroupTableQuery(), of: .system, .linearizable),
            table.moves.isEmpty, table.newGroup == nil
        else { return nil }
        var needed = Set(system.secrets.map(\.key))
        for group in table.groups.map(\.id) where group != .system {
            // A group that has not applied the rotation still accepts secrets under older keys.
            guard let keys = await self.masterKeysAnywhere(of: group),
                keys.generation == system.generation
            else { return nil }
            needed.formUnion(keys.secrets.map(\.key))
        }
        return (needed, table.version)
    }

    /// Returns the key state from a group's leader, or `nil` if no leader answers.
    private func masterKeysAnywhere(of group: GroupID) async -> MasterKeys? {
        do throws(ClusterError) {
            return try await self.meta.cluster.query(
                MasterKeysQuery(), in: group, freshness: .linearizable,
                deadline: self.environment.now + Self.callTimeout
            ).found
        } catch { return nil }
    }
}
