import IORuntime
import Primitives

/// Checks that many seeds together still reach every rare path.
struct RarePathCoverage {
    /// Fewer seeds can miss a path by chance.
    private static let minSeeds = 100
    private static let label = "rare="

    private var unreached = RarePath.allCases.map { "\($0)" }
    private var seedCount = 0

    /// Records a seed's `SimulationReport.line`.
    mutating func record(_ line: String) {
        self.seedCount += 1
        let word = line.split(separator: " ").first { $0.hasPrefix(Self.label) } ?? ""
        let names = word.dropFirst(Self.label.count).split(separator: ",").map(String.init)
        self.unreached.removeAll(where: names.contains)
    }

    /// Prints an error and returns `false` if enough seeds have run, and all missed some path.
    func check() -> Bool {
        guard self.seedCount >= Self.minSeeds, !self.unreached.isEmpty else { return true }
        let names = self.unreached.joined(separator: ", ")
        Terminal.write("error: \(self.seedCount) seeds never reached \(names)\n", to: .errors)
        return false
    }
}
