import CFuzzing
import Primitives

/// Runs one target. The parsers are not instrumented, so their outcomes stand in for coverage: an
/// input with a new outcome is kept, and mutated further.
struct Fuzzer {
    private static let maxKeptCount = 512

    private let target: FuzzTarget
    private var mutator: Mutator
    private var kept: [(bytes: [UInt8], outcome: FuzzTarget.Outcome)] = []
    private var seen: Set<FuzzTarget.Outcome> = []
    private(set) var inputCount = 0
    private(set) var acceptedCount = 0

    init(_ target: FuzzTarget, seed: UInt64) {
        self.target = target
        let mixed = target.name.utf8.reduce(seed) { $0 &* 31 &+ UInt64($1) }
        self.mutator = Mutator(generator: SeededGenerator(seed: mixed))
    }

    var line: String {
        "\(self.target.name) inputs=\(self.inputCount) accepted=\(self.acceptedCount) "
            + "outcomes=\(self.seen.count)"
    }

    mutating func runMutations(_ count: Int) {
        if self.inputCount == 0 {
            for sample in self.target.samples { self.run(sample, isSample: true) }
            if self.acceptedCount == 0 {
                holdfast_fuzz_fail("\(self.target.name) accepts no sample; add a valid one")
            }
        }
        for _ in 0..<count {
            // The newest input is often the one that got furthest.
            let isNewest = self.mutator.number(below: 3) == 0
            let index = isNewest ? self.kept.count - 1 : self.mutator.number(below: self.kept.count)
            let (bytes, outcome) = self.kept[index]
            let other = self.kept[self.mutator.number(below: self.kept.count)].bytes
            self.run(self.mutator.mutate(bytes, stoppedAt: outcome.offset, other: other))
        }
    }

    mutating func run(_ bytes: [UInt8], isSample: Bool = false) {
        let maxBytes = self.target.fixedBytes + FuzzTarget.bytesPerInputByte * bytes.count
        holdfast_fuzz_begin(self.target.name, bytes, bytes.count, maxBytes)
        let outcome = self.target.parse(bytes)
        holdfast_fuzz_end()
        self.inputCount += 1
        if outcome.isAccepted { self.acceptedCount += 1 }
        guard self.seen.insert(outcome).inserted || isSample else { return }
        let sampleCount = self.target.samples.count
        if self.kept.count == sampleCount + Self.maxKeptCount {
            self.kept.remove(
                at: sampleCount + self.mutator.number(below: self.kept.count - sampleCount))
        }
        self.kept.append((bytes, outcome))
    }
}
