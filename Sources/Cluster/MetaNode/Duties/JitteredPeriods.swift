import IORuntime
import Primitives

/// Adds jitter to periods, so that groups don't do the same work at the same time.
struct JitteredPeriods {
    private var generator: SeededGenerator

    init(_ environment: any Environment) {
        let seed = environment.randomNumber()
        self.generator = SeededGenerator(seed: seed)
    }

    /// Returns a duration within 25% of `period`.
    mutating func next(of period: Duration) -> Duration {
        period * 3 / 4 + period / 1024 * Int.random(in: 0...512, using: &self.generator)
    }
}
