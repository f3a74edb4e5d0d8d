import Catalog
import Consensus
import MetaNode
import OrderedStorage
import Primitives
import SimulatedRuntime
import Testing
import Wire

struct LogOverlayTests {
    private static let catalog = Catalog(group: GroupID(1))
    private static let family = CatalogFamilies.heads

    /// Returns an entry with a few random writes, or none.
    private static func entry(
        after last: LogAnchor, term: Term, _ random: inout SeededGenerator
    ) -> Entry {
        guard !random.chance(0.1) else {
            return Entry(after: last, term: term, kind: .noop, payload: [])
        }
        var batch = WriteBatch()
        for _ in 0..<3 {
            let key = UInt8.random(in: 0..<20, using: &random)
            if random.chance(0.7) {
                batch.put(Self.family, [key], random.bytes(4))
            } else if random.chance(0.7) {
                batch.delete(Self.family, [key])
            } else {
                batch.delete(Self.family, in: KeyRange(start: [key], end: [key + 5]))
            }
        }
        let time = Timestamp(milliseconds: Int64(last.index.rawValue))
        return Entry(
            after: last, term: term, kind: .command,
            payload: RowEntry(time: time, batch: batch).encoded)
    }

    private static func apply(_ entries: some Sequence<Entry>, to store: MemoryStore) throws {
        for entry in entries {
            try store.write(Self.catalog.apply(entry, reading: store).batch, .unlogged)
        }
    }

    /// Returns what a command could observe: lookups, a scan and the log time.
    private static func contents(_ reader: any OrderedReader) throws -> [[UInt8]?] {
        var seen = try (0..<20).map { try reader.get(Self.family, [$0]) }
        let cursor = reader.scan(Self.family, .all)
        while let pair = try cursor.next() { seen.append(pair.key + pair.value) }
        let time = try CatalogView(reader).applied()?.time.milliseconds ?? 0
        return seen + [Array("\(time)".utf8)]
    }

    @Test(arguments: 1...10 as ClosedRange<UInt64>)
    func `the overlay shows what applying the whole log to an empty state does`(seed: UInt64) throws
    {
        var random = SeededGenerator(seed: seed)
        var state = MemoryStore(families: CatalogFamilies.all)
        var (log, applied, term) = ([Entry](), 0, Term(1))
        var overlay = LogOverlay()
        for _ in 0..<80 {
            if random.chance(0.15) {
                // Another leader overwrites some of the uncommitted entries.
                log.removeLast(Int.random(in: 0...log.count - applied, using: &random))
                term = Term(term.rawValue + 1)
            }
            if random.chance(0.05) {
                // A snapshot replaces the state.
                state = MemoryStore(families: CatalogFamilies.all)
                try Self.apply(log[..<applied], to: state)
            }
            for _ in 0..<Int.random(in: 0...3, using: &random) {
                log.append(Self.entry(after: log.last?.anchor ?? .zero, term: term, &random))
            }
            let reader = try overlay.reader(of: state, after: Array(log[applied...]))
            // The state applies entries during the evaluation.
            let count = min(log.count - applied, Int.random(in: 0...3, using: &random))
            try Self.apply(log[applied..<applied + count], to: state)
            applied += count

            let naive = MemoryStore(families: CatalogFamilies.all)
            try Self.apply(log, to: naive)
            try #require(try Self.contents(reader) == Self.contents(naive))
        }
    }

    @Test(arguments: [true, false])
    func `an evaluation stands only for the entry that it has produced`(isOwn: Bool) throws {
        let state = MemoryStore(families: CatalogFamilies.all)
        let clock = ClockReading(date: Timestamp(milliseconds: 5), term: Term(1), uptime: .zero)
        let candidates = try [1, 2].map { (stream: UInt64) in
            try Self.catalog.evaluate(
                [[CatalogCommand(OpenCommandStream(CommandStreamID(stream)))]], at: LogIndex(1),
                clock: clock, reading: state)
        }
        let evaluations = RecentEvaluations()
        for evaluation in candidates { evaluations.add(evaluation, at: LogIndex(1)) }
        #expect(evaluations[LogIndex(1)] == candidates[1])
        let entry = Entry(
            after: .zero, term: Term(1), kind: .command, payload: candidates[isOwn ? 1 : 0].payload)

        var overlay = LogOverlay()
        let reader = try overlay.reader(of: state, after: [entry], evaluations: evaluations)
        #expect(try (CatalogView(reader).stream(CommandStreamID(2)) != nil) == isOwn)
        let applied = try Self.catalog.apply(entry, from: evaluations[entry.index], reading: state)
        #expect(try applied == Self.catalog.apply(entry, reading: state))
        evaluations.remove(through: entry.index)
        #expect(evaluations[entry.index] == nil)
    }

    @Test func `the overlay stays small although the log is never fully applied`() throws {
        let state = MemoryStore(families: CatalogFamilies.all)
        var batch = WriteBatch()
        batch.put(Self.family, [1], Array(repeating: 1, count: 10_000))
        let payload = RowEntry(time: Timestamp(milliseconds: 1), batch: batch).encoded
        var last = Entry(after: .zero, term: Term(1), kind: .command, payload: payload)
        var overlay = LogOverlay()
        for _ in 0..<200 {
            let next = Entry(after: last.anchor, term: Term(1), kind: .command, payload: payload)
            _ = try overlay.reader(of: state, after: [last, next])
            try Self.apply([last], to: state)
            last = next
            try #require(overlay.sizeBytes < 400_000)
        }
    }
}
