import Linearizability
import Primitives

/// What the clients of a `ChaosWorkload` saw. Times count from its creation.
package struct ChaosHistory: Sendable {
    /// A request that has ended.
    @Memberwise package struct Entry: Sendable {
        @Label("_") package let request: FileAttempt
        @Label("_") package let result: FileAttempt.Result
        @Label("during") package let time: Range<Duration>

        package var isServed: Bool { if case .served = self.result { true } else { false } }
    }

    /// A response from `/readyz`.
    @Memberwise package struct Probe: Sendable {
        package let edge: NodeID
        package let isUnready: Bool
        package let time: Duration
    }

    /// The longest that a refusal may take to count as immediate.
    private static let promptRefusal: Duration = .seconds(1)

    /// The requests, in the order in which they ended.
    package var entries: [Entry] = []
    /// The probes, in the order in which they ended.
    package var probes: [Probe] = []

    package init() {}

    // MARK: - Linearizability

    /// Returns the paths of the files whose histories aren't shown to be linearizable.
    package var violations: [String] {
        Dictionary(grouping: self.entries, by: \.request.path)
            .filter { LinearizabilityChecker.check(Self.operations($0.value)) != .linearizable }
            .keys.sorted()
    }

    /// Returns a few requests that prove that a file's history isn't linearizable.
    func offendingPart(of path: String) -> [Entry] {
        let entries = self.entries.filter { $0.request.path == path }
        let calls = LinearizabilityChecker.offendingPart(of: Self.operations(entries)).map(\.call)
        return entries.filter { calls.contains(Int($0.time.lowerBound.wholeNanoseconds)) }
    }

    /// Translates one file's requests for the checker.
    ///
    /// Every operation of unknown outcome doubles the search, and a cut-off edge produces dozens.
    /// But puts are unconditional and write distinct values. So one whose value was read took
    /// effect before that read ended, and the others may as well have had no effect.
    private static func operations(_ entries: [Entry]) -> [ObjectOperation] {
        entries.compactMap { entry in
            func operation(
                _ action: ObjectOperation.Action, _ outcome: ObjectOperation.Outcome, end: Duration
            ) -> ObjectOperation {
                ObjectOperation(
                    action, outcome, call: Int(entry.time.lowerBound.wholeNanoseconds),
                    end: Int(end.wholeNanoseconds))
            }
            let (action, end) = (entry.request.action, entry.time.upperBound)
            switch entry.result {
            case .notSent:
                return nil
            case .served(let outcome):
                // A delete that finds no file is a read.
                return operation(outcome == .done ? action : .get, outcome, end: end)
            case .refused, .unexpected, .unknown:
                guard case .put(let value, _) = action else {
                    return operation(action, .unknown, end: end)
                }
                let read = entries.first {
                    $0.result == .served(.read(value)) && $0.time.upperBound > entry.time.lowerBound
                }
                return read.map { operation(action, .done, end: $0.time.upperBound) }
            }
        }
    }

    // MARK: - Availability

    /// The longest time without an acknowledged write, from the start of the first write.
    package var longestWriteGap: Duration {
        let first = self.entries.filter { $0.request.action != .get }.map(\.time.lowerBound).min()
        let ends = self.entries.filter { $0.result == .served(.done) }.map(\.time.upperBound)
        return zip([first ?? .zero] + ends, ends).map { $1 - $0 }.max() ?? .zero
    }

    /// Returns the time from `start` until each drive had acknowledged a write begun after it.
    func timesToWrite(from start: Duration) -> [String: Duration] {
        let writes = self.entries.reversed().prefix { $0.time.upperBound >= start }
            .filter { $0.time.lowerBound >= start && $0.result == .served(.done) }
        return Dictionary(
            writes.map { ($0.request.drive, $0.time.upperBound - start) }, uniquingKeysWith: min)
    }

    /// Returns the requests at `edges` that were in progress at some time during `fault`.
    package func entries(at edges: [NodeID], during fault: Range<Duration>) -> [Entry] {
        self.entries.filter {
            $0.request.edge.map(edges.contains) == true && $0.time.overlaps(fault)
        }
    }

    /// Returns the longest that a client of `edges` waited. After a failed request, the wait lasts
    /// until the same edge has served a later request for the same drive.
    ///
    /// - Returns: `nil` if a wait never ended.
    package func longestWait(at edges: [NodeID], during fault: Range<Duration>) -> Duration? {
        Self.longest(
            self.entries(at: edges, during: fault).map { entry in
                let began = entry.time.lowerBound
                if entry.isServed { return entry.time.upperBound - began }
                return self.wait(for: entry.request.drive, at: entry.request.edge, from: began)
            })
    }

    /// Returns the time from `start` until all `edges` had served a new request for all `drives`,
    /// or `nil` if they haven't yet.
    package func recovery(of drives: [String], at edges: [NodeID], from start: Duration)
        -> Duration?
    {
        Self.longest(
            edges.flatMap { edge in drives.map { self.wait(for: $0, at: edge, from: start) } })
    }

    /// Returns the time from the start of `fault` until `edges` refused every request immediately,
    /// or `nil` if one of them never did.
    package func timeToRefusal(at edges: [NodeID], during fault: Range<Duration>) -> Duration? {
        Self.longest(
            edges.map { edge in
                // The last requests before the heal may be served after it.
                let entries = self.entries(at: [edge], during: fault).filter {
                    $0.time.lowerBound < fault.upperBound - Self.promptRefusal
                }
                let last = entries.last {
                    $0.result != .refused
                        || $0.time.upperBound - $0.time.lowerBound > Self.promptRefusal
                }
                let time = last?.time.upperBound ?? fault.lowerBound
                return entries.contains { $0.time.lowerBound >= time }
                    ? time - fault.lowerBound : nil
            })
    }

    /// Returns the time from the start of `fault` until `/readyz` stayed 503 at `edges`, or `nil`
    /// if it didn't at one of them.
    package func timeToUnready(at edges: [NodeID], during fault: Range<Duration>) -> Duration? {
        Self.longest(
            edges.map { edge in
                self.probes.filter { $0.edge == edge && fault.contains($0.time) }
                    .reversed().prefix(while: \.isUnready).last.map { $0.time - fault.lowerBound }
            })
    }

    private func wait(for drive: String, at edge: NodeID?, from start: Duration) -> Duration? {
        self.entries.first {
            $0.time.lowerBound >= start && $0.request.edge == edge && $0.isServed
                && $0.request.drive == drive
        }.map { $0.time.upperBound - start }
    }

    /// Returns the maximum, where `nil` stands for forever.
    private static func longest(_ spans: [Duration?]) -> Duration? {
        spans.contains(nil) ? nil : spans.compactMap { $0 }.max() ?? .zero
    }
}
