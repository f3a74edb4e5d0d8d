import Catalog
import Primitives

/// Samples of every `WireMessage`, which hold its encoding fixed: rows, log entries, calls between
/// nodes and backups. A line has the cluster version that introduced a type, its name and samples.
struct RecordedMessages {
    /// The samples by type name, or `nil` for one that isn't hexadecimal.
    private let samples: [String: [[UInt8]?]]

    init(_ text: [UInt8]) {
        let lines = String(decoding: text, as: UTF8.self).splitBytes(separator: "\n")
            .map { $0.splitBytes(separator: " ").map { String($0) } }.filter { $0.count > 1 }
        self.samples = Dictionary(
            lines.map { ($0[1], $0.dropFirst(2).map { Hex.decode($0) }) }, uniquingKeysWith: +)
    }

    /// Describes each type that has changed or gone, and returns the line of each that is new.
    func differences(from codecs: [MessageCodec]) -> [String] {
        let gone = Set(self.samples.keys).subtracting(codecs.map(\.name)).sorted()
        return gone.map { "removed: \($0)" }
            + codecs.compactMap { codec in
                guard let samples = self.samples[codec.name] else {
                    let words = codec.findSamples(3).compactMap(codec.recoded).map {
                        Hex.encode($0)
                    }
                    // A line without samples would hold nothing fixed.
                    guard !words.isEmpty else {
                        return "no sample: \(codec.name); add one to MessageCodec.validSamples"
                    }
                    return "new: \(ClusterVersion.supported.upperBound) \(codec.name) "
                        + Set(words).sorted().joined(separator: " ")
                }
                let isSame = samples.allSatisfy { $0 != nil && $0.flatMap(codec.recoded) == $0 }
                return isSame ? nil : "changed: \(codec.name)"
            }
    }
}
