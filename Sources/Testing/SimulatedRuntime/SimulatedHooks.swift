internal import CHooks
import Primitives

/// Decides which rare paths a run forces, and which bug it plants. It also counts costly steps.
///
/// It has its own generator, so its choices don't shift the simulator's other random numbers.
package final class SimulatedHooks {
    /// The planted bug. A test may remove it, as an upgrade would.
    package var bug: PlantedBug?
    private var generator: SeededGenerator
    /// The probability of each rare path, by raw value.
    private var chances: [Double] = []
    private var isTaken = RarePath.allCases.map { _ in false }

    /// Whether rare paths are forced. A planted bug stays on regardless.
    package var forcesRarePaths = false

    /// The bug that every copy of an object runs into.
    package var commandBug: CommandBug?

    /// How often `CountedStep.itemDecoding` was taken.
    package private(set) var itemDecodings = 0

    /// Enables about a quarter of the rare paths, chosen by the seed.
    package init(seed: UInt64, bug: PlantedBug?) {
        self.bug = bug
        self.generator = SeededGenerator(
            seed: StableHash.mix(seed ^ StableHash.of(Array("hooks".utf8))))
        for _ in RarePath.allCases {
            let chance = self.generator.chance(0.5) ? 0.01 : 0.1
            self.chances.append(self.generator.chance(0.25) ? chance : 0)
        }
    }

    /// The rare paths that were forced at least once.
    package var taken: [RarePath] { RarePath.allCases.filter { self.isTaken[Int($0.rawValue)] } }

    /// Runs `body` with these hooks installed on the calling thread.
    package func whileInstalled<Value>(_ body: () throws -> Value) rethrows -> Value {
        holdfast_simulation_set_hooks(
            { context, hook in
                guard let context else { return false }
                return Unmanaged<SimulatedHooks>.fromOpaque(context).takeUnretainedValue()
                    .isOn(hook)
            }, Unmanaged.passUnretained(self).toOpaque())
        defer { holdfast_simulation_set_hooks(nil, nil) }
        return try withExtendedLifetime(self, body)
    }

    private func isOn(_ hook: UInt32) -> Bool {
        if hook == CountedStep.itemDecoding.rawValue { self.itemDecodings += 1 }
        let index = Int(hook)
        guard index < self.chances.count else {
            return hook == self.bug?.rawValue || hook == self.commandBug?.rawValue
        }
        guard self.forcesRarePaths, self.chances[index] > 0,
            self.generator.chance(self.chances[index])
        else { return false }
        self.isTaken[index] = true
        return true
    }
}
