import Primitives

/// The steps of one fault among five nodes, and what it should do to each edge.
package struct FaultSchedule: Sendable {
    package typealias PeerLink = NetworkState.PeerLink

    /// A state of the network, and how long it lasts.
    package struct Step: Sendable {
        package let state: NetworkState
        package let span: Duration
    }

    package let fault: Partitions.Fault
    /// Which nodes are affected, in words.
    package let summary: String
    /// The nodes that have no path to a majority while the fault lasts.
    package let cutOff: [NodeID]
    /// The other nodes.
    package let healthy: [NodeID]
    package let steps: [Step]

    /// - Parameter nodes: Five nodes, of which the first leads a data group.
    package init(
        _ fault: Partitions.Fault, among nodes: [NodeID], span: Duration,
        using generator: inout SeededGenerator
    ) {
        invariant(nodes.count == 5, "the faults are defined for five nodes")
        var steps: [Step] = []
        var left = span
        var first: Shape?
        while left > .zero {
            let shape = Self.shape(of: fault, step: steps.count, among: nodes, &generator)
            let milliseconds = Self.stepMilliseconds(of: fault)?.randomElement(using: &generator)
            let step = min(left, milliseconds.map { .milliseconds($0) } ?? left)
            steps.append(Step(state: shape.state, span: step))
            left -= step
            first = first ?? shape
        }
        let cutOff = first?.cutOff.sorted() ?? []
        self.fault = fault
        self.summary = first?.summary ?? ""
        self.cutOff = cutOff
        self.healthy = nodes.filter { !cutOff.contains($0) }.sorted()
        self.steps = steps
    }

    private struct Shape {
        var state: NetworkState
        var summary: String
        var cutOff: [NodeID] = []
    }

    /// Returns how long a step lasts, or `nil` if the fault never changes. The ranges lie on both
    /// sides of the election timeout, and some of the peers' idle timeout.
    private static func stepMilliseconds(of fault: Partitions.Fault) -> ClosedRange<Int>? {
        switch fault {
        case .minority, .leader, .oneWay, .link, .bridge, .ring: nil
        case .stalls: 200...1_500
        case .flapping: 500...2_500
        case .mixed: 1_500...4_000
        }
    }

    private static func shape(
        of fault: Partitions.Fault, step: Int, among nodes: [NodeID],
        _ generator: inout SeededGenerator
    ) -> Shape {
        let (leader, second) = (nodes[0], nodes[1])
        let isolated = NetworkState(separating: [leader], from: nodes[1...])
        switch fault {
        case .minority:
            return Shape(
                state: NetworkState(separating: nodes[..<2], from: nodes[2...]),
                summary: "nodes \(leader) and \(second) are cut off", cutOff: [leader, second])
        case .leader:
            return Shape(state: isolated, summary: "node \(leader) is cut off", cutOff: [leader])
        case .oneWay:
            let sends = Bool.random(using: &generator)
            var state = isolated
            state.cut = state.cut.filter { (sends ? $0.to : $0.from) == leader }
            let summary = "node \(leader) can only \(sends ? "send" : "receive")"
            return Shape(state: state, summary: summary, cutOff: [leader])
        case .link:
            return Shape(
                state: NetworkState(separating: [leader], from: [second]),
                summary: "the link between nodes \(leader) and \(second) is cut")
        case .bridge:
            return Shape(
                state: NetworkState(separating: nodes[..<2], from: nodes[3...]),
                summary: "only node \(nodes[2]) joins \(leader) and \(second) to the others")
        case .ring:
            let diagonals = nodes.indices.map { PeerLink(from: nodes[$0], to: nodes[($0 + 2) % 5]) }
            var state = NetworkState()
            state.cut = Set(diagonals + diagonals.map(\.reversed))
            let order = nodes.map(\.description).joined(separator: "-")
            return Shape(state: state, summary: "the nodes form the ring \(order)")
        case .stalls:
            return Shape(
                state: Self.stalls(among: nodes, &generator),
                summary: "random links stall or are delayed")
        case .flapping:
            return Shape(
                state: step.isMultiple(of: 2) ? isolated : NetworkState(),
                summary: "node \(leader) is cut off and reconnected repeatedly")
        case .mixed:
            let faults: [Partitions.Fault] = [.minority, .leader, .oneWay, .link, .bridge, .ring]
            var state = Self.shape(
                of: faults.randomElement(using: &generator) ?? .link, step: 0,
                among: nodes.shuffled(using: &generator), &generator
            ).state
            let victim = nodes.randomElement(using: &generator)
            if step.isMultiple(of: 2) { state.killed = victim } else { state.paused = victim }
            return Shape(state: state, summary: "random partitions, each with a kill or a pause")
        }
    }

    /// Cuts a tenth of the links, and delays a fifth by up to 100 ms.
    private static func stalls(
        among nodes: [NodeID], _ generator: inout SeededGenerator
    ) -> NetworkState {
        var state = NetworkState()
        for link in PeerLink.all(among: nodes) {
            switch Int.random(in: 0..<10, using: &generator) {
            case 0: state.cut.insert(link)
            case 1, 2:
                state.delays[link] = .milliseconds(Int.random(in: 5...100, using: &generator))
            default: break
            }
        }
        return state
    }
}
