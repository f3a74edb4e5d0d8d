import Primitives
import TestSupport
import Testing
import Wire

@Suite struct FrameTests {
    @Test func `the encoding of a frame never changes`() {
        var bytes: [UInt8] = []
        Frame(
            kind: .requestHead, isLast: false, tag: 0x0102, call: 0x1112_1314_1516_1718,
            payload: Array("123456789".utf8)
        ).append(to: &bytes)
        #expect(
            Hex.encode(bytes)
                == "4846010200000201" + "1817161514131211" + "09000000" + "839206e3"
                + Hex.encode(Self.littleEndian(CRC32C.of(bytes[..<24])))
                + "313233343536373839")
    }

    @Test func `appending a frame does not copy the frames before it`() {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(4_096)
        let address = bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
        for _ in 0..<3 {
            Frame(kind: .message, payload: [1, 2, 3]).append(to: &bytes)
            let current = bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
            #expect(current == address)
        }
    }

    @Test func `the raw values of frame kinds never change`() {
        #expect(FrameKind.allCases.map(\.rawValue) == [1, 2, 3, 4, 5, 6, 7, 8, 9, 10])
    }

    @Test(.ci, arguments: [1, 2, 27, 28, 29, 1_000, 70_000])
    func `frames are decoded however the stream is split`(piece: Int) throws {
        let frames = Self.frames(seed: 3, count: 60)
        var stream: [UInt8] = []
        for frame in frames { frame.append(to: &stream) }
        var decoder = FrameDecoder()
        var arrived: [Frame] = []
        try Self.feed(stream, in: { piece }, to: &decoder) { arrived.append($0) }
        #expect(arrived == frames)
    }

    @Test(.ci) func `random frames survive random splits`() throws {
        for seed: UInt64 in 0..<40 {
            var generator = SeededGenerator(seed: seed)
            let frames = Self.frames(seed: seed, count: 20)
            var stream: [UInt8] = []
            for frame in frames { frame.append(to: &stream) }
            var decoder = FrameDecoder()
            var arrived: [Frame] = []
            try Self.feed(
                stream, in: { Int.random(in: 1...40_000, using: &generator) }, to: &decoder
            ) {
                arrived.append($0)
            }
            #expect(arrived == frames)
        }
    }

    @Test func `a large payload is read in place, without reading past its end`() throws {
        var stream: [UInt8] = []
        let frame = Frame(kind: .requestPart, payload: Self.bytes(FrameHeader.payloadLimitBytes))
        frame.append(to: &stream)
        frame.append(to: &stream)
        var decoder = FrameDecoder()
        var capacities: [Int] = []
        var position = 0
        var arrived = 0
        while position < stream.count {
            _ = decoder.fill { destination -> Int? in
                capacities.append(destination.count)
                let count = min(destination.count, stream.count - position)
                stream.withUnsafeBytes {
                    destination.copyMemory(
                        from: UnsafeRawBufferPointer(rebasing: $0[position...].prefix(count)))
                }
                position += count
                return count
            }
            while let next = try decoder.next() {
                #expect(next == frame)
                arrived += 1
            }
        }
        let buffered = FrameDecoder.bufferSizeBytes - FrameHeader.sizeBytes
        #expect(arrived == 2)
        #expect(capacities[0] == FrameDecoder.bufferSizeBytes)
        #expect(capacities[1] == FrameHeader.payloadLimitBytes - buffered)
    }

    @Test func `every flipped bit of a small frame is noticed`() {
        var bytes: [UInt8] = []
        Frame(kind: .message, tag: 7, call: 9, payload: [1, 2, 3]).append(to: &bytes)
        for bit in 0..<bytes.count * 8 {
            var damaged = bytes
            damaged[bit / 8] ^= 1 << UInt8(bit % 8)
            var decoder = FrameDecoder()
            Self.fill(damaged, into: &decoder)
            #expect(throws: FormatError.self, "bit \(bit)") { try decoder.next() }
            #expect(throws: FormatError.self, "the error is permanent") { try decoder.next() }
        }
    }

    @Test func `a payload without a checksum is accepted only on an authenticated channel`() throws
    {
        let payload = Self.bytes(70_000)
        var bytes: [UInt8] = []
        FrameHeader(
            kind: .requestPart, call: 5, lengthBytes: payload.count, payloadChecksum: nil
        ).append(to: &bytes)
        #expect(bytes[4] == 3)
        #expect(bytes[20..<24] == [0, 0, 0, 0])
        bytes += payload

        for isProven in [true, false] {
            var decoder = FrameDecoder()
            decoder.allowsUncheckedPayloads = isProven
            var arrived: [Frame] = []
            let feed = {
                try Self.feed(bytes, in: { 30_000 }, to: &decoder) { arrived.append($0) }
            }
            if isProven {
                try feed()
                #expect(arrived == [Frame(kind: .requestPart, call: 5, payload: payload)])
            } else {
                #expect(throws: FormatError.invalid(field: "flags", offset: 4)) { try feed() }
            }
        }
    }

    @Test func `a sealed payload is read separately, and only after its header`() throws {
        let payload = Self.bytes(70_000)
        var header: [UInt8] = []
        FrameHeader(
            kind: .requestPart, call: 5, lengthBytes: payload.count, payloadChecksum: nil,
            isSealed: true
        ).append(to: &header)
        #expect(header[4] == 7)

        var decoder = FrameDecoder()
        decoder.allowsUncheckedPayloads = true
        Self.fill(header, into: &decoder)
        #expect(try decoder.next() == nil)
        #expect(decoder.awaitsSealed)
        for part in [0..<30_000, 30_000..<70_000] {
            _ = decoder.fillSealed { destination, filled -> Int? in
                #expect(destination.count == payload.count)
                #expect(filled == part.lowerBound)
                UnsafeMutableRawBufferPointer(rebasing: destination[part]).copyBytes(
                    from: payload[part])
                return part.count
            }
        }
        #expect(try decoder.next() == Frame(kind: .requestPart, call: 5, payload: payload))
        #expect(!decoder.awaitsSealed)

        var unproven = FrameDecoder()
        Self.fill(header, into: &unproven)
        #expect(throws: FormatError.invalid(field: "flags", offset: 4)) { try unproven.next() }
        var followed = FrameDecoder()
        followed.allowsUncheckedPayloads = true
        Self.fill(header + [1], into: &followed)
        #expect(throws: FormatError.invalid(field: "flags", offset: 4)) { try followed.next() }
    }

    @Test func `a length over the limit is rejected even with a valid checksum`() {
        var writer = ByteWriter()
        writer.write(FrameHeader.magic)
        writer.write(FrameHeader.version)
        writer.write(FrameKind.message.rawValue)
        writer.write(UInt32(0))
        writer.write(UInt64(0))
        writer.write(UInt32(FrameHeader.payloadLimitBytes + 1))
        writer.write(UInt32(0))
        writer.write(CRC32C.of(writer.bytes))
        var decoder = FrameDecoder()
        Self.fill(writer.bytes, into: &decoder)
        #expect(
            throws: FormatError.tooLarge(
                field: "length", size: FrameHeader.payloadLimitBytes + 1,
                limit: FrameHeader.payloadLimitBytes)
        ) { try decoder.next() }
    }

    @Test func `a future version is reported as unknown`() {
        var bytes: [UInt8] = []
        Frame(kind: .ping).append(to: &bytes)
        bytes[2] = 9
        var decoder = FrameDecoder()
        Self.fill(bytes, into: &decoder)
        #expect(throws: FormatError.unknownVersion(9)) { try decoder.next() }
    }

    @Test func `random or mutated input causes at most an error`() {
        var errors = 0
        for seed: UInt64 in 0..<4_000 {
            var generator = SeededGenerator(seed: seed)
            var stream: [UInt8] = []
            if seed % 4 != 0 {
                for frame in Self.frames(seed: seed, count: 3, longest: 300) {
                    frame.append(to: &stream)
                }
                for _ in 0..<Int.random(in: 0...3, using: &generator) where !stream.isEmpty {
                    let position = Int.random(in: 0..<stream.count, using: &generator)
                    switch Int.random(in: 0..<3, using: &generator) {
                    case 0: stream[position] = UInt8.random(in: 0...255, using: &generator)
                    case 1: stream.removeSubrange(position...)
                    default: stream.insert(0x48, at: position)
                    }
                }
            } else {
                stream = (0..<200).map { _ in UInt8.random(in: 0...255, using: &generator) }
            }
            var decoder = FrameDecoder()
            do {
                try Self.feed(
                    stream, in: { Int.random(in: 1...200, using: &generator) }, to: &decoder
                ) { frame in
                    #expect(frame.payload.count <= FrameHeader.payloadLimitBytes)
                }
            } catch { errors += 1 }
        }
        #expect(errors > 2_000)
    }

    private static func frames(seed: UInt64, count: Int, longest: Int = 100_000) -> [Frame] {
        var generator = SeededGenerator(seed: seed)
        return (0..<count).map { _ in
            let isLong = Int.random(in: 0..<8, using: &generator) == 0
            let length = Int.random(in: 0...(isLong ? longest : 200), using: &generator)
            return Frame(
                kind: FrameKind.allCases.randomElement(using: &generator) ?? .ping,
                isLast: Bool.random(using: &generator),
                tag: UInt16.random(in: 0...UInt16.max, using: &generator), call: generator.next(),
                payload: Self.bytes(length, from: UInt8.random(in: 0...255, using: &generator)))
        }
    }

    private static func bytes(_ count: Int, from start: UInt8 = 0) -> [UInt8] {
        (0..<count).map { UInt8(truncatingIfNeeded: $0 &* 31) &+ start }
    }

    private static func littleEndian(_ number: UInt32) -> [UInt8] {
        withUnsafeBytes(of: number.littleEndian) { Array($0) }
    }

    private static func fill(_ bytes: [UInt8], into decoder: inout FrameDecoder) {
        _ = decoder.fill { destination -> Int? in
            destination.copyBytes(from: bytes)
            return bytes.count
        }
    }

    private static func feed(
        _ stream: [UInt8], in piece: () -> Int, to decoder: inout FrameDecoder,
        _ take: (Frame) -> Void
    ) throws(FormatError) {
        var position = 0
        while position < stream.count {
            let wanted = piece()
            _ = decoder.fill { destination -> Int? in
                let count = min(destination.count, wanted, stream.count - position)
                stream.withUnsafeBytes {
                    destination.copyMemory(
                        from: UnsafeRawBufferPointer(rebasing: $0[position..<position + count]))
                }
                position += count
                return count
            }
            while let frame = try decoder.next() { take(frame) }
        }
    }
}
