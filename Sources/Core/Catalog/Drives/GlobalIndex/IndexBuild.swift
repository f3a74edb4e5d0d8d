import OrderedStorage
import Primitives
import Wire

/// A group's progress in adding the rows that it already had to the `GlobalIndex`.
///
/// A new cluster's groups begin with a complete one, and the leader of any other creates it. From
/// then on, commands queue notices for what they change, so one pass over the older rows covers
/// everything. Imported rows come without notices, so the pass starts over when the group adopts
/// slots, unless their former group knew the index to be complete. That is also how a restore
/// rebuilds the index.
@Wire public struct IndexBuild: WireMessage, Equatable {
    @Wire public enum Stage: WireMessage, Equatable {
        /// The rows before this one have their entries.
        @Tag(1) case scanning(next: SlotRowName)
        /// All of this group's rows have their entries. It waits for the other groups.
        @Tag(2) case scanned
        /// All groups have scanned their rows, so this group's lists may be read.
        @Tag(3) case complete
    }

    /// Counts the restarts, so that a step of an earlier pass can't advance this one.
    let pass: UInt64
    public let stage: Stage

    private static let sections = SlotSection.allCases.filter { $0.kind.isListed }

    /// Returns the beginning of the pass that follows a build, or of the first one for `nil`.
    public static func start(after old: Self?) -> Self {
        Self(pass: (old?.pass ?? 0) &+ 1, stage: .scanning(next: Self.start(of: Self.sections[0])))
    }

    private static func start(of section: SlotSection) -> SlotRowName {
        SlotRowName(section: section, key: section.keys(of: .all).start)
    }

    public func advanced(to stage: Stage) -> Self { Self(pass: self.pass, stage: stage) }

    /// Reads rows from `next` on, and returns notices for their entries with the stage after them.
    public static func scan(from next: SlotRowName, rows limit: Int, in view: CatalogView)
        throws(StoreError) -> (notices: [IndexNotice], stage: Stage)
    {
        var (notices, count) = ([IndexNotice](), 0)
        for section in Self.sections where section >= next.section {
            let all = section.keys(of: .all)
            let start = section == next.section ? next.key : all.start
            let cursor = view.scan(section.family, KeyRange(start: start, end: all.end))
            while let pair = try cursor.next() {
                let row = SlotRowName(section: section, key: pair.key)
                // One policy can have hundreds of entries.
                guard count < limit, notices.count < 8 * limit else {
                    return (notices, .scanning(next: row))
                }
                count += 1
                guard let slot = row.slot, try view.owns(slot) else { continue }
                // Change number 0 is older than that of any command. So these notices never make
                // `GlobalIndex.record` ignore the removal of a row that is deleted later.
                notices += try row.globalEntries(of: pair.value).map {
                    IndexNotice($0, isListed: true, from: slot, at: VersionID(rawValue: 0))
                }
            }
        }
        return (notices, .scanned)
    }

    /// Updates the build of a group that adopts slots.
    ///
    /// - Parameter source: The build of the slots' former group, if it has one.
    static func adopt(from source: Self?, in entry: OpenEntry) throws(StoreError) {
        let own = try entry.view.indexBuild()
        guard own != nil || source != nil else { return }
        // A group that is rebuilding must still scan the slots that it had.
        let hasSlots = try entry.view.ownedSlots().count > 0
        let mustScan = hasSlots && own != nil && own?.stage != .complete
        let (start, isComplete) = (Self.start(after: own), source?.stage == .complete && !mustScan)
        entry.put(Tables.indexBuild.key, isComplete ? start.advanced(to: .complete) : start)
    }

    /// Restarts an unfinished build when the group gains slots. That includes taking them back
    /// after a failed move: the scan has skipped their rows while they had no owner.
    static func slotsGained(in entry: OpenEntry) throws(StoreError) {
        guard let own = try entry.view.indexBuild(), own.stage != .complete else { return }
        entry.put(Tables.indexBuild.key, Self.start(after: own))
    }
}

/// Replaces the group's `IndexBuild`, unless it has changed since the caller read it.
@Wire public struct SetIndexBuild: Command {
    public static let rules = CommandRules(
        tag: 125, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let build: IndexBuild
    @Label("replacing") public let old: IndexBuild?

    public enum Outcome: UInt8, CommandOutcome {
        case indexBuildSet = 124
        case indexBuildChanged = 125
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard try entry.view.indexBuild() == self.old else { return .indexBuildChanged }
        entry.put(Tables.indexBuild.key, self.build)
        return .indexBuildSet
    }
}

/// Returns the group's `IndexBuild` as a page with one element, or with none if it hasn't begun.
@Wire public struct IndexBuildQuery: Query {
    public static let rules = QueryRules(tag: 60, mayAnswerFromMemory: false)

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<
        GroupPage<IndexBuild, KeySuffix>
    > {
        .found(GroupPage(Page(try view.indexBuild().map { [$0] } ?? []), of: try view.ownedSlots()))
    }
}
