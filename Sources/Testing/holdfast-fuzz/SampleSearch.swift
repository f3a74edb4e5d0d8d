import CFuzzing
import Placement
import Primitives
import SimulatedRuntime
import Wire

/// Finds valid inputs of binary formats without knowing them. It appends likely fields one at a
/// time, keeps each one after which the parser asks for more, and backtracks when none fits.
struct SampleSearch {
    private static let maxSteps = 200_000
    /// A longer input is probably inside a long array, so the search starts again.
    private static let maxBytes = 512
    /// How many fields are tried in one place before backtracking.
    private static let triesPerPlace = 100
    private static let maxFields = 26
    private static let fields: [[UInt8]] = {
        let numbers = [1, 2, 4, 8, 16].flatMap { size in
            ([0, 0, 0, 1, 1, 1, 2, 3] as [UInt8]).map { [$0] + repeatElement(0, count: size - 1) }
        }
        let raw = [12, 16, 20, 32].map { [UInt8](repeating: 97, count: $0) }
        let texts = ["aaa", "a@b.cd", "a:1"].map { Array($0.utf8) }
        // A layout's fields depend on each other too much to be guessed.
        let nodes = (1...3).map { NodeDescriptor(id: NodeID($0), zone: "z\($0)") }
        let layout = sample(
            try? LayoutBuilder.build(version: LayoutVersion(1), nodes: nodes, partitionBits: 2))
        return numbers + [layout.encoded] + raw
            + (raw + texts).map { [UInt8($0.count), 0, 0, 0] + $0 }
    }()

    private var generator = SeededGenerator(seed: 1)

    mutating func find(_ name: String, _ read: (inout ByteReader) throws(FormatError) -> [UInt8])
        -> [UInt8]?
    {
        defer { holdfast_fuzz_end() }
        var (bytes, starts, tries) = ([UInt8](), [Int](), 0)
        var needsCount = false
        for _ in 0..<Self.maxSteps {
            if bytes.count > Self.maxBytes { (bytes, starts) = ([], []) }
            let start = bytes.count
            bytes += needsCount ? [UInt8(self.generator.below(Self.maxFields))] : self.field()
            needsCount = false
            var reader = ByteReader(bytes)
            do throws(FormatError) {
                holdfast_fuzz_begin(name, bytes, bytes.count, .max)
                _ = try read(&reader)
                return Array(bytes.prefix(reader.offset))
            } catch {
                if Self.asksForMore(error, after: bytes.count) {
                    starts.append(start)
                    tries = 0
                    continue
                }
                if case .unknownVersion = error { needsCount = reader.offset == start + 1 }
            }
            bytes.removeSubrange(start...)
            tries += 1
            guard tries == Self.triesPerPlace else { continue }
            let depth = min(starts.count, 1 + self.generator.below(1 << self.generator.below(6)))
            bytes.removeSubrange((starts.suffix(depth).first ?? 0)...)
            starts.removeLast(depth)
            (tries, needsCount) = (0, false)
        }
        return nil
    }

    private mutating func field() -> [UInt8] {
        let isTag = self.generator.below(4) == 0
        if isTag { return [UInt8(self.generator.below(self.generator.below(2) == 0 ? 8 : 256))] }
        return Self.fields[self.generator.below(Self.fields.count)]
    }

    private static func asksForMore(_ error: FormatError, after count: Int) -> Bool {
        // The count of an array is refused if fewer bytes remain.
        if case .tooLarge(_, size: ...3, limit: 0) = error { return true }
        return error == .truncated(offset: count)
    }
}
