import OrderedStorage
import Primitives
import Wire

/// How often a link was used.
@Wire public struct LinkVisits: WireMessage, Equatable {
    public var views: UInt64 = 0
    public var downloads: UInt64 = 0

    public mutating func add(_ other: Self) {
        self.views = self.views.plus(other.views)
        self.downloads = self.downloads.plus(other.downloads)
    }
}

/// Adds what an edge has counted, for any slots of one group.
@Wire public struct RecordTraffic: Command {
    public static let rules = CommandRules(
        tag: 46, scope: .dataGroups, proposer: .edge, grows: true)
    /// The outcome has one bit for each.
    public static let maxCounts = 64

    /// An amount, and what it is added to.
    @Wire public enum Count: WireMessage, Equatable {
        @Tag(0) case cluster(TransferredBytes)
        /// `isActive` is false if all requests were those of the user's visitors.
        @Tag(1) case user(UserName, TransferredBytes, isActive: Bool)
        @Tag(2) case link(TokenHash, drive: BucketName, LinkVisits)

        public var slot: Slot {
            switch self {
            case .cluster: AccountPolicy.slot
            case .user(let name, _, _): name.slot
            case .link(_, let drive, _): drive.slot
            }
        }
    }

    @Label("_") @Limit(Self.maxCounts) public let counts: [Count]

    @Wire public enum Outcome: CommandOutcome {
        /// Bit `n` of `skipped` is set if the slot of count `n` belongs to another group.
        @Tag(187) case trafficRecorded(skipped: UInt64)
    }

    private var isWellFormed: Bool { !self.counts.isEmpty }

    public var slot: Slot? { self.counts.first?.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var skipped: UInt64 = 0
        for (index, count) in self.counts.enumerated() {
            if try entry.enter(count.slot) {
                try Self.add(count, in: entry)
            } else {
                skipped |= 1 << UInt64(index)
            }
        }
        return .trafficRecorded(skipped: skipped)
    }

    private static func add(_ count: Count, in entry: OpenEntry) throws(StoreError) {
        switch count {
        case .cluster(let bytes):
            try UsageSeries.cluster.updateDay(in: entry) { $0.traffic.add(bytes) }
        case .user(let name, let bytes, let isActive):
            let old = try entry.view.get(Tables.usageSamples[name.drive])
            guard var sample = try UsageSample.current(of: name.drive, after: old, in: entry.view)
            else { return }
            if isActive { sample.activeDay = UsageDay.number(at: entry.now) }
            guard sample != old || bytes != TransferredBytes() else { return }
            try sample.store(after: old, adding: bytes, in: entry)
        case .link(let token, let drive, let visits):
            let key = Tables.links[drive.slot, token.sha256]
            guard var link = try entry.view.get(key) else { return }
            link.visits.add(visits)
            entry.put(key, link)
        }
    }
}
