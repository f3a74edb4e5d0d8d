import IORuntime
import Primitives

/// Random periods around a given length, so that many groups do not do the same work at the same
/// time.
struct SpreadPeriods {
    private var generator: SeededGenerator

    init(_ environment: any Environment) {
        let seed = environment.randomBytes(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        self.generator = SeededGenerator(seed: seed)
    }

    /// Returns three to five quarters of the period.
    mutating func next(of period: Duration) -> Duration {
        period * 3 / 4 + period / 1024 * Int.random(in: 0...512, using: &self.generator)
    }
}
