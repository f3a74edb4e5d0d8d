import OrderedStorage
import TestSupport

/// Reads a `LayeredStore` in every way, and collects the errors and the wrong answers.
struct ReadCheck {
    /// Runs one call of the store, and may make the disk fail meanwhile.
    typealias Call = (_ body: () -> Void) -> Void

    private(set) var errors: [StoreError] = []
    private(set) var wrongAnswers: [String] = []
    private let layers: LayeredStore
    private let call: Call

    init(_ layers: LayeredStore, around call: @escaping Call = { $0() }) {
        self.layers = layers
        self.call = call
    }

    mutating func readAll(_ store: any OrderedStore) {
        self.scan(store, from: 0)
        self.scan(self.view(of: store), from: 0)
        for start in stride(from: 2, to: self.layers.keyCount, by: 6) {
            self.scan(store, from: start, to: start + 11)
        }
        self.seekAround(store)
        self.lookUpAll(store)
    }

    /// Releasing a snapshot starts a compaction of a writable store. If that meets the damage,
    /// RocksDB pauses for a second, so only the long tier takes snapshots of those.
    private func view(of store: any OrderedStore) -> any OrderedReader {
        self.layers.opening.isWritable && !Tier.isLong ? store : store.snapshot()
    }

    mutating func scan(_ reader: any OrderedReader, from start: UInt8, to end: UInt8? = nil) {
        let range = KeyRange(start: [start], end: end.map { [$0] })
        guard let cursor = self.attempt({ reader.scan(LayeredStore.rows, range) }) else { return }
        self.follow(cursor, from: start, to: end, steps: .max)
    }

    /// Moves one cursor back and forth, also after it has failed.
    private mutating func seekAround(_ store: any OrderedStore) {
        guard let cursor = self.attempt({ store.scan(LayeredStore.rows, .all) }) else { return }
        for key in [7, 25, 16, 0, 8, 17, 30, 26, 9] as [UInt8] {
            cursor.seek([key])
            self.follow(cursor, from: key, to: nil, steps: 4)
        }
    }

    /// Checks each row as it arrives, since a caller may stop, or act on it, before an error.
    private mutating func follow(
        _ cursor: any OrderedCursor, from start: UInt8, to end: UInt8?, steps: Int
    ) {
        let rows = self.layers.expected.filter { (start..<(end ?? .max)).contains($0.key) }
            .sorted { $0.key < $1.key }.map { KeyValue(key: [$0.key], value: $0.value) }
        for expected in (rows + [nil]).prefix(steps) {
            guard let found = self.attempt(cursor.next) else {
                // A caller that tries again must not take the failure for the end of the range.
                guard let again = self.attempt(cursor.next), again != expected else { return }
                return self.wrongAnswers.append("a scan from \(start) went on after an error")
            }
            guard found == expected else {
                let keys = [found, expected].map { $0.map { "row \($0.key[0])" } ?? "the end" }
                return self.wrongAnswers.append("a scan from \(start): \(keys[0]), not \(keys[1])")
            }
        }
    }

    mutating func lookUpAll(_ store: any OrderedStore) {
        let (rows, snapshot) = (LayeredStore.rows, self.view(of: store))
        for key in 0..<self.layers.keyCount {
            let value = self.layers.expected[key]
            let cached = [.unknown, value.map(CachedLookup.found) ?? .absent]
            self.check("getIfCached", key, isOneOf: cached) { store.getIfCached(rows, [key]) }
            self.check("get", key, isOneOf: [value]) { try store.get(rows, [key]) }
            self.check("a snapshot's get", key, isOneOf: [value]) { try snapshot.get(rows, [key]) }
            // With a log, each call syncs it, which is slow.
            guard !self.layers.opening.isLogged || key % 9 == 0 else { continue }
            self.check("getDurable", key, isOneOf: [self.layers.durable[key]]) {
                try store.getDurable(rows, [key])
            }
        }
    }

    private mutating func check<Value: Equatable>(
        _ name: String, _ key: UInt8, isOneOf allowed: [Value], _ read: () throws -> Value
    ) {
        guard let found = self.attempt(read), !allowed.contains(found) else { return }
        self.wrongAnswers.append("\(name) of row \(key)")
    }

    /// Returns the result of `read`, or notes its error and returns `nil`.
    mutating func attempt<Value>(_ read: () throws -> Value) -> Value? {
        var result: Result<Value, any Error>?
        self.call { result = Result(catching: read) }
        do { return try result?.get() } catch {
            self.errors.append(error as? StoreError ?? .misuse("\(error)"))
            return nil
        }
    }
}

extension StoreError {
    var isCorrupt: Bool { if case .corrupt = self { true } else { false } }
}
