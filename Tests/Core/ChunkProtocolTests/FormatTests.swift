import ChunkProtocol
import Primitives
import Testing
import Wire

@Suite struct SealedLayoutTests {
    @Test(arguments: [
        (1, 1, 17), (65_536, 1, 65_552), (65_537, 2, 65_569), (8 << 20, 128, 8_390_656),
        (16 << 20, 256, 16_781_312),
    ])
    func `frames and tags add up`(plain: Int, frames: Int, sealed: Int) throws {
        let layout = try #require(SealedLayout(plainBytes: plain))
        #expect(layout.frameCount == frames)
        #expect(plain + layout.frameCount * SealedLayout.tagBytes == sealed)
    }

    @Test(arguments: [-1, 0, (16 << 20) + 1])
    func `an invalid chunk size has no layout`(plain: Int) {
        #expect(SealedLayout(plainBytes: plain) == nil)
    }

    @Test func `the frames of a chunk tile its plain bytes`() throws {
        for plain in [1, 100, 65_535, 65_536, 65_537, 1_000_000] {
            let layout = try #require(SealedLayout(plainBytes: plain))
            var plainEnd = 0
            for frame in 0..<layout.frameCount {
                #expect(layout.plainRange(ofFrame: frame).lowerBound == plainEnd)
                plainEnd = layout.plainRange(ofFrame: frame).upperBound
            }
            #expect(plainEnd == plain)
        }
    }
}

@Suite struct SealedFrameTests {
    private func frames(_ lengths: [UInt32]) -> [SealedFrame] {
        lengths.map { SealedFrame(sealedBytes: $0, checksum: 1) }
    }

    @Test func `a range of frames starts after the preceding frames`() {
        let frames = self.frames([65_552, 17, 300])
        #expect(frames.sealedBytes == 65_869)
        #expect(frames.sealedRange(ofFrames: 0..<1) == 0..<65_552)
        #expect(frames.sealedRange(ofFrames: 1..<3) == 65_552..<65_869)
        #expect(frames.sealedRange(ofFrames: 2..<2).isEmpty)
    }

    @Test(arguments: [0, 16, 65_553, UInt32.max])
    func `an invalid frame length is rejected`(length: UInt32) {
        var writer = ByteWriter()
        SealedFrame(sealedBytes: length, checksum: 7).encode(into: &writer)
        #expect(throws: FormatError.self) {
            var reader = ByteReader(writer.bytes)
            _ = try SealedFrame(from: &reader)
        }
    }
}

@Suite struct SegmentFormatTests {
    private let record = SegmentFormat.Record(
        chunk: ChunkName(high: 7, low: 9), slot: Slot(rawValue: 0x0a0b),
        storedAt: Timestamp(milliseconds: 0x0102_0304_0506),
        frames: [
            SealedFrame(sealedBytes: 65_552, checksum: 0x0102_0304),
            SealedFrame(sealedBytes: 17, checksum: 0x0506_0708),
        ])

    @Test func `the encoding of a chunk header is stable`() {
        let header = SegmentFormat.header(of: self.record, segment: 3, offset: 8192)
        #expect(
            Hex.encode(header)
                == "48466368" + "0100" + "0200" + "0700000000000000" + "0900000000000000"
                + "21000100" + "0b0a" + "0000" + "0605040302010000" + "04030201" + "10000100"
                + "08070605" + "11000000" + "b8cc0dcb")
        #expect(header.count == self.record.headerBytes)
        #expect(self.record.recordBytes == 69_632)
    }

    @Test func `a header is valid only at the location where it was written`() throws {
        let header = SegmentFormat.header(of: self.record, segment: 3, offset: 8192)[...]
        #expect(
            try SegmentFormat.readHeader(header, segment: 3, offset: 8192) == .chunk(self.record))
        #expect(throws: FormatError.self) {
            try SegmentFormat.readHeader(header, segment: 4, offset: 8192)
        }
        #expect(throws: FormatError.self) {
            try SegmentFormat.readHeader(header, segment: 3, offset: 4096)
        }
    }

    private let tombstones = SegmentFormat.Tombstones(
        deletedAt: Timestamp(milliseconds: 0x0102_0304_0506),
        chunks: [
            .init(name: ChunkName(high: 7, low: 9), slot: Slot(rawValue: 0x0a0b)),
            .init(name: ChunkName(high: 1, low: 2), slot: Slot(rawValue: 3)),
        ])

    @Test func `the encoding of tombstones is stable`() {
        let record = SegmentFormat.record(of: self.tombstones, segment: 3, offset: 8192)
        #expect(
            Hex.encode(record.prefix(56))
                == "48467462" + "0100" + "0200" + "0605040302010000" + "0700000000000000"
                + "0900000000000000" + "0b0a" + "0100000000000000" + "0200000000000000" + "0300"
                + "e398bf38")
        #expect(record.count == 4096)
        #expect(record.dropFirst(56).allSatisfy { $0 == 0 })
    }

    @Test(arguments: [1, 2, 199, 200])
    func `tombstones are valid only at the location where they were written`(count: Int) throws {
        let tombstones = SegmentFormat.Tombstones(
            deletedAt: Timestamp(milliseconds: 4),
            chunks: (0..<count).map {
                .init(
                    name: ChunkName(high: 1, low: UInt64($0)),
                    slot: Slot(rawValue: UInt16($0)))
            })
        let record = SegmentFormat.record(of: tombstones, segment: 5, offset: 4096)[...]
        #expect(
            try SegmentFormat.readHeader(
                record.prefix(SegmentFormat.maxHeaderBytes), segment: 5, offset: 4096)
                == .tombstones(tombstones))
        #expect(throws: FormatError.self) {
            try SegmentFormat.readHeader(record, segment: 5, offset: 0)
        }
    }

    @Test(arguments: [false, true])
    func `every flipped bit in a header is detected, and no input traps`(isTombstone: Bool) {
        let record = SegmentFormat.record(of: self.tombstones, segment: 3, offset: 0)
        let header =
            isTombstone
            ? Array(record.prefix(56))
            : SegmentFormat.header(of: self.record, segment: 3, offset: 0)
        for position in header.indices {
            for bit in 0..<8 {
                var damaged = header
                damaged[position] ^= 1 << bit
                #expect(throws: FormatError.self) {
                    try SegmentFormat.readHeader(damaged[...], segment: 3, offset: 0)
                }
            }
            #expect(throws: FormatError.self) {
                try SegmentFormat.readHeader(header[..<position], segment: 3, offset: 0)
            }
        }
        var random = SeededGenerator(seed: 5)
        for _ in 0..<2000 {
            let noise = (0..<Int.random(in: 0..<80, using: &random)).map { _ in
                UInt8.random(in: 0...255, using: &random)
            }
            #expect(throws: FormatError.self) {
                try SegmentFormat.readHeader(noise[...], segment: 3, offset: 0)
            }
        }
    }
}

@Suite struct StoreMessageTests {
    private let name = ChunkName(high: 1, low: 2)

    @Test func `requests round-trip through their encoding`() throws {
        let put = PutChunkRequest(
            name: self.name, slot: Slot(rawValue: 0x0102),
            frames: [SealedFrame(sealedBytes: 17, checksum: 5)])
        #expect(try PutChunkRequest(decoding: put.encoded) == put)
        let read = ReadChunkRequest(name: self.name, frames: 3..<9)
        #expect(try ReadChunkRequest(decoding: read.encoded) == read)
        #expect(read.frames == 3..<9)
    }

    @Test(arguments: [
        PutChunkResponse.stored, .checksumMismatch(frame: 3), .full, .overloaded, .device("EIO"),
    ])
    func `put responses round-trip through their encoding`(answer: PutChunkResponse) throws {
        #expect(try PutChunkResponse(decoding: answer.encoded) == answer)
    }

    @Test(arguments: [
        ReadChunkResponse.found(chunkSealedBytes: 17, frameLengths: [17]),
        .found(chunkSealedBytes: 65_569, frameLengths: [0, 17]), .missing, .device("EIO"),
    ])
    func `read responses round-trip through their encoding`(answer: ReadChunkResponse) throws {
        #expect(try ReadChunkResponse(decoding: answer.encoded) == answer)
    }

    @Test(arguments: [0, 257])
    func `a put with zero or too many frames is rejected`(count: Int) {
        let frame = SealedFrame(sealedBytes: 17, checksum: 5)
        let put = PutChunkRequest(
            name: self.name, slot: Slot(rawValue: 0),
            frames: [SealedFrame](repeating: frame, count: count))
        #expect(throws: FormatError.self) { try PutChunkRequest(decoding: put.encoded) }
    }

    @Test func `no input makes a message decoder trap`() {
        var random = SeededGenerator(seed: 6)
        let put = PutChunkRequest(
            name: self.name, slot: Slot(rawValue: 0),
            frames: [SealedFrame](
                repeating: SealedFrame(sealedBytes: 17, checksum: 5), count: 3))
        let found = ReadChunkResponse.found(chunkSealedBytes: 17, frameLengths: [17, 0])
        for round in 0..<3000 {
            var bytes = round % 2 == 0 ? put.encoded : found.encoded
            let position = Int.random(in: bytes.indices, using: &random)
            bytes[position] ^= UInt8.random(in: 1...255, using: &random)
            if round % 3 == 0 { bytes.removeLast(Int.random(in: bytes.indices, using: &random)) }
            do throws(FormatError) { _ = try PutChunkRequest(decoding: bytes) } catch {}
            do throws(FormatError) { _ = try ReadChunkResponse(decoding: bytes) } catch {}
        }
    }

    @Test func `frames beyond the largest chunk are refused`() {
        let read = ReadChunkRequest(name: self.name, frames: 250..<300)
        #expect(throws: FormatError.self) { try ReadChunkRequest(decoding: read.encoded) }
    }
}
