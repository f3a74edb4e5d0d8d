import ChaosKit
import Linearizability
import Primitives
import Testing

/// Tests of the criteria by which partition runs pass or fail.
@Suite struct PartitionReportTests {
    private static let nodes = (1...5).map { NodeID(UInt32($0)) }
    private static let fault = Duration.seconds(0)..<Duration.seconds(12)

    static func entry(
        _ action: ObjectOperation.Action, _ result: FileAttempt.Result, _ milliseconds: Range<Int>,
        edge: NodeID = NodeID(1)
    ) -> ChaosHistory.Entry {
        ChaosHistory.Entry(
            FileAttempt(edge: edge, api: .s3, drive: "drive", name: "file", action: action), result,
            during: .milliseconds(
                milliseconds.lowerBound)..<Duration.milliseconds(milliseconds.upperBound))
    }

    /// Returns whether requests that ran one after another are linearizable.
    static func isLinearizable(
        _ requests: [(ObjectOperation.Action, FileAttempt.Result)]
    ) -> Bool {
        var history = ChaosHistory()
        history.entries = requests.enumerated().map { number, request in
            Self.entry(request.0, request.1, 2 * number..<2 * number + 1)
        }
        return history.violations.isEmpty
    }

    private static func put(
        _ value: UInt64, _ result: FileAttempt.Result = .served(.done)
    ) -> (ObjectOperation.Action, FileAttempt.Result) {
        (.put(value, .none), result)
    }

    private static func get(_ value: UInt64?) -> (ObjectOperation.Action, FileAttempt.Result) {
        (.get, .served(.read(value)))
    }

    @Test func `a stale read is caught among many writes of unknown outcome`() {
        let writes = [Self.put(1)] + (3...100).map { Self.put($0, .refused) } + [Self.put(2)]
        #expect(Self.isLinearizable(writes + [Self.get(2)]))
        #expect(!Self.isLinearizable(writes + [Self.get(1)]))
        #expect(!Self.isLinearizable(writes + [Self.get(nil)]))
    }

    @Test func `a write of unknown outcome takes effect at most once, and not before its call`() {
        let late = [Self.put(1, .unknown), Self.put(2), Self.get(1)]
        #expect(Self.isLinearizable(late))
        #expect(!Self.isLinearizable(late + [Self.put(3), Self.get(1)]))
        #expect(!Self.isLinearizable([Self.get(1), Self.put(1, .unknown)]))
        #expect(!Self.isLinearizable([Self.put(1, .notSent), Self.get(1)]))
        #expect(Self.isLinearizable([(.delete, .refused), Self.put(1), Self.get(nil)]))
    }

    @Test func `a delete must find a file that exists`() {
        #expect(!Self.isLinearizable([Self.put(1), (.delete, .served(.read(nil)))]))
    }

    /// Returns the row for a fault, during which node 1 gives the answers of `edge`, every 500 ms.
    private static func row(
        _ fault: Partitions.Fault, unreadyFrom: Int = .max,
        edge: (_ milliseconds: Int) -> (FileAttempt.Result, latency: Int)
    ) -> PartitionReport.Row {
        var history = ChaosHistory()
        for time in stride(from: 0, through: 13_000, by: 500) {
            for node in Self.nodes {
                let isAffected = node == NodeID(1) && time < 12_000
                let (result, latency) = isAffected ? edge(time) : (.served(.read(nil)), 10)
                history.entries.append(Self.entry(.get, result, time..<time + latency, edge: node))
            }
            history.probes.append(
                .init(edge: NodeID(1), isUnready: time >= unreadyFrom, time: .milliseconds(time)))
        }
        history.entries.sort { $0.time.upperBound < $1.time.upperBound }
        var generator = SeededGenerator(seed: 1)
        let schedule = FaultSchedule(
            fault, among: Self.nodes, span: .seconds(12), using: &generator)
        return PartitionReport.Row(schedule, during: Self.fault, history)
    }

    @Test func `a cut-off edge must soon refuse immediately, and say that it isn't ready`() {
        let good = Self.row(.leader, unreadyFrom: 3_000) { (.refused, max(10, 4_000 - $0)) }
        #expect(good.timeToRefusal == .seconds(4) && good.timeToUnready == .seconds(3))
        #expect(good.misses == [])
        #expect(
            Self.row(.leader) { _ in (.refused, 2_000) }.misses == [
                "time to refusal: never, but the target is 5000 ms",
                "time to /readyz 503: never, but the target is 5000 ms",
            ])
    }

    @Test func `a refusal at a healthy edge is a wait until the edge serves again`() {
        let row = Self.row(.link) { ($0 < 5_000 ? .refused : .served(.read(nil)), 10) }
        #expect(
            row.misses == [
                "longest wait: 5010 ms, but the target is 3000 ms", "10 requests failed",
            ])
    }

    @Test(arguments: [Partitions.Fault.link, .bridge, .ring])
    func `a partial partition leaves every node three stores, and a path of two links to any node`(
        fault: Partitions.Fault
    ) {
        var generator = SeededGenerator(seed: 1)
        let state = FaultSchedule(fault, among: Self.nodes, span: .seconds(1), using: &generator)
            .steps[0].state
        func neighbours(of node: NodeID) -> [NodeID] {
            Self.nodes.filter { state.connects(.init(from: node, to: $0)) }
        }
        #expect(!state.cut.isEmpty)
        for node in Self.nodes {
            #expect(neighbours(of: node).count >= 3)
            #expect(Set(neighbours(of: node).flatMap(neighbours)) == Set(Self.nodes))
        }
    }
}
