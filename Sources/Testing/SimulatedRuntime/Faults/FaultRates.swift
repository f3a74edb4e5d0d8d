import Primitives

/// A kind of randomly injected fault.
package enum FaultKind: String, Sendable, CaseIterable {
    case crash
    case powerCut
    /// A crash between the disk operations of one piece of blocking work.
    case crashDuringIO
    case pause
    /// Splits the machines into two sides that cannot reach each other.
    case partition
    /// Blocks packets from one side to the other, but not in the reverse direction.
    case oneWayPartition
    case isolation
    case clog
    /// Clogs paths one by one and releases them in another order (FoundationDB's "swizzle").
    case swizzledClog
    case resetConnections
    case slowDisk
    /// Leaves the disk almost no free space.
    case fullDisk
    case failedSync
    case wallClockJump
    case clockDrift
    /// Makes one machine lose a share of the packets that it sends and receives.
    case packetLoss
    case readErrors
    case writeErrors
    case flippedReads
    case misdirectedWrites

    /// The error that the fault makes a disk commit, if it is such a fault.
    package var diskError: DiskError? {
        switch self {
        case .readErrors: .failedRead
        case .writeErrors: .failedWrite
        case .flippedReads: .flippedRead
        case .misdirectedWrites: .misdirectedWrite
        case .crash, .powerCut, .crashDuringIO, .pause, .partition, .oneWayPartition, .isolation,
            .clog, .swizzledClog, .resetConnections, .slowDisk, .fullDisk, .failedSync,
            .wallClockJump, .clockDrift, .packetLoss:
            nil
        }
    }
}

/// The cluster-wide rate of each kind of fault, and the baseline network and disk conditions.
package struct FaultRates: Sendable, Equatable {
    /// How often a fault occurs, and how long it lasts.
    @Memberwise package struct Rate: Sendable, Equatable {
        /// The mean time between two faults of this kind.
        @Label("every") package var meanInterval: Duration
        /// The time from a fault's injection until it is healed.
        @Label("for") package var length: ClosedRange<Duration>
    }

    package var link = NetworkConditions.local
    package var disk = DiskConditions()
    /// The only machine whose disk may corrupt data; see `diskErrors`.
    private(set) var corruptingMachine: Int?
    /// A kind without a rate is disabled.
    private var rates: [FaultKind: Rate] = [:]

    /// Creates rates with all faults disabled.
    package init() {}

    package subscript(_ kind: FaultKind) -> Rate? {
        get { self.rates[kind] }
        set { self.rates[kind] = newValue }
    }

    /// Returns random rates in which each kind of fault is disabled with probability 0.5, because
    /// some bugs only show in its absence ("Swarm Testing", Groce et al. 2012). Where TigerBeetle's
    /// simulator has the same fault, the ranges are taken from it. Disk errors are left to
    /// `diskErrors`, because not every machine is promised to survive them.
    package static func swarm(_ generator: inout SeededGenerator) -> FaultRates {
        var rates = FaultRates()
        let shortest = Duration.microseconds(generator.below(5000))
        let spread = Duration.microseconds(100 + generator.below(50_000))
        rates.link = NetworkConditions(
            delay: shortest...(shortest + spread),
            lossProbability: generator.chance(0.5) ? generator.number(in: 0...0.1) : 0)
        rates.disk.syncTime = .microseconds(100)...(.microseconds(200 + generator.below(20_000)))
        for kind in FaultKind.allCases where kind.diskError == nil {
            rates.enableAtRandom(kind, &generator)
        }
        return rates
    }

    /// Returns random rates of disk errors alone. Each kind is disabled with probability 0.5.
    ///
    /// - Parameter machine: The machine whose disk may also corrupt data, or `nil` for none. There
    ///   is at most one, because a second could damage the last good copy before it is repaired.
    package static func diskErrors(
        corrupting machine: Int?, _ generator: inout SeededGenerator
    ) -> FaultRates {
        var rates = FaultRates()
        rates.corruptingMachine = machine
        for kind in FaultKind.allCases {
            guard let error = kind.diskError, machine != nil || !error.isCorruption else {
                continue
            }
            rates.enableAtRandom(kind, &generator)
        }
        return rates
    }

    private mutating func enableAtRandom(_ kind: FaultKind, _ generator: inout SeededGenerator) {
        guard generator.chance(0.5) else { return }
        let seconds = generator.number(in: 5...60)
        self[kind] = Rate(every: .seconds(seconds), for: Self.defaultLength(of: kind))
    }

    private static func defaultLength(of kind: FaultKind) -> ClosedRange<Duration> {
        switch kind {
        case .crash, .powerCut, .crashDuringIO, .failedSync: .milliseconds(100)...(.seconds(20))
        case .pause: .milliseconds(10)...(.seconds(10))
        case .partition, .oneWayPartition, .isolation: .milliseconds(500)...(.seconds(20))
        case .clog, .swizzledClog: .milliseconds(10)...(.seconds(5))
        case .resetConnections, .wallClockJump: .zero...(.zero)
        case .slowDisk, .fullDisk, .packetLoss: .seconds(1)...(.seconds(30))
        case .readErrors, .writeErrors, .flippedReads, .misdirectedWrites:
            .seconds(1)...(.seconds(15))
        case .clockDrift: .seconds(10)...(.seconds(60))
        }
    }
}
