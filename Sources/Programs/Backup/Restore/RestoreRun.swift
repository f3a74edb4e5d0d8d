import Catalog
import ClusterClient
import FileClient
import Health
import IORuntime
import ObjectAccess
import OrderedStorage
import Placement
import Primitives
import Telemetry
import Wire

/// Restores a backup into a new cluster, in the steps that `Restore` describes. After an
/// interruption, another run continues where this one stopped.
///
/// Nothing is kept locally. A run recognizes an earlier one by the `source` in group 0's record,
/// and skips the slots that it has completed. Before the first change it reads all rows in a
/// rehearsal, so that a missing key or a lack of space shows at once, and not after hours.
package struct RestoreRun: Sendable {
    /// What a run has imported so far, not counting earlier runs.
    package struct Totals: Equatable, Sendable {
        package var chunks = 0
        package var sizeBytes: UInt64 = 0
        /// The chunks that were skipped because the backup has no intact copy.
        package var damagedChunks = 0
        /// The files and versions that needed such a chunk, also one of an earlier run.
        package var omittedFiles = 0
    }

    private static let bootstrapPause: Duration = .milliseconds(250)
    /// Rows are assumed to take at least this fraction of their size on disk.
    private static let maxCompressionRatio: UInt64 = 4

    let reader: BackupReader
    let cluster: ClusterClient
    let environment: any Environment
    let chunks: ChunkWriter
    private let target: RestoreTarget
    private let source: String
    /// Called with a warning, and with each file that is left out before it is removed.
    package var report: @Sendable (String) -> Void = { _ in }

    /// - Parameters:
    ///   - cluster: The operator's client of the new cluster.
    ///   - build: Identifies this program. Another build starts over, because it may divide the
    ///     rows into different batches.
    package init(
        _ reader: BackupReader, into cluster: ClusterClient, build: String,
        environment: any Environment
    ) {
        self.reader = reader
        self.cluster = cluster
        self.environment = environment
        self.chunks = ChunkWriter(
            environment: environment, cluster: cluster, counters: StoreCounters(MetricsRegistry()))
        let digest = reader.backup.groups.reduce(0) { $0 ^ $1.applied.digest }
        self.target = RestoreTarget(cluster, from: reader.backup, environment)
        self.source = "\(reader.backup.name) \(digest) \(build)"
    }

    var deadline: Instant { self.target.deadline }

    /// Runs the restore.
    ///
    /// - Parameter progress: Called after each batch of rows.
    /// - Returns: The totals, or `nil` if an earlier run has finished restoring this backup.
    /// - Throws: `BackupError.restoreRefused` if the cluster isn't new and empty, or an error of
    ///   the repository or the cluster.
    package func run(progress: (Totals) -> Void) async throws -> Totals? {
        let earlier = try await self.query(RestoreQuery(), in: .system)
            .flatMap { $0.source == self.source ? $0 : nil }
        if earlier?.isFinished == true { return nil }
        // Check everything before the first change, so that a refusal leaves the cluster as it was.
        try await self.requireVacancy(for: earlier?.epoch ?? Epoch(.max))
        let survey = try await self.survey()
        try await self.require(survey.clusterVersion)
        let space = try await self.rehearse(survey, resumes: earlier != nil)

        let restore = try await self.record(isFinished: false)
        let plan = RestorePlan(
            survey, backupTime: self.reader.backup.time, started: restore.started)
        var vacant: [SlotAssignment] = []
        for range in try await self.ranges() {
            let command = VacateSlots(slots: range.slots, epoch: restore.epoch)
            if try Self.isVacant(try await self.propose(command, in: range.group)) {
                vacant.append(range)
            }
        }
        var importer = try await RowImporter(self, into: vacant, space, epoch: restore.epoch)
        try await self.forEachRow(of: plan) { row, slot in
            if try await importer.add(row, in: slot) { progress(importer.totals) }
        }
        try await importer.flush()
        for key in survey.signerKeys { try await self.add(key) }
        // Only now that all groups have all rows may any of them begin to serve its slots.
        for range in vacant {
            let adopt = AdoptSlots(
                slots: range.slots, epoch: restore.epoch, versionFloor: plan.versionFloor,
                clock: survey.clock, version: max(survey.clusterVersion, .release03))
            guard case .slotsAdopted = try await self.propose(adopt, in: range.group) else {
                throw BackupError.restoreRefused(.slotsBusy)
            }
        }
        var totals = importer.totals
        // The totals don't include the damage that an earlier run met, so look for it again.
        if totals.damagedChunks > 0 || earlier != nil {
            totals.omittedFiles = try await self.removeDamagedFiles(of: plan)
        }
        try await self.awaitIndex()
        _ = try await self.record(isFinished: true)
        return totals
    }

    /// Throws unless every row and secret can be read, and there is space for rows and chunks.
    private func rehearse(_ survey: RestoreSurvey, resumes: Bool) async throws -> RestoreSpace {
        var space = await RestoreSpace(of: self.cluster, resumes: resumes)
        var (formerCode, missing) = (ErasureCode?.none, 0)
        let (time, table) = (self.reader.backup.time, self.cluster.groupTable)
        var rowBytes: [GroupID?: UInt64] = [:]
        try await self.forEachRow(of: RestorePlan(survey, backupTime: time, started: time)) {
            row, slot in
            let size = ImportedRow(name: row.name, value: nil).sizeBytes + row.valueBytes
            rowBytes[table?.group(owning: slot), default: 0] += UInt64(size)
            if case .secret(let secret, _) = row.content { _ = try self.unwrap(secret) }
            guard case .chunk(let key, let chunk, let code) = row.content else { return }
            formerCode = formerCode ?? code
            let isPresent = try await self.reader.has(key.name, checksum: chunk.checksum)
            if isPresent { space.add(key, chunk) } else { missing += 1 }
        }
        try space.check(formerCode: formerCode)
        // Once the import has begun, the groups move by their real sizes.
        if !resumes { try await self.checkMetadataDisks(for: rowBytes) }
        if missing > 0 {
            let chunks = TransferText.counted(missing, "chunk")
            self.report("the backup lacks \(chunks); the affected files can't be restored")
        }
        return space
    }

    private func checkMetadataDisks(for rowBytes: [GroupID?: UInt64]) async throws {
        let status = await HealthMonitor(self.cluster).check()
        for report in status.reports {
            let bytes = status.groups.filter { $0.voters.contains(report.node) }
                .compactMap { rowBytes[GroupID($0.id)] }.reduce(0, +)
            guard let free = report.disk?.freeBytes, bytes > free else { continue }
            guard bytes / Self.maxCompressionRatio <= free else {
                throw BackupError.restoreRefused(
                    .noMetadataSpace(node: report.node, rowBytes: bytes))
            }
            self.report(
                "the rows fit the metadata disk of node \(report.node) only if they compress")
        }
    }

    /// Deletes the files that were imported without a chunk, by the commands that keep sums and
    /// quotas right. If an earlier run stopped here, the cluster may have been used since, so this
    /// spares newer files. A chunk that can be read after all is stored, and repair lists it.
    private func removeDamagedFiles(of plan: RestorePlan) async throws -> Int {
        var count = 0
        try await DamageScan(rows: try await LiveRows(self.cluster)).run { key, row in
            guard row.margin < 0 else { return .readable }
            guard try await self.store(key, row) == nil else { return .readable }
            // An earlier run may have stored it on nodes that are silent now.
            return row.records.allSatisfy(\.formerHolders.isEmpty) ? .lost : .unavailable
        } visit: { file in
            guard file.isLost, plan.isRestored(file.head.manifest) else { return }
            count += 1
            let controls = file.head.attributes.controls
            let mayStay = controls.retention != nil || controls.hasLegalHold == true
            // A run that stops just after the removal must have named the file.
            self.report("\(mayStay ? "cannot restore" : "left out") \(file)")
            do { try await self.target.remove(file) } catch BucketRefusal.versionLocked {
                self.report("cannot delete \(file.path), which stays unreadable: it is locked")
            } catch {
                guard error is DriveRefusal else {
                    throw BackupError.cluster(.unavailable("\(error)"))
                }
                self.report("cannot delete \(file.path), which stays unreadable: \(error)")
            }
        }
        return count
    }

    // MARK: Rows

    private func survey() async throws -> RestoreSurvey {
        let backup = self.reader.backup
        var survey = RestoreSurvey(at: backup.groups.map(\.applied.time).min() ?? backup.time)
        for group in self.reader.backup.groups {
            try await self.reader.scan(CatalogFamilies.rows, of: group) { page in
                let rows = try page.get()
                do {
                    for row in rows {
                        try survey.note(row, applied: group.applied.index, isOwned: group.owns)
                    }
                } catch { throw BackupError.restoreRefused(.unknownRow("\(error)")) }
            }
        }
        return survey
    }

    private func forEachRow(
        of plan: RestorePlan, _ visit: (RestoredRow, Slot) async throws -> Void
    ) async throws {
        // Each slot's rows come only from the group that owned it. During a slot move, another
        // group has some of them too.
        for group in self.reader.backup.groups where !group.slots.isEmpty {
            for family in CatalogFamilies.all {
                try await self.reader.scan(family, of: group) { page in
                    for row in try page.get() {
                        guard let name = SlotRowName(key: row.key, in: family),
                            let slot = name.slot, group.owns(slot)
                        else { continue }
                        let restored: [RestoredRow]
                        do { restored = try plan.rows(for: name, row.value) } catch {
                            throw BackupError.restoreRefused(.unknownRow("\(error)"))
                        }
                        for next in restored { try await visit(next, slot) }
                    }
                }
            }
        }
    }

    // MARK: The cluster

    /// Waits until the groups have added the restored rows to the global index, which lists need.
    private func awaitIndex() async throws {
        let began = self.cluster.loop.now
        var isReported = false
        while true {
            do throws(ClusterError) {
                let index = self.cluster.index(deadline: self.deadline)
                if try await index.isEveryBuild(at: .complete) { return }
            } catch { throw BackupError.cluster(error) }
            if !isReported, self.cluster.loop.now - began > .seconds(10) {
                self.report("the rows are restored; waiting until all groups have indexed them")
                isReported = true
            }
            try await self.cluster.loop.sleep(for: .milliseconds(200))
        }
    }

    /// Refuses a backup whose rows the cluster's nodes might not be able to read.
    private func require(_ version: ClusterVersion) async throws {
        let isReached: Bool
        do { isReached = try await self.cluster.hasReached(version, by: self.deadline) } catch {
            throw BackupError.cluster(error)
        }
        guard isReached else { throw BackupError.restoreRefused(.upgradeRequired(version)) }
    }

    /// Returns the new cluster's ranges of slots.
    private func ranges() async throws -> [SlotAssignment] {
        do { try await self.cluster.refreshTables(by: self.deadline) } catch {
            throw BackupError.cluster(error)
        }
        return self.cluster.groupTable?.slots ?? []
    }

    /// Throws unless the cluster is empty. A new one can be ready before all groups have adopted
    /// their first slots, so this waits for them.
    private func requireVacancy(for epoch: Epoch) async throws {
        let end = self.deadline
        for range in try await self.ranges() {
            let query = VacancyQuery(VacateSlots(slots: range.slots, epoch: epoch))
            var vacancy = try await self.query(query, in: range.group)
            while vacancy == .slotsBusy, self.environment.now < end {
                try await self.cluster.loop.pause(for: Self.bootstrapPause)
                vacancy = try await self.query(query, in: range.group)
            }
            _ = try Self.isVacant(vacancy)
        }
    }

    /// Returns `false` for slots that this restore has completed.
    private static func isVacant(_ vacancy: Vacancy?) throws -> Bool {
        switch vacancy {
        case .vacant: return true
        case .restored: return false
        case .inUse: throw BackupError.restoreRefused(.notEmpty)
        case .slotsBusy, nil: throw BackupError.restoreRefused(.slotsBusy)
        }
    }

    private func record(isFinished: Bool) async throws -> Restore {
        let record = RecordRestore(source: self.source, isFinished: isFinished)
        _ = try await self.propose(record, in: .system)
        guard let restore = try await self.query(RestoreQuery(), in: .system),
            restore.source == self.source
        else { throw BackupError.restoreRefused(.slotsBusy) }
        return restore
    }

    private func add(_ key: URLKey) async throws {
        guard try await self.propose(AddURLKey(key), in: .system) == .urlKeyAdded else {
            throw BackupError.restoreRefused(.signerKey(key.id))
        }
    }

    func propose<C: Command>(_ command: C, in group: GroupID) async throws -> C.Outcome {
        let result: Result<C.Outcome, CommandRefusal>
        do {
            result = try await self.cluster.propose(command, in: group, deadline: self.deadline)
        } catch { throw BackupError.cluster(error) }
        do { return try result.get() } catch {
            throw BackupError.cluster(.malformed("group \(group) refused \(C.self): \(error)"))
        }
    }

    private func query<Q: Query>(_ query: Q, in group: GroupID) async throws -> Q
        .Answer?
    {
        do {
            return try await self.cluster.query(
                query, in: group, freshness: .linearizable, deadline: self.deadline
            ).found
        } catch { throw BackupError.cluster(error) }
    }
}
