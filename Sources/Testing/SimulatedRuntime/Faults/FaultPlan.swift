import Primitives

/// A fault to inject. Machines are identified by their index.
package enum Fault: Sendable, Equatable {
    case crash(Int)
    case powerCut(Int)
    case crashDuringIO(Int, CrashKind, afterDiskOperations: Int)
    case pause(Int)
    case partition([Int], from: [Int], SimulatedNetwork.Direction)
    case clog(from: Int, to: Int)
    case resetConnections(Int, Int)
    case slowDisk(Int, factor: Double)
    /// Shrinks the disk so that only `freeBytes` remain free.
    case fullDisk(Int, freeBytes: UInt64)
    case failedSync(Int)
    case wallClockJump(Int, by: Duration)
    case clockDrift(Int, partsPerMillion: Int64)
    case packetLoss(Int, probability: Double)
    /// Makes a share of the disk's reads or writes go wrong.
    case diskErrors(Int, DiskError, probability: Double)

    package func fillsDisk(of node: Int) -> Bool {
        if case .fullDisk(node, _) = self { true } else { false }
    }

    package var setsClock: Bool { if case .wallClockJump = self { true } else { false } }

    /// The machine that the fault takes out of service, if any.
    fileprivate var nodeDown: Int? {
        switch self {
        case .crash(let node), .powerCut(let node), .crashDuringIO(let node, _, _),
            .pause(let node), .failedSync(let node), .fullDisk(let node, _),
            .diskErrors(let node, _, _):
            node
        case .partition, .clog, .resetConnections, .slowDisk, .wallClockJump, .clockDrift,
            .packetLoss:
            nil
        }
    }
}

/// The schedule of all faults of a run, generated before the run starts.
package struct FaultPlan: Sendable, Equatable {
    /// A scheduled fault.
    @Memberwise package struct Event: Sendable, Equatable {
        package let start: Duration
        package let length: Duration
        package let fault: Fault
        package var end: Duration { self.start + self.length }
    }

    /// The maximum number of events. Later ones are dropped.
    package static let eventLimit = 2000

    /// The events, ordered by start time.
    package let events: [Event]

    /// Creates a plan from explicit events.
    package init(_ events: [Event]) {
        self.events = Array(Self.sorted(events).prefix(Self.eventLimit))
    }

    /// Generates random faults that start within `span`.
    ///
    /// - Parameter maxDown: The maximum number of machines out of service at once. Beyond the
    ///   cluster's fault tolerance, a run would prove nothing.
    package init(
        _ rates: FaultRates, nodeCount: Int, span: Duration, maxDown: Int,
        _ generator: inout SeededGenerator
    ) {
        invariant(nodeCount > 0, "a fault plan needs at least one machine")
        var events: [Event] = []
        for kind in FaultKind.allCases {
            guard let rate = rates[kind] else { continue }
            let gap = Duration.zero...(rate.meanInterval + rate.meanInterval)
            var start = generator.duration(in: gap)
            while start < span, events.count < Self.eventLimit * FaultKind.allCases.count {
                let length = generator.duration(in: rate.length)
                events += Self.draw(kind, start, length, nodeCount, rates, &generator)
                start = start + max(generator.duration(in: gap), .milliseconds(1))
            }
        }
        let bounded = Self.bounded(Self.sorted(events), maxDown)
        self.events = Array(bounded.prefix(Self.eventLimit))
    }

    /// Returns the plan cut short, so that every fault has healed at `end`.
    package func ending(by end: Duration) -> FaultPlan {
        FaultPlan(
            self.events.filter { $0.start < end }.map {
                Event(start: $0.start, length: min($0.length, end - $0.start), fault: $0.fault)
            })
    }

    private static func sorted(_ events: [Event]) -> [Event] {
        events.sorted { $0.start < $1.start }
    }

    /// Drops faults that would take more than `maxDown` machines out of service.
    private static func bounded(_ events: [Event], _ maxDown: Int) -> [Event] {
        var kept: [Event] = []
        var downUntil: [Int: Duration] = [:]
        for event in events {
            if let node = event.fault.nodeDown {
                let others = downUntil.count { $0.key != node && $0.value >= event.start }
                guard others < maxDown else { continue }
                downUntil[node] = max(downUntil[node] ?? .zero, event.end)
            }
            kept.append(event)
        }
        return kept
    }

    private static func draw(
        _ kind: FaultKind, _ start: Duration, _ length: Duration, _ nodeCount: Int,
        _ rates: FaultRates, _ generator: inout SeededGenerator
    ) -> [Event] {
        let node = generator.below(nodeCount)
        let other = (node + 1 + generator.below(max(1, nodeCount - 1))) % nodeCount
        func one(_ fault: Fault) -> [Event] { [Event(start: start, length: length, fault: fault)] }
        switch kind {
        case .crash: return one(.crash(node))
        case .powerCut: return one(.powerCut(node))
        case .crashDuringIO:
            let crashKind = generator.chance(0.5) ? CrashKind.killed : .powerCut
            return one(
                .crashDuringIO(node, crashKind, afterDiskOperations: generator.below(40)))
        case .pause: return one(.pause(node))
        case .partition, .oneWayPartition:
            let (left, right) = Self.split(nodeCount, &generator)
            let direction = kind == .partition ? SimulatedNetwork.Direction.bothWays : .oneWay
            return one(.partition(left, from: right, direction))
        case .isolation:
            let rest = (0..<nodeCount).filter { $0 != node }
            return one(.partition([node], from: rest, .bothWays))
        case .clog: return one(.clog(from: node, to: other))
        case .swizzledClog: return Self.swizzle(start, length, nodeCount, &generator)
        case .resetConnections: return one(.resetConnections(node, other))
        case .slowDisk: return one(.slowDisk(node, factor: generator.number(in: 5...100)))
        case .fullDisk:
            return one(.fullDisk(node, freeBytes: UInt64(generator.below(4 << 20))))
        case .failedSync: return one(.failedSync(node))
        case .wallClockJump:
            let hour = Duration.seconds(3600)
            return one(.wallClockJump(node, by: generator.duration(in: .zero - hour...hour)))
        case .clockDrift:
            return one(
                .clockDrift(node, partsPerMillion: Int64(generator.below(2001)) - 1000))
        case .packetLoss:
            return one(.packetLoss(node, probability: generator.number(in: 0.05...0.3)))
        case .readErrors, .writeErrors, .flippedReads, .misdirectedWrites:
            guard let error = kind.diskError,
                let machine = error.isCorruption ? rates.corruptingMachine : node
            else { return [] }
            // From 1/2 to 1/256: frequent errors stop a node at once, and rare ones reach further.
            let probability = 1 / Double(2 << generator.below(8))
            return one(.diskErrors(machine, error, probability: probability))
        }
    }

    private static func split(
        _ nodeCount: Int, _ generator: inout SeededGenerator
    ) -> ([Int], [Int]) {
        let nodes = (0..<nodeCount).shuffled(using: &generator)
        let size = nodeCount > 1 ? 1 + generator.below(nodeCount - 1) : 1
        return (nodes.prefix(size).sorted(), nodes.dropFirst(size).sorted())
    }

    /// Clogs the paths from one random set of machines to the rest, each with its own random start
    /// and length.
    private static func swizzle(
        _ start: Duration, _ length: Duration, _ nodeCount: Int,
        _ generator: inout SeededGenerator
    ) -> [Event] {
        let (left, right) = Self.split(nodeCount, &generator)
        return left.flatMap { from in
            right.map { to in
                let begin = start + generator.duration(in: .zero...length)
                return Event(
                    start: begin, length: generator.duration(in: .zero...length),
                    fault: .clog(from: from, to: to))
            }
        }
    }
}
