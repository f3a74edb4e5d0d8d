import ChunkProtocol
import Placement
import Primitives
import Testing

struct ChunkReassemblyTests {
    private static let name = ChunkName(high: 7, low: 9)

    /// Returns a chunk whose frames have unequal lengths, as compressed ones do.
    private static func chunk(frames: Int, seed: UInt64 = 1) -> StoredRecord {
        var random = SeededGenerator(seed: seed)
        let body = (0..<frames).map { _ -> ArraySlice<UInt8> in
            (0..<17 + random.next() % 200).map { _ in UInt8(truncatingIfNeeded: random.next()) }[
                ...]
        }
        return StoredRecord(Self.name, body: body)
    }

    private func copy(_ record: StoredRecord, without bad: UInt16...) -> StoredCopy {
        let good = record.body.enumerated().filter { !bad.contains(UInt16($0.offset)) }
        return StoredCopy(
            record.name, frames: record.frames, bad: bad, body: good.flatMap(\.element))
    }

    /// Returns a record with other bytes in its last frame, and checksums that match them.
    private func forged(_ record: StoredRecord) -> StoredCopy {
        let last: [ArraySlice<UInt8>] = record.body.suffix(1).map { ArraySlice($0.reversed()) }
        return StoredCopy(StoredRecord(record.name, body: Array(record.body.dropLast()) + last))
    }

    private func recover(_ chunk: StoredRecord, from copies: [StoredCopy]) -> StoredRecord? {
        var reassembly = ChunkReassembly(chunk.name, checksum: chunk.frames.checksum)
        for copy in copies { reassembly.add(copy) }
        return reassembly.chunk()
    }

    @Test func `copies with different bad frames combine into a whole chunk`() {
        let chunk = Self.chunk(frames: 3)
        let copies = [self.copy(chunk, without: 0, 1), self.copy(chunk, without: 1, 2)]
        #expect(self.recover(chunk, from: copies) == nil)
        #expect(self.recover(chunk, from: copies + [self.copy(chunk, without: 2)]) == chunk)
    }

    @Test func `a forged or truncated copy is ignored`() {
        let chunk = Self.chunk(frames: 3)
        let copies = [
            self.forged(chunk), StoredCopy(chunk.name, frames: chunk.frames, body: [2, 2]),
        ]
        #expect(self.recover(chunk, from: copies) == nil)
        #expect(self.recover(chunk, from: copies + [self.copy(chunk)]) == chunk)
    }

    @Test(arguments: ErasureCode.allCases, [1, 6, 13])
    func `any k fragments give the chunk, and fewer give nothing wrong`(
        code: ErasureCode, frames: Int
    ) throws {
        let chunk = Self.chunk(frames: frames, seed: UInt64(frames))
        let fragments = try #require(chunk.fragments(code)).map { StoredCopy($0) }
        for set in 0..<1 << code.fragmentCount {
            let chosen = fragments.indices.filter { set >> $0 & 1 == 1 }.map { fragments[$0] }
            if chosen.count == code.dataCount {
                #expect(self.recover(chunk, from: chosen) == chunk)
            } else if chosen.count == code.dataCount - 1, frames >= code.dataCount {
                #expect(self.recover(chunk, from: chosen + chosen) == nil)
            }
        }
    }

    @Test func `a list of frames with a wrong length is ignored`() {
        let chunk = Self.chunk(frames: 3)
        let frames = chunk.frames.map { SealedFrame(sealedBytes: 17, checksum: $0.checksum) }
        let wrong = StoredCopy(chunk.name, frames: frames, body: chunk.bytes)
        #expect(self.recover(chunk, from: [wrong, self.copy(chunk)]) == chunk)
    }

    @Test func `damage in every fragment is survived if it is in different stripes`() throws {
        let chunk = Self.chunk(frames: 9)
        let fragments = try #require(chunk.fragments(.threePlusTwo))
        let copies = zip(fragments, [1, 1, 2, 3] as [UInt16]).map { self.copy($0, without: 0, $1) }
        #expect(self.recover(chunk, from: copies + [self.copy(fragments[4], without: 2)]) == chunk)
    }

    @Test(arguments: 1..<5) func `a forged fragment is decoded around`(index: Int) throws {
        let chunk = Self.chunk(frames: 9)
        let fragments = try #require(chunk.fragments(.threePlusTwo))
        let honest = (1..<5).filter { $0 != index }.map { self.copy(fragments[$0]) }
        let copies = [self.forged(fragments[index])] + honest
        #expect(self.recover(chunk, from: Array(copies.prefix(3))) == nil)
        #expect(self.recover(chunk, from: copies) == chunk)
    }

    /// The factor of data fragment j in fragment i is 1 / (i xor j), modulo x^8+x^4+x^3+x^2+1.
    @Test func `the bytes of a parity fragment never change`() {
        let body = (0..<3).map { run -> ArraySlice<UInt8> in
            (0..<17 + run).map { UInt8($0 == run ? 1 : 0) }[...]
        }
        let chunk = StoredRecord(Self.name, body: body)
        let parity = ErasureCode.threePlusTwo.fragments.suffix(2).map(chunk.fragment)
        let padding = String(repeating: "00", count: 16)
        #expect(
            parity.map { Hex.encode(Array($0.body[1])) } == [
                "f48e01" + padding, "47a77a" + padding,
            ])
        #expect(
            Hex.encode(Array(parity[1].body[0].prefix(21)))
                == "010700000000000000090000000000043203000000")
    }
}
