import Foundation
import Testing

/// Selects between the tests of `ops/check` and those of `ops/check --long`.
package enum Tier {
    /// Whether the long tier runs. `--long` sets `HOLDFAST_LONG=1`.
    package static let isLong = ProcessInfo.processInfo.environment["HOLDFAST_LONG"] == "1"

    /// Returns `long` in the long tier, and `short` otherwise.
    package static func pick<Value>(_ short: Value, long: Value) -> Value {
        self.isLong ? long : short
    }

    /// Returns all repetitions of a test in the long tier, and otherwise every third, beginning
    /// with the first.
    package static func sample<Value>(_ all: some Sequence<Value>) -> [Value] {
        all.enumerated().filter { self.isLong || $0.offset % 3 == 0 }.map(\.element)
    }
}

extension Trait where Self == ConditionTrait {
    /// Runs a test only in the long tier.
    package static var long: Self { .enabled(if: Tier.isLong, "runs with --long") }
}
