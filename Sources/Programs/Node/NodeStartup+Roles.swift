import Backup
import Catalog
import ChunkStore
import ClusterClient
import EdgeNode
import Gateway
import HTTPTransport
import IORuntime
import Integrations
import MetaNode
import ObjectAccess
import PeerTransport
import Primitives
import Settings
import StoreNode
import Synchronization
import Telemetry

/// Opens the roles. Each function returns `nil` if the node doesn't have that role.
extension NodeStartup {
    func openMeta(
        peers: any Peers, _ cluster: ClusterClient, isAfterDiskFailure: Bool
    ) async throws -> MetaNode? {
        guard self.configuration.roles.contains(.meta), let keys = self.identity.masterKeys
        else {
            return nil
        }
        let directory = self.options.dataDirectory + "/meta"
        for path in [directory, directory + "/state"] {
            try await self.environment.withFiles { try $0.makeDirectoryDurably(path) }
        }
        let preferred = (self.identity.bootstrap?.groupTable.groups ?? []).compactMap { group in
            group.preferredLeader.map { (group.id, $0) }
        }
        var settings = MetaSettings(
            node: self.configuration.node, directory: directory,
            groups: self.configuration.groups, voters: self.configuration.voters,
            preferredLeaders: Dictionary(preferred, uniquingKeysWith: { first, _ in first }),
            bootstrap: self.identity.bootstrap)
        settings.initialCommands = self.identity.buckets.map { AnyCommand(CreateInitialBucket($0)) }
        var entries = self.identity.buckets.map {
            GlobalEntry($0.name, in: .buckets, of: $0.owner)
        }
        if let user = self.identity.administrator {
            entries += [.users, .administrators].map {
                GlobalEntry(user.name, in: $0)
            }
            settings.initialCommands.append(AnyCommand(user))
        }
        settings.initialCommands += entries.batches(of: IndexNotice.maxPerCommand).map {
            AnyCommand(PreregisterEntries($0))
        }
        settings.bootstrapVersion = self.options.supportedVersions.upperBound
        settings.isAfterDiskFailure = isAfterDiskFailure
        settings.log = self.options.log
        settings.sweep = self.options.sweep
        settings.slotMoves = self.options.slotMoves
        settings.placement = self.options.placement
        settings.disk = self.options.disk
        settings.searchIndexBytes = self.options.searchIndexBytes
        settings.log.rowCacheBytes = self.options.rowCacheBytes
        let integrations = Integrations(
            publicURL: self.options.edge.publicURL?.description, network: self.security.outbound,
            mail: self.mail, isPaused: { self.isPausedFork || self.copyPause.original != nil },
            publicHosts: self.configuration.publicHosts,
            testBackups: { try await self.options.backups.test(self.backupContext($0)) })
        do throws(MetaError) {
            return try await MetaNode.open(
                settings, in: self.environment, loop: self.loop, stores: self.stores,
                peers: peers, secrets: MetaSecrets(keys), end: self.end,
                cluster: cluster, plugin: integrations, groupTable: { cluster.groupTable },
                registry: self.registry, logger: self.logger.component("meta"))
        } catch {
            switch error {
            case .damaged(let reason): throw NodeError.damaged(directory: directory, reason: reason)
            case .store(let reason): throw NodeError.store(reason)
            }
        }
    }

    func openStore(clock: ClockView, isAfterDiskFailure: Bool) async throws -> DiskSet? {
        guard self.configuration.roles.contains(.store) else { return nil }
        let store = ChunkStoreSettings(
            directory: self.options.dataDirectory, intakeBudgetBytes: self.options.storeQueueBytes,
            reserveBytes: self.options.reserveBytes, segmentBytes: self.options.segmentBytes,
            bypassesPageCache: isAfterDiskFailure)
        let settings = DiskSet.Settings(
            store: store, firstDisks: self.options.disks,
            absenceTimeout: self.options.placement.storeTimeout)
        let disks: DiskSet
        do {
            // Chunks from other nodes arrive on the bulk loops, and Raft's has enough to do.
            disks = try await DiskSet(
                settings, in: self.environment, loop: self.environment.loopRoles.bulk[0],
                stores: self.stores,
                registry: self.registry, logger: self.logger.component("store"),
                clock: { clock.time })
        } catch { throw NodeError.store("\(error)") }
        for path in self.options.disks where !disks.disks.contains(where: { $0.path == path }) {
            let reason = "--disks applies only to the first start, and \(path) isn't in use"
            self.logger.warning("setting ignored", ["reason": reason + "; see holdfast disk add"])
        }
        return disks
    }

    func makeMaintenance(_ store: DiskSet, _ cluster: ClusterClient) -> StoreMaintenance {
        var settings = self.options.maintenance
        // The disk counts as full when another segment wouldn't fit beside the reserve.
        settings.lowSpaceBytes = self.options.reserveBytes + self.options.segmentBytes
        // On the disks' loop, so that none goes offline between two looks at their states.
        return StoreMaintenance(
            store, cluster, settings, in: self.environment,
            loop: self.environment.loopRoles.bulk[0],
            registry: self.registry, logger: self.logger.component("maintenance"))
    }

    /// Starts the scheduled backups, if there are any.
    func scheduleBackups(_ meta: MetaNode?, _ cluster: ClusterClient, _ status: MemberStatus)
        -> SpawnedTask?
    {
        guard !self.isPausedFork else {
            self.logger.warning(
                "this is a fork, so backups, mail, webhooks, bucket events and ACME are paused",
                ["fix": "set HOLDFAST_FORK_LIVE=on if it replaces the original"])
            return nil
        }
        guard let meta else { return nil }
        return self.loop.spawn {
            guard await self.copyPause.awaitRelease(of: self) else { return }
            var schedule = self.options.backups
            schedule.dataDirectories = [self.data.directory] + self.options.disks
            do {
                schedule.recoveryKey = try await self.environment.withFiles { files in
                    try self.options.initial.recoveryKey.map {
                        try RecoveryKey(text: $0.read(files))
                    }
                }
            } catch {
                self.logger.error("HOLDFAST_BACKUP_RECOVERY_KEY is ignored", ["reason": "\(error)"])
            }
            await schedule.run(
                self.backupContext(meta), failureMarker: self.data.directory + "/backup-failed"
            ) { state in status.backupState.withLock { $0 = state } }
        }
    }

    private func backupContext(_ meta: MetaNode) -> BackupSchedule.Context {
        BackupSchedule.Context(
            cluster: meta.cluster, id: self.configuration.cluster,
            masterKeys: { meta.masterKeys.ring }, logger: self.logger.component("backup"),
            indexPlace: IndexPlace(self.stores, cache: self.data.directory + "/backup-index"),
            didGoBackInTime: {
                try await ClusterOperator(self, readingThrough: meta.cluster).markDrivesRestored()
            })
    }

    func startEdge(
        _ access: ObjectAccess, _ cluster: ClusterClient
    ) async throws -> (node: EdgeNode, certificate: PublicCertificate)? {
        guard self.configuration.roles.contains(.edge) else { return nil }
        let (site, url) = (PublicCertificate(self, cluster: cluster), self.options.edge.publicURL)
        let certificate = self.security.serverCertificate
        var settings = self.options.edge
        settings.http.blocksUploads = { access.bodies.blocksOthers(TenantContext.current.tenant) }
        let edge = EdgeNode(
            settings, environment: self.environment, access: access, cluster: cluster,
            https: self.security.https, isOwnName: { certificate?.names($0) ?? false },
            acmeHost: { site.wantedHost },
            wrap: {
                ACMEResponder(
                    site: site, httpsPort: self.configuration.https.port, publicURL: { url },
                    meter: self.meter, next: $0)
            },
            registry: self.registry, meter: self.meter, logger: self.logger.component("edge"))
        do {
            try await edge.start(http: self.configuration.edge, https: self.configuration.https)
        } catch {
            throw NodeError.cannotListen(
                option: edge.isListening ? "--https-listen" : "--http-listen", error)
        }
        self.followGeoIPDatabase(cluster)
        return (edge, site)
    }

    private func followGeoIPDatabase(_ cluster: ClusterClient) {
        guard let path = self.options.edge.geoIPDatabase else { return }
        let loop = self.environment.loopRoles.background
        loop.spawn {
            // The slice cache gives way to the database, of which an update holds two copies.
            await cluster.locator.follow(
                path, limitBytes: self.options.memoryBytes / 4, from: self.options.edge.location,
                in: self.environment, on: loop, logger: self.logger.component("edge"))
        }
    }
}
