import Catalog
import ClusterClient
import Consensus
import OrderedStorage
import Placement
import Primitives
import Synchronization

/// Measures a data group for `GroupPlan`. It prepares a new group before its first measurement.
struct GroupSizing: LeaderDuty {
    static let name = "group size"

    private let lead: LeaderContext
    /// What was last measured, so that an idle group isn't read again.
    private var measured: (applied: LogIndex?, ranges: [SlotRange])?

    init(_ lead: LeaderContext) { self.lead = lead }

    private var settings: SlotMoveSettings { self.lead.settings.slotMoves }

    func defaultPause() -> Duration {
        self.measured == nil ? self.settings.period : self.settings.sizePeriod
    }

    mutating func step() async throws(StoreError) -> Duration? {
        let (group, limit, now) = (
            self.lead.group, self.settings.groupBytes, self.lead.meta.clock.time
        )
        guard let table = self.lead.meta.groupTable(), let state = self.lead.state else {
            return nil
        }
        if self.measured == nil, table.descriptor(of: group) == nil {
            do { guard try await self.prepare() else { return nil } } catch { return nil }
        }
        let (applied, ranges) = (state.feed.through, table.ranges(of: group))
        if let measured = self.measured, measured == (applied, ranges) { return nil }
        let size = try await self.lead.blocking { () throws(StoreError) -> GroupSize in
            let parts = try GroupSize.parts(of: ranges, limitBytes: limit) {
                slots throws(StoreError) -> UInt64 in
                var sum: UInt64 = 0
                for section in SlotSection.allCases {
                    sum += try state.store.approximateBytes(section.family, section.keys(of: slots))
                }
                return sum
            }
            let hold = try CatalogView(state.store).backupHold()
            return GroupSize(group: group, parts: parts, isBackingUp: now < hold?.expires ?? now)
        }
        self.lead.reports.sizes.withLock { $0[group] = size }
        self.measured = (applied, ranges)
        return nil
    }

    /// Logs the founders, and then what the group needs before it imports rows.
    ///
    /// The *founders* are a new group's first voters. A replica without a state never assumes them,
    /// so a change to the same members writes them into the log. The second entry also makes a
    /// majority persist that the first is committed, so it can campaign after a crash.
    private func prepare() async throws -> Bool {
        let (lead, deadline) = (self.lead, self.lead.now + self.settings.timeout)
        guard try await lead.meta.read(ConfigurationQuery(), of: lead.group) != nil else {
            lead.meta.spawn { meta in
                guard let members = meta.groups[lead.group]?.replica.members else { return }
                meta.step(
                    lead.group,
                    .changeConfiguration(
                        voters: members.voters, learners: members.learners,
                        requestID: meta.makeRequestID()))
            }
            return false
        }
        guard await lead.meta.refreshTables(), let layout = lead.layout else { return false }
        let rules = try await lead.cluster.driveRules(deadline: deadline)
        if let key = lead.cluster.masterKeys?.rotation(for: MasterKeys()) {
            _ = try await lead.submit(key)
        }
        _ = try await lead.submit(FollowLayout(layout: layout.version))
        _ = try await lead.submit(SetRetention(days: rules.retentionDays))
        return true
    }

    /// Returns the last measurements of the groups that a node leads.
    static func report(of meta: isolated MetaNode) -> GroupSizes {
        let sizes = meta.dutyReports.sizes.withLock { $0 }
        let groups = meta.groupOrder.compactMap { group -> GroupSize? in
            // A negative error means that the leader's date is far behind log time. This group
            // ignores such a date, but a group split from it would take it. Without a size, it
            // isn't split.
            guard meta.leads(group), var size = sizes[group], let driver = meta.groups[group],
                driver.logClock.error >= .zero
            else { return nil }
            // `GroupPlan` considers a relocation finished once these equal the table's voters,
            // which must not happen in the middle of the change.
            size.voters = driver.replica.members.isJoint ? [] : driver.replica.members.voters
            return size
        }
        let count = meta.groupOrder.count { $0 != meta.groupTable()?.newGroup?.id }
        let shortage = count < meta.settings.slotMoves.maxReplicas ? nil : "memory or open files"
        return GroupSizes(
            freeBytes: meta.disk.space == .ample ? meta.disk.rule.freeBytes : 0, groups: groups,
            shortage: meta.secrets.lacksKeys ? "a master key" : shortage)
    }
}
