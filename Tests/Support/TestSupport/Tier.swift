import Foundation
import Testing

/// How many of the tests run. Each tier includes those before it.
///
/// A test belongs to `plain` unless a trait of the same name as a later tier says otherwise, on the
/// test or on its suite. A test can't be in an earlier tier than its suite.
/// `ops/design/builds.md` says how to choose.
package enum Tier: String, CaseIterable, Sendable {
    /// `swift test`, which runs all tests side by side in one process.
    case plain
    /// `ops/check`, which divides the tests among many processes.
    case short
    /// `ops/check --ci`.
    case ci
    /// `ops/check --full` and `ops/test`.
    case full
    /// `ops/check --long` and `ops/test --long`.
    case long

    /// The tier that `HOLDFAST_TIER` names. Without it, `swift test --filter` gets `full`, because
    /// whoever names a test wants it to run.
    private static let current: Tier = {
        guard let name = ProcessInfo.processInfo.environment["HOLDFAST_TIER"] else {
            return CommandLine.arguments.contains { $0.hasPrefix("--filter") } ? .full : .plain
        }
        guard let tier = Tier(rawValue: name) else {
            preconditionFailure("HOLDFAST_TIER must be one of \(Self.allCases.map(\.rawValue))")
        }
        return tier
    }()

    /// Whether the long tier runs.
    package static var isLong: Bool { self.current == .long }

    /// Returns `long` in the long tier, `ci` in the CI tier if it is given, and else `standard`.
    package static func pick<Value>(_ standard: Value, ci: Value? = nil, long: Value) -> Value {
        self.isLong ? long : self.current == .ci ? ci ?? standard : standard
    }

    /// Returns all repetitions of a test in the long tier, and otherwise every third, beginning
    /// with the first.
    package static func sample<Value>(_ all: some Sequence<Value>) -> [Value] {
        all.enumerated().filter { self.isLong || $0.offset % 3 == 0 }.map(\.element)
    }

    /// Returns a trait that skips a test in earlier tiers. `ops/check` reads the tier from the
    /// start of the reason, and fails if the test should have run.
    fileprivate func trait(runBy commands: String) -> ConditionTrait {
        let isIncluded = Self.allCases.drop { $0 != self }.contains(Self.current)
        return .enabled(if: isIncluded, "in the \(self.rawValue) tier; run it with \(commands)")
    }
}

extension Trait where Self == ConditionTrait {
    /// Marks a test that can't share a process with thousands of others: it would miss its real
    /// deadlines, or its killed simulated nodes leak too much memory.
    package static var short: Self { Tier.short.trait(runBy: "swift test --filter, or ops/check") }

    /// Marks a slow test that continuous integration should still run.
    package static var ci: Self { Tier.ci.trait(runBy: "swift test --filter, or ops/check --ci") }

    /// Marks a test that is too slow for continuous integration.
    package static var full: Self {
        Tier.full.trait(runBy: "swift test --filter, or ops/check --full")
    }

    /// Marks a long random run, or a test that needs more tools.
    package static var long: Self { Tier.long.trait(runBy: "ops/test --long, or ops/check --long") }
}
