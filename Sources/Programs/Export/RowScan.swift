import OrderedStorage
import Primitives
import Wire

/// Iterates over the rows in a range, and continues after the corrupt blocks of a store. It holds
/// no cursor between rows, so it can move between threads. Blocking.
package struct RowScan<Row: WireMessage>: Sendable {
    private let reader: any OrderedReader
    private let family: Family
    private let end: [UInt8]?
    /// The start of the remaining range, or `nil` at its end.
    private var start: [UInt8]?
    private var skips = 0
    /// Why rows were skipped, if any were.
    package private(set) var error: String?

    /// The number of unreadable stretches after which the rest of the range is given up.
    private static var maxSkips: Int { 100 }
    /// The length of the keys with which the end of a stretch is located.
    private static var probeBytes: Int { 256 }

    package init(_ reader: any OrderedReader, _ family: Family, _ range: KeyRange) {
        self.reader = reader
        self.family = family
        self.start = range.start
        self.end = range.end
    }

    /// Returns the next readable row, or `nil` at the end.
    package mutating func next() -> (key: [UInt8], row: Row)? {
        while let start = self.start {
            let pair: KeyValue?
            do { pair = try self.first(from: start) } catch {
                self.error = "\(error)"
                self.skips += 1
                self.start = self.skips < Self.maxSkips ? self.readableKey(after: start) : nil
                continue
            }
            self.start = pair.map { $0.key + [0] }
            guard let pair else { break }
            do { return (pair.key, try Row(decoding: pair.value)) } catch {
                self.error = "a row is corrupt: \(error)"
            }
        }
        return nil
    }

    private func first(from start: [UInt8]) throws(StoreError) -> KeyValue? {
        if let end = self.end, !start.lexicographicallyPrecedes(end) { return nil }
        return try self.reader.scan(self.family, KeyRange(start: start, end: self.end)).next()
    }

    /// Returns the first key from which the store can be read again. The keys in a corrupt block
    /// are unknown, so this is a binary search of the key space, one bit at a time.
    private func readableKey(after start: [UInt8]) -> [UInt8]? {
        var last = [UInt8](repeating: 0, count: Self.probeBytes)
        // Padded, so that the result is after `start` even if that is a prefix of a probe.
        let floor = start + last
        for bit in 0..<Self.probeBytes * 8 {
            var probe = last
            probe[bit / 8] |= 0x80 >> (bit % 8)
            if !floor.lexicographicallyPrecedes(probe) || !self.isReadable(probe) { last = probe }
        }
        return KeyRange.successor(ofPrefix: last)
    }

    private func isReadable(_ key: [UInt8]) -> Bool {
        do { _ = try self.first(from: key) } catch { return false }
        return true
    }
}
