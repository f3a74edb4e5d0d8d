import CachePolicy
import Primitives
import Testing
import Wire

struct InvalidationRingTests {
    private func hash(_ number: UInt64) -> NameHash { NameHash(rawValue: number) }

    private func invalidated(_ index: UInt64, _ name: UInt64) -> InvalidatedName {
        InvalidatedName(index: LogIndex(index), hash: self.hash(name))
    }

    @Test func `an edge receives every name once, and the index of entries without names`() {
        var ring = InvalidationRing(at: LogIndex(10))
        #expect(ring.invalidations(after: LogIndex(10)) == nil)
        ring.append([self.hash(1), self.hash(2)], at: LogIndex(11))
        ring.append([], at: LogIndex(12))
        #expect(
            ring.invalidations(after: LogIndex(10))
                == .names(
                    [self.invalidated(11, 1), self.invalidated(11, 2)], after: LogIndex(10),
                    through: LogIndex(12)))
        #expect(
            ring.invalidations(after: LogIndex(11))
                == .names([], after: LogIndex(11), through: LogIndex(12)))
        #expect(ring.invalidations(after: LogIndex(12)) == nil)
        // The edge was following another replica that is ahead of this one.
        #expect(ring.invalidations(after: LogIndex(40)) == nil)
    }

    @Test func `an edge that is behind a restarted replica's ring gets a reset`() {
        var ring = InvalidationRing(at: LogIndex(10))
        ring.append([self.hash(1)], at: LogIndex(11))
        #expect(ring.invalidations(after: LogIndex(9)) == .reset(LogIndex(11)))
        ring.skip(to: LogIndex(8))
        ring.append([self.hash(3)], at: LogIndex(9))
        #expect(ring.invalidations(after: LogIndex(7)) == .reset(LogIndex(9)))
        #expect(ring.invalidations(after: LogIndex(11)) == nil)
    }

    @Test func `a full ring evicts whole entries, oldest first`() {
        let capacity = InvalidationUpdate.maxNames
        var ring = InvalidationRing(at: .zero, capacity: capacity)
        let half = (0..<UInt64(capacity / 2)).map { self.hash($0 + 1) }
        for index in 1...3 { ring.append(half, at: LogIndex(UInt64(index))) }
        #expect(ring.floor == LogIndex(1))
        #expect(ring.count == capacity)
        #expect(ring.invalidations(after: .zero) == .reset(LogIndex(3)))
        guard case .names(let names, _, let through) = ring.invalidations(after: LogIndex(1)) else {
            Issue.record("the ring reaches back to entry 1")
            return
        }
        #expect(names.count == capacity)
        #expect(through == LogIndex(3))
        for index in 4...200 { ring.append([self.hash(7)], at: LogIndex(UInt64(index))) }
        #expect(ring.count <= capacity)
        #expect(
            ring.invalidations(after: LogIndex(199))
                == .names([self.invalidated(200, 7)], after: LogIndex(199), through: LogIndex(200)))
    }

    @Test func `a long backlog is split into messages of whole entries`() {
        var ring = InvalidationRing(at: .zero)
        let many = (0..<UInt64(3_000)).map { self.hash($0 + 1) }
        for index in 1...3 { ring.append(many, at: LogIndex(UInt64(index))) }
        var after = LogIndex.zero
        var received: [InvalidatedName] = []
        while let update = ring.invalidations(after: after) {
            guard case .names(let names, _, let through) = update else { return }
            #expect(names.count <= InvalidationUpdate.maxNames)
            received += names
            after = through
        }
        #expect(after == LogIndex(3))
        #expect(received.count == 9_000)
    }

    @Test func `an entry with more names than a message holds invalidates everything`() {
        var ring = InvalidationRing(at: .zero)
        ring.append(
            (0...UInt64(InvalidationUpdate.maxNames)).map { self.hash($0 + 1) }, at: LogIndex(1))
        #expect(
            ring.invalidations(after: .zero)
                == .names(
                    [InvalidatedName(index: LogIndex(1), hash: .everything)], after: .zero,
                    through: LogIndex(1)))
    }

    @Test func `updates round-trip`() throws {
        let update = InvalidationUpdate.names(
            [self.invalidated(0x0102, 0x0a0b)], after: LogIndex(0x0101), through: LogIndex(0x0103))
        #expect(try InvalidationUpdate(decoding: update.encoded) == update)
        let reset = InvalidationUpdate.reset(LogIndex(5))
        #expect(try InvalidationUpdate(decoding: reset.encoded) == reset)
    }

    @Test func `hashes of a name are the same on every node`() {
        let bucket = NameHash(bucket: "photos".utf8)
        #expect(bucket.description == "d8a0e789d98371b1")
        #expect(NameHash(key: "a.jpg".utf8, in: bucket).description == "d6cb852ef6941b18")
        #expect(NameHash(key: "photos".utf8, in: NameHash(bucket: "a.jpg".utf8)) != bucket)
    }

    @Test func `malformed updates are rejected`() {
        var random = SeededGenerator(seed: 71)
        let good = InvalidationUpdate.names(
            (1...20).map { self.invalidated($0, $0 * 3) }, after: .zero, through: LogIndex(20)
        ).encoded
        for _ in 0..<5_000 {
            var bytes = good
            for _ in 0..<Int.random(in: 1...4, using: &random) {
                bytes[Int.random(in: 0..<bytes.count, using: &random)] = .random(
                    in: 0...255, using: &random)
            }
            bytes.removeLast(Int.random(in: 0...8, using: &random))
            guard let update = try? InvalidationUpdate(decoding: bytes) else { continue }
            if case .names(let names, let after, let through) = update {
                #expect(names.allSatisfy { after < $0.index && $0.index <= through })
            }
        }
        let name = self.invalidated(9, 1)
        let outside = InvalidationUpdate.names([name], after: LogIndex(9), through: LogIndex(12))
        #expect(throws: FormatError.self) { try InvalidationUpdate(decoding: outside.encoded) }
        let end = LogIndex(ByteReader.counterLimit - 1)
        let last = InvalidationUpdate.names([], after: end, through: end)
        #expect(throws: Never.self) { try InvalidationUpdate(decoding: last.encoded) }
    }
}
