import Primitives

/// The record of a run: a hash of every scheduling decision, and a readable log.
///
/// Two runs with the same seed have the same hash, even in different processes. A difference
/// reveals nondeterminism, such as dictionary order, a memory address or another thread.
package final class SimulationTrace {
    /// The maximum number of lines kept. The oldest are dropped.
    package static let lineLimit = 100_000

    /// The hash of all events so far.
    package private(set) var hash: UInt64

    /// Called with each line as it is written.
    package var echo: ((String) -> Void)?

    private var kept: [String] = []

    init(seed: UInt64) { self.hash = StableHash.mix(seed &+ 0x9e37_79b9_7f4a_7c15) }

    /// The most recent lines, oldest first.
    package var lines: [String] { self.kept.suffix(Self.lineLimit) }

    /// Mixes a number into the hash.
    func fold(_ value: UInt64) {
        self.hash = (self.hash ^ value) &* 0x9fb2_1c65_1e98_df25
        self.hash ^= self.hash >> 32
    }

    /// Appends a line and mixes it into the hash.
    func write(_ text: String, at now: Instant) {
        let line = "\(Self.seconds(now)) \(text)"
        self.fold(StableHash.of(line.utf8))
        if self.kept.count >= 2 * Self.lineLimit { self.kept.removeFirst(Self.lineLimit) }
        self.kept.append(line)
        self.echo?(line)
    }

    /// Formats a time as seconds with six decimal places.
    private static func seconds(_ now: Instant) -> String {
        let microseconds = now.nanoseconds / 1000
        return "\(microseconds / 1_000_000)." + String(microseconds % 1_000_000, width: 6)
    }
}
