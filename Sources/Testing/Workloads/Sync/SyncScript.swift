import Primitives
import SimulatedRuntime

/// Divides a run into steps that can be left out one by one, and tells it as a story.
///
/// A *step* is one action of a user, or one planned fault. It has a name, such as `d1-12` for the
/// thirteenth action on the first device, and draws from a generator that depends only on the seed
/// and that name. With one generator for all, leaving out a step would change every later one, and
/// a failing run could not be shrunk.
final class SyncScript {
    struct Step {
        let name: String
        var random: SeededGenerator
        /// The number of file names that the step has made up.
        var nameCount = 0
    }

    /// Receives each line of the story, and `step NAME` before each step.
    var echo: ((String) -> Void)?

    private let seed: UInt64
    private let kept: Set<String>?
    private let simulator: Simulator

    /// - Parameter kept: The steps to take, or `nil` for all.
    init(seed: UInt64, keeping kept: [String]? = nil, in simulator: Simulator) {
        self.seed = seed
        self.kept = kept.map { Set($0) }
        self.simulator = simulator
    }

    /// Returns the generator for choices that are never left out.
    func generator(_ name: String) -> SeededGenerator {
        SeededGenerator(seed: self.seed ^ StableHash.of(name.utf8))
    }

    /// Begins a step, or returns `nil` if it is left out.
    func step(_ name: String) -> Step? {
        guard self.kept?.contains(name) != false else { return nil }
        self.echo?("step \(name)")
        return Step(name: name, random: self.generator(name))
    }

    /// Adds a line to the story and to the trace.
    func tell(_ subject: String, _ text: String) {
        self.simulator.note(subject, text)
        let time = Self.text(.nanoseconds(self.simulator.now.nanoseconds))
        self.echo?(
            "\(String(repeating: " ", count: max(0, 10 - time.count)))\(time)  \(subject): \(text)")
    }

    /// Formats a duration in seconds, to the millisecond.
    static func text(_ duration: Duration) -> String {
        let milliseconds = duration.wholeNanoseconds / 1_000_000
        return "\(milliseconds / 1000).\(String(1000 + milliseconds % 1000).dropFirst()) s"
    }
}
